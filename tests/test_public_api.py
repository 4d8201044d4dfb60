"""The public surface is what the manual shows: its Python names, and its options."""

import ast
import re
from importlib import import_module

import click
import pytest

from docs.site.api import PAGE, public_names
from model_check.cli.main import cli
from raft_ref.cluster.io.limits import LIMIT_HELP
from tests.support.markdown import DOCS
from tests.support.paths import ROOT

PUBLIC = public_names((ROOT / f"{PAGE}.md").read_text("utf-8"))
IMPORT = re.compile(r"from (?:raft_ref|spec|model_check)[\w.]* import (?:\([^)]*\)|\w+(?:, \w+)*)")


@pytest.mark.parametrize("name", PUBLIC)
def test_a_module_has_its_listed_names_and_a_package_exports_no_others(name):
    module = import_module(name)
    assert [each for each in PUBLIC[name] if not hasattr(module, each)] == []
    if hasattr(module, "__path__"):
        assert sorted(module.__all__) == sorted(PUBLIC[name])


def test_examples_and_templates_import_only_listed_names():
    programs = (
        *ROOT.glob("docs/examples/**/*.py"),
        *ROOT.glob("adapters/skeletons/*/*.py"),
        *ROOT.glob("adapters/templates/*/*.py"),
        *ROOT.glob("adapters/templates/*/*.py.jinja"),
    )
    found = (
        text for path in (*DOCS, *programs) for text in IMPORT.findall(path.read_text("utf-8"))
    )
    statements = (ast.parse(text.replace("...", "")).body[0] for text in found)
    imported = {(each.module, alias.name) for each in statements for alias in each.names}
    assert ("raft_ref.adapter", "serve") in imported
    assert [(module, name) for module, name in imported if name not in PUBLIC.get(module, ())] == []


def options_below(command):
    """The spellings of each option of a command and of its subcommands."""
    for each in command.params:
        if isinstance(each, click.Option):
            yield (*each.opts, *each.secondary_opts)
    for subcommand in getattr(command, "commands", {}).values():
        yield from options_below(subcommand)


@pytest.mark.expensive
def test_the_manual_shows_every_option():
    pages = {*DOCS, *ROOT.glob("spec/formats/*.md"), *ROOT.glob("adapters/**/README.md")}
    for_users = (each for each in pages if each.name not in ("CHANGELOG.md", "CONTRIBUTING.md"))
    shown = {
        word for each in for_users for word in re.findall(r"--[\w-]+", each.read_text("utf-8"))
    }
    shown |= {f"--{name}" for name in LIMIT_HELP}  # a table lists them, as settings and options
    assert {each[0] for each in options_below(cli) if shown.isdisjoint(each)} == set()
