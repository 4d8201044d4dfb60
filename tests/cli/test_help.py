"""``--help`` is short and whole, ``--help-all`` lacks nothing, and the examples are valid."""

import re
import shlex

import click
import pytest

from model_check.cli.command import ImportedCommands
from model_check.cli.help import command_helps, with_help
from model_check.cli.main import cli, run
from model_check.cli.prove_adapter import ProveGroup


def commands():
    found = dict(cli.commands)
    for words, group in cli.commands.items():
        found |= {f"{words} {name}": it for name, it in getattr(group, "commands", {}).items()}
    return found


@pytest.fixture
def printed(capsys, monkeypatch):
    def output_of(line):
        assert run(line.split()) == 0
        return capsys.readouterr().out

    monkeypatch.setenv("COLUMNS", "80")
    return output_of


def test_every_command_is_listed_with_its_whole_summary(printed):
    short, full = printed("--help"), printed("--help-all")
    assert {*command_helps()} == {*commands()}
    for words in cli.commands:
        entry = command_helps()[words]
        row = re.compile(rf"^  {words} +{re.escape(entry.summary)}$", re.MULTILINE)
        assert row.search(full)
        assert bool(row.search(short)) == bool(entry.group)


@pytest.mark.expensive
@pytest.mark.parametrize("words", command_helps())
def test_help_has_few_options_and_help_all_has_each(words, printed):
    command, flag = (
        commands()[words],
        re.compile(r"^  (?:-\w, )?(--(?!help)[\w-]+)", re.MULTILINE),
    )
    short, full = (printed(f"{words} {it}").split("Examples:")[1] for it in ("-h", "--help-all"))
    assert len(flag.findall(short)) <= 14
    for each in command.get_params(click.Context(command, **cli.context_settings)):
        if isinstance(each, click.Option) and not each.hidden:
            assert re.search(rf"^  (-\w, )?{each.opts[0]}\b", full, re.MULTILINE)


@pytest.mark.expensive
@pytest.mark.parametrize("words", command_helps())
def test_both_examples_are_parsed(words, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    for name in ("run.txt", "run.ndjson", "history.edn", "report.json", "s1.toml"):
        (tmp_path / name).touch()
    for name in ("data", "vectors"):
        (tmp_path / name).mkdir()
    first, second = command_helps()[words].examples
    for arguments in (shlex.split(each.partition(">")[0]) for each in (first, second)):
        command = commands()[words]
        arguments[:] = (
            command.completed(arguments) if isinstance(command, ProveGroup) else arguments
        )
        if isinstance(command, click.Group) and arguments and not arguments[0].startswith("-"):
            command = command.commands[arguments.pop(0)]
        # click caches the help option of a command: without the settings, later tests lack -h.
        root = click.Context(cli, **cli.context_settings)
        assert command.make_context(words, arguments, root).args == []
    assert capsys.readouterr().err == ""  # no notice of an old form


@pytest.mark.parametrize("words", ["", "check", "conform"])
def test_the_first_help_pages_explain_themselves(words, printed):
    text = printed(f"{words} --help")
    assert not re.search(r"rung|ladder|known runs|departure|x[<>]", text)
    listed = re.findall(r"^  (?:-\w, )?(--[\w-]+)", text, re.MULTILINE)
    assert {*re.findall(r"--[a-z][\w-]*", text)} - {"--no-restarts"} <= {*listed}


def test_the_list_of_commands_imports_none(monkeypatch, printed):
    monkeypatch.setattr(cli, "commands", ImportedCommands({"check": "no_such_module:x"}, with_help))
    assert "linearizable" in printed("--help-all")
