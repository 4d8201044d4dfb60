"""``public-api.toml`` decides which Python names a release promises."""

import ast
import pkgutil
import re
import tomllib
from importlib import import_module

from tests.support.markdown import DOCS
from tests.support.paths import ROOT

API = tomllib.loads((ROOT / "public-api.toml").read_text("utf-8"))
PUBLIC = {module: names for topic in API["names"].values() for module, names in topic.items()}
IMPORT = re.compile(r"from (?:raft_ref|spec|model_check)[\w.]* import (?:\([^)]*\)|\w+(?:, \w+)*)")


def places(names_by_module):
    return {f"{module}:{name}" for module, names in names_by_module.items() for name in names}


def test_each_listed_name_exists():
    for place in places(PUBLIC):
        assert pkgutil.resolve_name(place) is not NotImplemented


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
