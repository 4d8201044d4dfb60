"""The table of moved modules and names, and the search for a name in it.

Each of the three packages adds its rows. The key of a row is a module of an earlier release. Its
value is one *home*, or a tuple of them:

=================================  ================================================================
``"a.b"``                          Everything is in ``a.b``. For a package, so are its submodules,
                                   unless they have a row.
``"a.b: Name Old=New"``            ``Name`` is in ``a.b``, and ``Old`` is there as ``New``.
``"a.b: * Old=New"``               Likewise, and so is everything that no home lists.
``"Old=New"``                      ``Old`` is ``New`` in the row's own module.
=================================  ================================================================

A module's name that begins with a dot is relative to the package that adds the row. The module of a
row may still exist: then its row has the names that it has lost. A home may have a row itself. So a
module that moves again needs one new row, and no existing row changes.
"""

from __future__ import annotations

from collections.abc import Iterator
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from typing import NamedTuple, TypeAlias

Homes: TypeAlias = str | tuple[str, ...]

MOVED: dict[str, Homes] = {}
"""The rows of all packages that are imported."""


class Home(NamedTuple):
    """A module that has names of an old module."""

    module: str
    names: dict[str, str]
    """By old name, the name in ``module``."""
    has_the_rest: bool


def homes_of(old: str) -> list[Home]:
    """The homes of a module, by its own row or that of a package above it; none if it has none."""
    row = MOVED.get(old)
    if row is not None:
        return [_parsed(each, old) for each in ((row,) if isinstance(row, str) else row)]
    parent, _, child = old.rpartition(".")
    return [
        Home(f"{home.module}.{child}", {}, True)
        for home in (homes_of(parent) if parent else ())
        if home.has_the_rest and not home.names
    ]


def _parsed(home: str, old: str) -> Home:
    module, _, listed = home.partition(":")
    if "=" in module:
        module, listed = old, home
    module = absolute(module, package=old.partition(".")[0])
    words = listed.split() or ["*"]
    pairs = (word.partition("=") for word in words if word != "*")
    return Home(module, {old: new or old for old, _, new in pairs}, "*" in words)


def absolute(module: str, package: str) -> str:
    """The full name of a module in a row of ``package``."""
    return package + module if module.startswith(".") else module


def exists(name: str) -> bool:
    """Whether a module is one of the present release."""
    return "." not in name or spec_of(name) is not None


def spec_of(name: str) -> ModuleSpec | None:
    """The spec of a present submodule; None if there is none. Imports the packages above it."""
    parent = name.rpartition(".")[0]
    path = getattr(import_module(parent), "__path__", None) if exists(parent) else None
    found = PathFinder.find_spec(name, path) if path else None
    # A clone that was updated keeps the folders of old packages, with their bytecode.
    return found if found is not None and found.origin is not None else None


def present_modules(old: str) -> list[str]:
    """The modules that now have the names of ``old``, without those that have moved again."""
    return [each for each in successors(old)[1:] if exists(each)]


def successors(old: str) -> list[str]:
    """``old``, its homes, the homes of these, and so on."""
    found = [old]
    for each in found:
        # A module that exists does not follow its package, which may have moved into it.
        if each in MOVED or not any(each.startswith(f"{earlier}.") for earlier in found):
            found += [home.module for home in homes_of(each) if home.module not in found]
    return found


def find(old: str, name: str, visited: tuple[str, ...] = ()) -> tuple[str, str] | None:
    """The present module and name of ``name`` of the module ``old``; None if it has none."""
    homes = [home for home in homes_of(old) if home.module not in visited]
    listed = [(home.module, home.names[name]) for home in homes if name in home.names]
    for module, present in listed or [(home.module, name) for home in homes if home.has_the_rest]:
        is_present = exists(module)
        if is_present and present in vars(import_module(module)):
            return module, present
        if module != old and (module in MOVED or not is_present):
            found = find(module, present, (*visited, old))
            if found is not None:
                return found
    return None


def names_of(old: str) -> Iterator[str]:
    """The public names that `find` finds for ``old``."""
    listed = {name for each in successors(old) for home in homes_of(each) for name in home.names}
    defined = {name for each in present_modules(old) for name in vars(import_module(each))}
    return (name for name in sorted(listed | defined) if name[0] != "_" and find(old, name))
