"""``public-api.toml`` decides which Python names a release promises."""

import ast
import re
from importlib import import_module

import pytest

from tests.compatibility import surface
from tests.compatibility.surface import API, PUBLIC, places
from tests.support.markdown import DOCS
from tests.support.paths import ROOT

IMPORT = re.compile(r"from (?:raft_ref|spec|model_check)[\w.]* import (?:\([^)]*\)|\w+(?:, \w+)*)")


def test_each_listed_name_exists():
    lines = {line.partition("(")[0] for line in surface.python_lines()}
    assert {f"name {place}" for place in places(PUBLIC)} - lines == set()
    assert {f"replaceable {place}" for place in places(API["replaceable"])} - lines == set()


def test_a_public_package_exports_only_listed_names():
    packages = [each for each in map(import_module, PUBLIC) if hasattr(each, "__path__")]
    exported = {each.__name__: vars(each).get("__all__", ()) for each in packages}
    assert places(exported) - places(PUBLIC) == set()


def test_examples_and_skeletons_import_only_listed_names():
    programs = (
        *ROOT.glob("docs/examples/**/*.py"),
        *ROOT.glob("adapters/skeletons/*/*.py"),
    )
    found = (
        text for path in (*DOCS, *programs) for text in IMPORT.findall(path.read_text("utf-8"))
    )
    statements = (ast.parse(text.replace("...", "")).body[0] for text in found)
    imported = {f"{each.module}:{alias.name}" for each in statements for alias in each.names}
    assert "raft_ref.adapter:serve" in imported
    assert imported - places(PUBLIC) == set()


@pytest.mark.expensive
def test_an_internal_module_is_promised_only_if_a_release_has_recorded_it():
    line = "module model_check.cli.sinks"
    assert line not in surface.module_lines()
    assert line in surface.module_lines([line])
