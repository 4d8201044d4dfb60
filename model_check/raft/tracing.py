"""Watches a step of a core in this process, to name lines of its source.

A *core* is a Raft that is a pure Python step function. `traced` notes the lines that a call runs,
`line_that_sets` finds the one that gives a field its value, and `traceback_of` prints an exception
without the checker's frames. No verdict depends on the lines.
"""

import sys
import sysconfig
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from enum import IntEnum
from functools import cache
from pathlib import Path
from traceback import TracebackException, walk_stack
from types import FrameType
from typing import Any, NamedTuple

import raft_ref
from raft_ref.support.packages import is_installed

type Line = tuple[str, int]
"""A file as Python names it, and the number of a line."""
type Lines = dict[Line, None]
"""Lines, each once, in the order in which they have first run."""

MOST_LINES = 100_000
"""By default, a call that runs more lines is taken to be endless."""
_CORE = Path(raft_ref.__file__).resolve().parent
_CHECKER = Path(__file__).resolve().parents[1]
_STANDARD_LIBRARY = Path(sysconfig.get_path("stdlib")).resolve()


class Origin(IntEnum):
    """Whose a source file is. The likeliest to have a bug comes first."""

    USER = 0
    INSTALLED = 1
    """A package in the environment, which may be the user's Raft."""
    REFERENCE_CORE = 2
    NO_RAFT = 3
    """The checker, or the standard library."""


@cache
def origin_of(file: str) -> Origin:
    """Return whose file this is, given its name in a frame."""
    path = Path(file).resolve()
    is_checker = path.is_relative_to(_CHECKER) or path.is_relative_to(_CHECKER.with_name("spec"))
    if is_checker or file.startswith("<frozen "):
        return Origin.NO_RAFT
    if path.is_relative_to(_CORE):
        return Origin.REFERENCE_CORE
    if is_installed(str(path)):
        return Origin.INSTALLED
    return Origin.NO_RAFT if path.is_relative_to(_STANDARD_LIBRARY) else Origin.USER


def _is_generated(file: str, function: str) -> bool:
    """Whether a function is one that Python writes for a dataclass or a named tuple. A user's code
    may lack a file too, as after ``python -c``."""
    return file == "<string>" and function.startswith(("__", "<lambda>"))


def suspect_lines(lines: Iterable[Line]) -> list[Line]:
    """Return those ``lines`` that have the likeliest `Origin` among them. So the reference core,
    which is proved, is suspected only if no code of the user's runs."""
    of_raft = [line for line in lines if origin_of(line[0]) is not Origin.NO_RAFT]
    likeliest = min((origin_of(file) for file, _ in of_raft), default=None)
    return [line for line in of_raft if origin_of(line[0]) is likeliest]


def shown_path(file: str) -> str:
    """Return the path of ``file`` from the current directory, if it is below that."""
    path = Path(file)
    return path.relative_to(Path.cwd()).as_posix() if path.is_relative_to(Path.cwd()) else file


class TooManyLines(Exception):
    """A traced call does not seem to end."""


def traced[R](
    call: Callable[[], R],
    lines: Lines,
    most: int = MOST_LINES,
    on_return: Callable[[FrameType], None] | None = None,
) -> R:
    """Return the result of ``call``, and add the lines that it runs to ``lines``. ``on_return``
    gets the frame of each function that ends.

    Raises:
        TooManyLines: if it runs more than ``most`` lines.
    """
    left = most

    def trace(frame: FrameType, kind: str, _: object) -> Any:
        nonlocal left
        code = frame.f_code
        if kind == "line" and not _is_generated(code.co_filename, code.co_name):
            lines[code.co_filename, frame.f_lineno] = None
            left -= 1
            if left < 0:
                raise TooManyLines
        elif kind == "return" and on_return:
            on_return(frame)
        return trace

    earlier = sys.gettrace()
    sys.settrace(trace)
    try:
        return call()
    finally:
        sys.settrace(earlier)


class FieldValue(NamedTuple):
    """The value of a field in an instance of a dataclass."""

    owner: type
    field: str
    value: object

    @property
    def name(self) -> str:
        """Such as ``Leader.next_index``."""
        return f"{self.owner.__name__}.{self.field}"


def line_that_sets(wanted: FieldValue, call: Callable[[], object]) -> Line | None:
    """Return the line at which ``call`` last changes a field to the ``wanted`` value, if any.

    A core's values are frozen, so that line makes a new instance. Later copies do not count.
    """
    found: list[Line] = []
    has_value = False

    def on_return(frame: FrameType) -> None:
        nonlocal found, has_value
        made = frame.f_locals.get("self") if frame.f_code.co_name == "__init__" else None
        if type(made) is not wanted.owner:
            return
        had_value = has_value
        # The reprs are compared, since False equals 0, and a new object may equal only itself.
        has_value = repr(getattr(made, wanted.field, None)) == repr(wanted.value)
        if has_value and not had_value:
            found = suspect_lines(_callers(frame))

    with suppress(Exception):  # whatever the core raises
        traced(call, {}, on_return=on_return)
    return next(iter(found), None)


def _callers(frame: FrameType) -> Iterator[Line]:
    """Yield the lines on the stack within a `traced` call, the innermost first."""
    for caller, number in walk_stack(frame):
        code = caller.f_code
        if code is traced.__code__:
            return
        if not _is_generated(code.co_filename, code.co_name):
            yield code.co_filename, number


def traceback_of(error: BaseException) -> str:
    """Return the traceback of an exception in a step, with only the frames of the core; an empty
    string if the core has not raised it."""
    report = TracebackException.from_exception(error)
    _keep_frames_of_core(report)
    return "".join(report.format()).rstrip() if report.stack else ""


def _keep_frames_of_core(report: TracebackException) -> None:
    written = (it for it in report.stack if not _is_generated(it.filename, it.name))
    report.stack[:] = [it for it in written if origin_of(it.filename) is not Origin.NO_RAFT]
    for frame in report.stack:
        frame.filename = shown_path(frame.filename)
    for other in (report.__cause__, report.__context__, *(report.exceptions or ())):
        if other is not None:
            _keep_frames_of_core(other)
