"""Reads from a compiled Go program which modules it links, and in which versions.

A user's program may take its Raft from a dependency. By this list, `known_bugs` recognizes that
release's known bugs, and `projects.go_dependency` finds its sources. Go embeds the list in the
binary as lines of text, which a pattern finds without the go command.
"""

import re
from pathlib import Path
from typing import NamedTuple

_DEPENDENCY = re.compile(rb"\ndep\t(\S+)\t(v\S+)[^\n]*(?:\n=>\t([^\t\n]+)\t([^\t\n]*))?")


class LinkedModule(NamedTuple):
    """A dependency of a program."""

    path: str
    version: str
    replacement: str
    """The folder, or the ``module@version``, that a ``replace`` puts in its place; or empty."""


def linked_modules(program: Path) -> list[LinkedModule]:
    """Return the dependencies of ``program``; none if it is no Go program."""
    modules = {}
    for parts in _DEPENDENCY.findall(program.read_bytes() if program.is_file() else b""):
        path, version, other, other_version = (part.decode(errors="replace") for part in parts)
        suffix = f"@{other_version}" if other_version.startswith("v") else ""
        modules[path] = LinkedModule(path, version, other + suffix)
    return [*modules.values()]
