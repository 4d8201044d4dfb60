"""Renders and writes the files that ``raft-ref adapter new`` creates for a user's project.

The other modules of this package collect them in a `Scaffold`, with the commands that build and run
them. It then writes all or none.
"""

import json
import os
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from jinja2 import Environment, FileSystemLoader, StrictUndefined

from model_check.adapters import SOURCES
from model_check.building.errors import TargetError
from model_check.building.projects.scaffold.layout import relative

quoted = partial(json.dumps, ensure_ascii=False)
"""Returns a string literal for TOML, YAML, Go, Rust and Python."""


@dataclass(kw_only=True)
class Scaffold:
    """The files to write, and the shell commands that use them."""

    files: dict[Path, str] = field(default_factory=dict)
    needs: str = ""
    build: str = ""
    """The build, in the adapter's directory."""
    run: str = ""
    """The adapter's command, in its directory."""
    test: str = ""
    """The command that runs the check as a test, in the project file's directory."""
    advice: list[tuple[str, str]] = field(default_factory=list)
    """Labelled lines on what is left for the user to do."""

    def write(self) -> None:
        """Create all files, or none.

        Raises:
            TargetError: if one exists.
            OSError: if one cannot be written.
        """
        for path in filter(os.path.lexists, self.files):
            raise TargetError(
                f"{relative(path)} exists, so nothing was written: delete it, or choose another "
                "directory"
            )
        with ExitStack() as undo:
            for path, text in self.files.items():
                for folder in reversed(path.parents):
                    if not folder.exists():
                        folder.mkdir()
                        undo.callback(folder.rmdir)
                with path.open("xb") as file:
                    undo.callback(path.unlink)
                    file.write(text.encode(errors="surrogateescape"))
            undo.pop_all()


def render(name: str, /, **values: object) -> str:
    """Return the template of this name with ``values`` in its fields, which are ``<<NAME>>``."""
    environment = Environment(  # noqa: S701 - no HTML
        loader=FileSystemLoader(SOURCES / "templates"),
        undefined=StrictUndefined,
        variable_start_string="<<",  # workflows and Go have double braces of their own
        variable_end_string=">>",
        trim_blocks=True,
        keep_trailing_newline=True,
    )
    environment.filters["quoted"] = quoted
    return environment.get_template(name).render(values)
