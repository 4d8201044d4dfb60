"""Completes the page of the Python API with the docstring of each name that its tables list."""

import re
from collections.abc import Iterator
from importlib import import_module

from sphinx.application import Sphinx

PAGE = "docs/reference/python-api"
_ROW = re.compile(r"^\| `([\w.]+)` \| (.*?) \|", re.MULTILINE)
"""The first two cells of a row: a module, and some of its names."""


def add_public_names(_app: Sphinx, page: str, source: list[str]) -> None:
    """Append a section for each module, if ``source`` is that of the API's page."""
    if page == PAGE:
        source[0] = "\n\n".join([source[0], "## Docstrings", *sections(source[0])])


def public_names(page: str) -> dict[str, list[str]]:
    """Return the names that the text of the API's page lists, by module."""
    names: dict[str, list[str]] = {}
    for module, cell in _ROW.findall(page):
        names.setdefault(module, []).extend(re.findall(r"`(\w+)`", cell))
    return names


def sections(page: str) -> Iterator[str]:
    """Yield the Markdown. A class or function is described in the first module that has it.
    Constants are left out, since their values may fill pages."""
    described: list[object] = []
    for module, names in public_names(page).items():
        yield f"### `{module}`"
        values = {name: getattr(import_module(module), name) for name in names}
        new = {name: it for name, it in values.items() if callable(it) and it not in described}
        described += new.values()
        members = f"   :members: {', '.join(new)}\n" if new else ""
        yield f"```{{eval-rst}}\n.. automodule:: {module}\n{members}```"
