"""No option that names an output replaces a file of the user's, or hides a verdict."""

import errno
import json
import os
import shlex
import shutil
import stat
import sys
from pathlib import Path

import click
import pytest

from model_check.cli.main import cli, run
from model_check.cli.output_files import Output
from model_check.core_check.answer import check_answer
from model_check.output.files import kinds
from model_check.output.files.writer import write, write_new
from raft_ref.examples import toy
from tests.support.paths import TESTS

TOY = shlex.join([sys.executable, toy.__file__])
STALE = TESTS / "client_histories/stale_read.ndjson"
RELEASES = TESTS / "migrations/releases"
VIOLATED = "check --mutant vote-not-persisted --engine reference"
HOLDS = "check --max-term 1 --servers 2 --engine reference"
KINDS = [each for each in vars(kinds).values() if isinstance(each, kinds.OutputKind)]
EARLIER = '{"schema_version": 1, "command": "trace"}'

NOT_THROUGH_THE_WRITER = {
    "only read": "--config --deviation --fields --password --project --replay --source "
    "--trace --vectors --wire paths",
    "only read, as an argument": "path directory",
    "refused unless new or empty, or the command's own store": "--dir --keep --checkpoint --resume",
    "extended only if it can be read as one": "--baseline",
    "gets only temporary files": "--spill",
}
"""The parameters that take a path, and are no `Output`."""
WORDS_OF_OUTPUTS = ("Write ", "Also write ", "Save ", "Keep ")


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def parameters(commands=cli.commands, prefix=""):
    for name, command in commands.items():
        yield from ((prefix + name, each) for each in command.params)
        if isinstance(command, click.Group):
            yield from parameters(command.commands, f"{prefix}{name} ")


def files():
    return {path: path.is_file() and path.read_bytes() for path in Path().rglob("*")}


def refusal(line, capsys):
    before = files()
    code = run(shlex.split(line))
    out, err = capsys.readouterr()
    assert (code, out, files()) == (2, "", before), line
    return err


@pytest.mark.expensive
def test_each_path_is_an_output_or_is_known_to_be_none():
    known = {name for names in NOT_THROUGH_THE_WRITER.values() for name in names.split()}
    for command, parameter in parameters():
        name, help_text = parameter.opts[0], getattr(parameter, "help", None) or ""
        says_so = help_text.startswith(WORDS_OF_OUTPUTS) and not parameter.is_flag
        takes_path = isinstance(parameter.type, click.Path | click.File)
        if not isinstance(parameter.type, Output) and (takes_path or says_so):
            assert name in known, f"{command} {name} needs the type OutputFile or OutputDirectory"
            assert not help_text.startswith("Write "), f"{command} {name}"


@pytest.mark.expensive
def test_each_output_of_each_command_refuses_a_file_of_the_user(capsys):
    Path("input").write_text("mine\n")
    Path("mine.json").write_text('{"command": "check", "mine": true}\n')
    outputs = [each for each in parameters() if isinstance(each[1].type, Output)]
    assert len(outputs) > 60
    for command, parameter in outputs:
        arguments = [
            "." if each.name == "directory" else "input"
            for name, each in parameters()
            if name == command and isinstance(each, click.Argument) and each is not parameter
        ]
        option = parameter.opts[0] if isinstance(parameter, click.Option) else ""
        assert "mine.json" in refusal(f"{command} {option} mine.json {' '.join(arguments)}", capsys)


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("vectors --out .", "README.md"),
        ("vectors --out .", "trace.json"),
        ("mutants --html .", "index.html"),
        ("mutants --html .", "quorum-is-half.html"),
        ("rules --html .", "rules.html"),
        ("liveness --html .", "case-3-1-1.html"),
        ("conform --save-schedule ./ -- adapter", "01-ElectionSafety.txt"),
        ("conform --save-schedule . -- adapter", "limits/limit-stall.txt"),
        (f"{HOLDS.removesuffix('reference')}compiled --checkpoint .", "journal.bin"),
    ],
)
@pytest.mark.expensive
def test_a_file_of_the_user_in_an_output_directory_is_refused(line, name, capsys):
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text("mine\n")
    assert name in refusal(line, capsys)


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("linearizable --json 1.edn 2.edn", "1.edn: it exists, and is no JSON report"),
        ("linearizable --html 2.edn 2.edn", "2.edn: it exists, and is no page"),
        ("linearizable --json link 2.edn", "link: it exists"),
        ("linearizable --html earlier.json 2.edn", "is no page"),
        ("linearizable --json __init__.py 2.edn", "it exists"),
        ("schedule --json earlier.json earlier.json", "is an input"),
        ("schedule --json hard.json earlier.json", "is an input"),
        ("linearizable --json out --html ./out 2.edn", "out is the file of --json"),
        ("linearizable --json --verbose 2.edn", "no name for an output"),
        ("linearizable --html - 2.edn", "no name for an output"),
        ("linearizable --json '' 2.edn", "no name for an output"),
        ("conform --baseline b --update-baseline --junit b -- x", "is the file of --baseline"),
        ("conform --json earlier.json -- python earlier.json", "is an input"),
        ("conform --json out --save-schedule out/ -- x", "out is the file of"),
        ("check replay --json found.json earlier.json", "is no report of a replay"),
    ],
)
def test_a_careless_command_line_changes_nothing(line, complaint, capsys):
    for name in ("1.edn", "2.edn"):
        shutil.copy(STALE, name)
    Path("link").symlink_to("1.edn")
    Path("earlier.json").write_text(EARLIER)
    Path("found.json").write_text(EARLIER.replace("trace", "check"))
    Path("hard.json").hardlink_to("earlier.json")
    Path("__init__.py").touch()
    assert complaint in refusal(line, capsys)


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.name)
@pytest.mark.parametrize(
    "text",
    [
        '{"schema_version": 1, "command": "make"}',
        '<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n<title>Mine</title>',
        '<?xml version="1.0"?>\n<testsuite name="pytest">',
        "# Note: my own run\nservers 3\nnetwork once\n\ntimeout 1\n",
        "mode: set\nof my own\n",
        "digraph { a -> b }",
        "\n",
    ],
    ids=lambda text: text[:12],
)
def test_a_file_that_only_resembles_an_output_is_kept(kind, text):
    (path := Path("file")).write_text(text)
    with pytest.raises(FileExistsError):
        write(path, kind, "new")
    assert files() == {path: text.encode()}


def test_the_outputs_of_earlier_releases_are_recognized():
    patterns = {
        "*.report": kinds.REPORT,
        "played.*": kinds.SAVED_RUN,
        "explored.json": kinds.SAVED_RUN,
        "*.lock": kinds.PROFILE_LOCK,
        "learnt.db": kinds.STEP_TABLE,
    }
    for pattern, kind in patterns.items():
        paths = [*RELEASES.glob(f"*/files/{pattern}")]
        assert paths
        for path in paths:
            assert kind.begins(path.read_text("utf-8", "replace")), path


@pytest.mark.expensive
@pytest.mark.parametrize(
    "line",
    [
        f"linearizable --json out --html page {STALE}",
        f"{VIOLATED} --save-schedule out --html page",
        *(f"{HOLDS} --graph out.{suffix}" for suffix in ("json", "dot", "graphml")),
        "check --budget 0.001 --workers 1 --junit out",
        "rules --html out",
        *(
            f"conform play --schedules mutants --workers 1 --option bug=votes-twice "
            f"--html page --save-schedule {name} -- {TOY}"
            for name in ("out.json", "out/")
        ),
    ],
    ids=lambda line: line[:60],
)
def test_a_command_replaces_its_own_outputs(line):
    code = run(shlex.split(line))
    assert code != 2
    assert [*Path().glob("out*")]
    assert run(shlex.split(line)) == code


@pytest.mark.parametrize("name", ["report.json", "out", "tmp.x7Yq2LmN0a"])
def test_an_empty_file_that_was_made_for_the_output_is_replaced(name):
    Path(name).touch(0o600)
    write(Path(name), kinds.REPORT, EARLIER)
    assert (Path(name).read_text(), stat.S_IMODE(Path(name).stat().st_mode)) == (EARLIER, 0o600)


def test_a_link_stays_a_link():
    Path("real.json").write_text(EARLIER)
    Path("link.json").symlink_to("real.json")
    write(Path("link.json"), kinds.REPORT, "caf\udce9")
    assert (Path("link.json").is_symlink(), Path("real.json").read_text()) == (True, "caf\\udce9")


def test_a_descriptor_is_written_on_from_where_it_stands():
    with open("log", "w", buffering=1) as log:
        log.write("before\n")
        assert run(["linearizable", "--json", f"/dev/fd/{log.fileno()}", str(STALE)]) == 1
        log.write("after\n")
    first, *report, last = Path("log").read_text().splitlines()
    assert (first, last) == ("before", "after")
    assert json.loads("".join(report))["command"] == "linearizable"


def test_a_named_pipe_gets_the_output():
    os.mkfifo("pipe")
    reader = os.open("pipe", os.O_RDONLY | os.O_NONBLOCK)
    assert run(["linearizable", "--json", "pipe", str(STALE)]) == 1
    assert json.loads(os.read(reader, 1 << 16))["command"] == "linearizable"
    os.close(reader)


@pytest.mark.parametrize(
    ("line", "code", "verdict"),
    [
        (f"{VIOLATED} --save-schedule run.txt", 1, "violated"),
        (HOLDS, 2, "passed"),
        (f"linearizable --html page.html {STALE}", 1, "violated"),
        (f"{VIOLATED} --html page.html", 1, "violated"),
    ],
    ids=["violation", "pass", "timeline", "page"],
)
def test_a_full_disk_keeps_the_verdict_and_leaves_no_earlier_report(
    line, code, verdict, monkeypatch, capsys
):
    def fail(_):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    before = files()
    Path("report.json").write_text(EARLIER)
    monkeypatch.setattr(os, "fsync", fail)
    assert run([*shlex.split(line), "--json", "report.json"]) == code
    out, err = capsys.readouterr()
    assert out.startswith(verdict)
    assert "cannot write report.json: No space left" in err
    assert files() == before


def test_a_file_that_appears_during_the_check_is_kept(monkeypatch, capsys):
    def answer_after_the_file(result):
        Path("report.json").write_text("mine")
        return check_answer(result)

    monkeypatch.setattr("model_check.cli.check.check_answer", answer_after_the_file)
    assert run([*VIOLATED.split(), "--json", "report.json"]) == 1
    assert Path("report.json").read_text() == "mine"
    assert "cannot write report.json: it exists" in capsys.readouterr().err


def test_a_file_without_a_kind_gets_a_free_name():
    Path("run.out.txt").write_text("mine")
    assert write_new(Path("run.out.txt"), b"new") == Path("run-2.out.txt")
    assert write_new(Path("run.out.txt"), b"new") == Path("run-2.out.txt")
    assert files() == {Path("run.out.txt"): b"mine", Path("run-2.out.txt"): b"new"}
