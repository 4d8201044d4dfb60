"""One name stands for one thing, and the core and the specification need no package."""

from __future__ import annotations

import ast
import sys
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from tests.support.paths import ROOT

PACKAGES = ("raft_ref", "spec", "model_check")


@cache
def modules() -> dict[Path, ast.Module]:
    files = (path for package in PACKAGES for path in (ROOT / package).rglob("*.py"))
    return {path: ast.parse(path.read_text("utf-8")) for path in sorted(files)}


def defined(tree: ast.Module) -> Iterator[str]:
    """Classes and type aliases. Type variables are the letters of a formula, new in each module."""
    for node in tree.body:
        match node:
            case ast.ClassDef(name=name):
                yield name
            case ast.AnnAssign(target=ast.Name(id=name), annotation=annotation):
                if ast.unparse(annotation) == "TypeAlias":
                    yield name
            case _:
                pass


def test_every_class_and_alias_has_a_name_of_its_own() -> None:
    present = (tree for path, tree in modules().items() if path.name != "sequential_models.py")
    names = Counter(name for tree in present for name in defined(tree))
    assert [name for name, count in names.items() if count > 1] == []


def imported(tree: ast.Module) -> Iterator[str]:
    for node in ast.walk(tree):
        match node:
            case ast.Import(names=names):
                yield from (each.name.split(".")[0] for each in names)
            case ast.ImportFrom(module=str(module)):
                yield module.split(".")[0]
            case _:
                pass


def test_the_core_and_the_specification_need_the_standard_library_alone() -> None:
    """So they run where no package can be installed, such as in a browser."""
    for path, tree in modules().items():
        package, *rest = path.relative_to(ROOT).parts
        if package == "spec" or (package == "raft_ref" and rest[0] not in ("cluster", "entry")):
            others = set(imported(tree)) - {"raft_ref", "spec"} - sys.stdlib_module_names
            assert others == set(), path
