"""Collects the failures to write outputs, so that none of them hides a verdict."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from tempfile import mkdtemp

_FAILURES: ContextVar[list[str]] = ContextVar("failures")


@contextmanager
def collected_failures() -> Iterator[list[str]]:
    """Provide a list that gets a message for each failure of `saving` in this context."""
    token = _FAILURES.set(failures := list[str]())
    try:
        yield failures
    finally:
        _FAILURES.reset(token)


@contextmanager
def saving(path: Path) -> Iterator[None]:
    """After the work: go on if ``path`` cannot be written, and record why.

    Raises:
        OSError: outside `collected_failures`, where nobody would tell the user.
    """
    try:
        yield
    except OSError as error:
        if (failures := _FAILURES.get(None)) is None:
            raise
        if (message := cannot_write(path, error)) not in failures:
            failures.append(message)


def cannot_write(path: Path, error: OSError) -> str:
    """Return the message for an ``error`` in writing ``path``."""
    name = error.filename if isinstance(error, FileExistsError) else path
    return f"cannot write {name}: {error.strerror}; choose another path"


def kept_in[T](directory: Path | None, keep: Callable[[Path], T]) -> T:
    """Return the result of ``keep`` for ``directory``. If that is None or cannot be written, use a
    new temporary one: the verdict needs these files.

    Raises:
        OSError: if the temporary directory cannot be written either.
    """
    if directory is not None:
        with saving(directory):
            directory.mkdir(parents=True, exist_ok=True)
            return keep(directory)
    return keep(Path(mkdtemp(prefix="raft-ref-findings-")))
