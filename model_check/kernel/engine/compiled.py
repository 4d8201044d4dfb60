"""The decorators of the compiled search engine, and the integer helpers that its loops share.

Every inner loop of this package is marked `compiled` or `inlined`, and so gets the same options: no
GIL, no reference counts, and a cache on disk. All arithmetic is on 64-bit integers.

The loops are also valid Python, with the same results. A small search is over long before Numba has
compiled them, so until then the `INTERPRETER` runs them. Even to import Numba takes half a second,
so the decorators only note what `machine_code` will pass to it.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, wraps
from typing import Any

import numpy as np
import numpy.typing as npt

from model_check.kernel.engine.helpers import HELPERS, Helper, compiled_as
from model_check.support.deadline import interrupts_deferred

type Int32s = npt.NDArray[np.int32]
type Int64s = npt.NDArray[np.int64]
type UInt8s = npt.NDArray[np.uint8]
type UInt32s = npt.NDArray[np.uint32]
type UInt64s = npt.NDArray[np.uint64]

type Bits = np.uint64
"""An unsigned 64-bit number. An operation on one of these and a signed number gives a float."""

UNKNOWN = -1
"""Marks an entry of a table that has not been computed."""
ONE = np.uint64(1)


@dataclass(slots=True)
class Interpreter:
    """Whether Python itself runs the `compiled` functions. That may change between two calls."""

    is_used: bool = False
    work: int = 0
    """The work that Python has done in this process, in the unit of `prepared.MOST_INTERPRETED`."""


INTERPRETER = Interpreter()


def compiled[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Compile ``function``, which only Python calls, on its first call. Cache the result on disk.

    Numba compiles anew when the file of ``function`` changes, but not when the file of a function
    that is inlined into it does. `model_check.kernel.engine.prepared` takes care of that.

    The function must not allocate, nor keep an array longer than its caller does. Then numba need
    not count references to arrays (``_nrt``), which would take more time than everything else.
    """

    @wraps(function)
    def call(*arguments: P.args, **named: P.kwargs) -> T:
        form = function if INTERPRETER.is_used else dispatcher_of(function)
        return form(*arguments, **named)

    return call


@cache
def dispatcher_of(function: Callable[..., object]) -> Any:
    """Numba's object that compiles, loads and calls ``function``."""
    with interrupts_deferred():  # numba cannot be imported again after an interrupted import
        from model_check.kernel.engine import machine_code

        return machine_code.dispatcher(function, HELPERS)


def inlined[Function: Callable[..., object]](function: Function) -> Function:
    """Compile ``function`` into each of its callers, since passing all the tables is expensive.

    If Python calls it, it is interpreted.
    """
    return compiled_as(function)(function)


def called[Function: Callable[..., object]](function: Function) -> Function:
    """Like `inlined`, but for a long function that several places call: it is compiled once."""
    HELPERS.append(Helper(function, function, is_inlined=False))
    return function


def only_compiled[**P](function: Callable[P, None]) -> Callable[P, None]:
    """Like `inlined`, for a function that only prefetches. The interpreter skips it."""
    return compiled_as(function)(wraps(function)(lambda *_, **__: None))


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
