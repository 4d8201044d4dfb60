"""The Numba decorators of the compiled search engine, and the integer helpers that its loops share.

Every inner loop of this package is marked `compiled` or `inlined`, and so gets the same options: no
GIL, no reference counts, and a cache on disk. All arithmetic is on 64-bit integers.

The loops are also valid Python, with the same results. A small search is over long before Numba has
compiled them, so until then the `INTERPRETER` runs them.
"""

import atexit
import os
import shutil
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import wraps
from typing import Any, Protocol, cast

import numba
import numpy as np
import numpy.typing as npt
from numba.extending import overload, register_jitable

type Int32s = npt.NDArray[np.int32]
type Int64s = npt.NDArray[np.int64]
type UInt8s = npt.NDArray[np.uint8]
type UInt32s = npt.NDArray[np.uint32]
type UInt64s = npt.NDArray[np.uint64]

type Bits = np.uint64
"""An unsigned 64-bit number. An operation on one of these and a signed number gives a float."""

# These constants are numpy integers, since numba compiles a function anew for each plain integer
# constant that is passed to it.
UNKNOWN = cast(int, np.int64(-1))
"""Marks an entry of a table that has not been computed."""
ZERO = cast(int, np.int64(0))
ONE = np.uint64(1)

FUNCTIONS: list[Any] = []
"""The compiled functions that Python can call, as numba's dispatchers."""


@dataclass(slots=True)
class Interpreter:
    """Whether Python itself runs the `compiled` functions. That may change between two calls."""

    is_used: bool = False
    work: int = 0
    """What it was given to do in this process: see `prepared.MOST_INTERPRETED`."""


INTERPRETER = Interpreter()


def compiled[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Compile ``function``, which only Python calls, on its first call. Cache the result on disk.

    Numba compiles anew when the file of ``function`` changes, but not when the file of a function
    that is inlined into it does. `model_check.kernel.engine.prepared` takes care of that.

    The function must not allocate, nor keep an array longer than its caller does. Then numba need
    not count references to arrays (``_nrt``), which would take more time than everything else.
    """
    dispatcher = _cached(function)

    @wraps(function)
    def call(*arguments: P.args, **named: P.kwargs) -> T:
        return (function if INTERPRETER.is_used else dispatcher)(*arguments, **named)

    return call


def inlined[Function: Callable[..., object]](function: Function) -> Function:
    """Compile ``function`` into each of its callers, since passing all the tables is expensive.

    If Python calls it, it is interpreted.
    """
    return _jitable(**_OPTIONS, forceinline=True)(function)


def called[Function: Callable[..., object]](function: Function) -> Function:
    """Like `inlined`, but for a long function that several places call: it is compiled once."""
    return _jitable(**_OPTIONS)(function)


def compiled_as(replacement: Callable[..., object]) -> _Decorator:
    """Compile ``replacement`` in the place of a function that only suits the interpreter."""

    def register[Function](function: Function, /) -> Function:
        options = _OPTIONS | {"forceinline": True}
        _overload(function, jit_options=options, strict=False)(lambda *_: replacement)
        return function

    return register


def only_compiled[**P](function: Callable[P, None]) -> Callable[P, None]:
    """Like `inlined`, for a function that only prefetches. The interpreter skips it."""
    return compiled_as(function)(wraps(function)(lambda *_, **__: None))


_OPTIONS = {"nogil": True, "_nrt": False, "no_cfunc_wrapper": True}


class _Decorator(Protocol):
    def __call__[Function](self, function: Function, /) -> Function: ...


_njit = cast("Callable[..., _Decorator]", numba.njit)
_jitable = cast("Callable[..., _Decorator]", register_jitable)
_overload = cast("Callable[..., _Decorator]", overload)


def _cached[Function: Callable[..., object]](function: Function) -> Function:
    """Compile ``function`` with a cache beside its file or in the user's cache directory.

    If neither is writable, the cache only lasts for this process and its children.
    """
    try:
        dispatcher = _njit(cache=True, **_OPTIONS)(function)
    except RuntimeError:  # no writable cache directory
        _use_temporary_cache()
        dispatcher = _njit(cache=True, **_OPTIONS)(function)
    FUNCTIONS.append(dispatcher)
    return dispatcher


def _use_temporary_cache() -> None:
    # An unpredictable name, so that no other user can place code there.
    directory = tempfile.mkdtemp(prefix="raft-ref-")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    os.environ["NUMBA_CACHE_DIR"] = directory  # for children; here, numba has already read it
    setattr(numba.config, "CACHE_DIR", directory)  # noqa: B010 - numba does not declare it


@compiled_as(lambda value: np.int64(value))
def wide(value: int | np.integer[Any]) -> int:
    """A number below 2**63 as a signed one of 64 bits, so that functions are not compiled once for
    each width."""
    return int(value)


@compiled_as(lambda value: np.int64(value) & 0xFFFFFFFF)
def natural(value: int | np.integer[Any]) -> int:
    """A 32-bit number that is not negative, in a form from which the compiler can tell that.

    Otherwise, each use as an index tests whether it counts from the end.
    """
    return int(value)


@compiled_as(lambda value: np.uint64(value))
def unsigned(value: int | np.integer[Any]) -> int:
    """The lowest 64 bits of a number, without a sign."""
    return int(value) & 0xFFFFFFFFFFFFFFFF


@inlined
def mix(value: int) -> int:
    """Mix the bits of an `unsigned` number (the finalizer of MurmurHash3)."""
    value = unsigned((value ^ value >> 33) * 0xFF51AFD7ED558CCD)
    value = unsigned((value ^ value >> 33) * 0xC4CEB9FE1A85EC53)
    return value ^ value >> 33
