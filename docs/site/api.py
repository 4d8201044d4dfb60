"""Completes the page of the Python API with the names in ``public-api.toml``."""

from __future__ import annotations

import tomllib
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

from sphinx.application import Sphinx

PAGE = "docs/reference/python-api"


def add_public_names(app: Sphinx, page: str, source: list[str]) -> None:
    """Append a section for each topic of the list, if ``source`` is that of the API's page."""
    if page == PAGE:
        path = Path(app.srcdir, "public-api.toml")
        app.env.note_dependency(str(path))
        topics = tomllib.loads(path.read_text("utf-8"))["names"]
        source[0] = "\n\n".join([source[0], *sections(topics)])


def sections(topics: dict[str, dict[str, list[str]]]) -> Iterator[str]:
    """Yield the Markdown. A class or function is described in the first module that has it.
    Constants are only named, since their values may fill pages."""
    described: list[object] = []
    for topic, modules in topics.items():
        yield f"## {topic}"
        for module, names in modules.items():
            yield f"### `{module}`"
            yield f"Public: {', '.join(f'`{name}`' for name in names)}."
            values = {name: getattr(import_module(module), name) for name in names}
            new = {name: it for name, it in values.items() if callable(it) and it not in described}
            described += new.values()
            members = f"   :members: {', '.join(new)}\n" if new else ""
            yield f"```{{eval-rst}}\n.. automodule:: {module}\n{members}```"
