"""The options that name an output, and their guard.

Such an option has the type `OutputFile` or `OutputDirectory`. `guarded` makes a command refuse,
before its work, an output that would replace an input, another output or a file of the user's.
After the work, `save` and `saving` keep a failure to write from hiding the verdict.
"""

import os
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from copy import copy
from pathlib import Path
from typing import Any

import click

from model_check.output.files.failures import cannot_write, collected_failures, saving
from model_check.output.files.kinds import OutputKind
from model_check.output.files.writer import is_stream, require_room, require_writable, write


class Output(click.Path):
    """The type of an option that names an output."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the path, unless it shows that the name was forgotten."""
        text = os.fspath(value)
        if not text or (text.startswith("-") and not (text == "-" and self.allow_dash)):
            self.fail(f"{text!r} is no name for an output: give one, such as ./out", param, ctx)
        return super().convert(value, param, ctx)

    def require_usable(self, value: str | Path) -> list[Path]:
        """Check that the output can be written, and return the paths that it may replace.

        Raises:
            click.ClickException: if it cannot.
        """
        raise NotImplementedError


class OutputFile(Output):
    """A file of this ``kind``. With ``allow_dash``, ``-`` is standard output."""

    def __init__(self, kind: OutputKind, *, allow_dash: bool = False) -> None:
        super().__init__(dir_okay=False, readable=False, allow_dash=allow_dash, path_type=Path)
        self.kind = kind

    def require_usable(self, value: str | Path) -> list[Path]:
        """See `Output.require_usable`."""
        if str(value) == "-":
            return []
        path = Path(value)
        with usable(path):
            require_writable(path, self.kind)
        return [] if is_stream(path) else [path]


class OutputDirectory(Output):
    """A directory, which may have other files. ``kinds`` has a regular expression for each name
    that the command may write there, with at most one ``/``. Files that it writes by `write_new`
    need none."""

    def __init__(self, kinds: Mapping[str, OutputKind]) -> None:
        super().__init__(file_okay=False, path_type=Path)
        self.kinds = kinds

    def require_usable(self, value: str | Path) -> list[Path]:
        """See `Output.require_usable`."""
        directory = Path(value)
        with usable(directory):
            require_room(next(filter(os.path.lexists, (directory, *directory.parents))))
        paths = [directory]
        for pattern, kind in self.kinds.items():
            folder, _, name = pattern.rpartition("/")
            for path in sorted((directory / folder).glob("*")):
                if re.fullmatch(name, path.name):
                    paths += OutputFile(kind).require_usable(path)
        return paths


def guarded(command: click.Command) -> click.Command:
    """Return ``command`` with the guard of its outputs, and of those of its subcommands."""
    command = copy(command)
    if isinstance(command, click.Group):
        command.commands = {name: guarded(each) for name, each in command.commands.items()}
    if command.callback is not None:
        command.callback = _guarding(command.callback)
    return command


def _guarding(callback: Callable[..., int | None]) -> Callable[..., int | None]:
    def run(**values: object) -> int | None:
        _require_separate_outputs(click.get_current_context())
        with collected_failures() as failures:
            try:
                code = callback(**values)
                if failures and not code:  # any other verdict keeps its exit code
                    raise click.ClickException(failures.pop())
                return code
            finally:
                for failure in failures:
                    click.echo(f"raft-ref: {failure}", err=True)

    return run


def _require_separate_outputs(context: click.Context) -> None:
    values = {each: context.params.get(each.name or "") for each in context.command.params}
    outputs = [
        (each.opts[0], each.type, value)
        for each, value in values.items()
        if isinstance(each.type, Output) and value is not None
    ]
    taken = dict(_inputs(values)) if outputs else {}
    for name, output, value in outputs:
        for path in output.require_usable(value):
            # An output directory may be that of the inputs.
            if (role := taken.get(_identity(path))) and not path.is_dir():
                raise click.UsageError(f"{name} needs a file of its own, but {path} is {role}")
            taken[_identity(path)] = f"the file of {name}"


def _inputs(values: Mapping[click.Parameter, object]) -> Iterator[tuple[object, str]]:
    """Yield the `_identity` of each file that the command may read, with words for it."""
    with suppress(OSError):
        status = os.fstat(0)
        yield (status.st_dev, status.st_ino), "standard input"
    for parameter, value in values.items():
        is_option = isinstance(parameter, click.Option)
        role = f"the file of {parameter.opts[0]}" if is_option else "an input"
        if isinstance(parameter.type, Output):
            continue
        for each in value if isinstance(value, tuple) else [value]:
            if isinstance(each, Path) and parameter.nargs == -1 and each.is_dir():
                yield from ((_identity(path), role) for path in each.rglob("*"))
            elif isinstance(each, Path) or (isinstance(each, str) and os.path.isfile(each)):
                yield _identity(Path(each)), role


def _identity(path: Path) -> object:
    """Return what all names of a file have in common, even if it does not exist yet."""
    try:
        status = path.stat()
    except OSError:
        return os.path.realpath(path)
    return status.st_dev, status.st_ino


@contextmanager
def usable(path: Path) -> Iterator[None]:
    """Before the work: report a failure to write ``path`` as a `click.ClickException`."""
    try:
        yield
    except OSError as error:
        raise click.ClickException(cannot_write(path, error)) from None


def save(path: Path, kind: OutputKind, content: str | bytes) -> bool:
    """Write an output after the work, as by `saving`. Return whether that has succeeded."""
    with saving(path):
        write(path, kind, content)
        return True
    return False
