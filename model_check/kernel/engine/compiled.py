"""The Numba decorators of the compiled search engine, and the integer helpers that its loops share.

Every inner loop of this package is marked `compiled` or `inlined`, and so gets the same options: no
GIL, no reference counts, and a cache on disk. All arithmetic is on 64-bit integers. Hash tables use
open addressing with linear probing.
"""

import atexit
import os
import shutil
import tempfile
from collections.abc import Callable
from typing import Any, Protocol, cast

import numba
import numpy as np
import numpy.typing as npt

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
EMPTY_KEY = np.uint64(0xFFFFFFFFFFFFFFFF)
"""Marks a free slot of a hash table."""

FUNCTIONS: list[Any] = []
"""The compiled functions that Python can call, as numba's dispatchers."""


def compiled[Function: Callable[..., object]](function: Function) -> Function:
    """Compile ``function`` on its first call, and cache the result on disk.

    Numba compiles anew when the file of ``function`` changes, but not when the file of a function
    that is inlined into it does. `model_check.kernel.engine.prepared` takes care of that.

    The function must not allocate, nor keep an array longer than its caller does. Then numba need
    not count references to arrays (``_nrt``), which would take more time than everything else.
    """
    return _cached(function, **_OPTIONS)


def inlined[Function: Callable[..., object]](function: Function) -> Function:
    """Compile ``function`` into each of its callers, since passing all the tables is expensive.

    Python must not call it. The code that would unpack the tables from Python's objects takes
    longer to compile than most functions themselves, so it is left out.
    """
    return _njit(**_OPTIONS, forceinline=True, no_cpython_wrapper=True)(function)


def compiled_and_inlined[Function: Callable[..., object]](function: Function) -> Function:
    """Combine `compiled` and `inlined`, for a function that both Python and compiled code call."""
    return _cached(function, **_OPTIONS, forceinline=True)


_OPTIONS = {"nogil": True, "_nrt": False, "no_cfunc_wrapper": True}


class _Decorator(Protocol):
    def __call__[Function](self, function: Function, /) -> Function: ...


_njit = cast("Callable[..., _Decorator]", numba.njit)


def _cached[Function: Callable[..., object]](function: Function, **options: bool) -> Function:
    """Compile ``function`` with a cache beside its file or in the user's cache directory.

    If neither is writable, the cache only lasts for this process and its children.
    """
    try:
        dispatcher = _njit(cache=True, **options)(function)
    except RuntimeError:  # no writable cache directory
        _use_temporary_cache()
        dispatcher = _njit(cache=True, **options)(function)
    FUNCTIONS.append(dispatcher)
    return dispatcher


def _use_temporary_cache() -> None:
    # An unpredictable name, so that no other user can place code there.
    directory = tempfile.mkdtemp(prefix="raft-ref-")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    os.environ["NUMBA_CACHE_DIR"] = directory  # for children; here, numba has already read it
    setattr(numba.config, "CACHE_DIR", directory)  # noqa: B010 - numba does not declare it


@inlined
def wide(value: int | np.integer[Any]) -> int:
    """A number widened to 64 bits, so that functions are not compiled once for each width."""
    return np.int64(value)  # type: ignore[return-value] # numba's int() would keep the width


@inlined
def natural(value: int | np.integer[Any]) -> int:
    """A 32-bit number that is not negative, in a form from which the compiler can tell that.

    Otherwise, each use as an index tests whether it counts from the end.
    """
    return wide(value) & 0xFFFFFFFF


@inlined
def first_slot(key: Bits, mask: Bits) -> Bits:
    """Where the search for a key begins in a hash table of ``mask + 1`` slots."""
    return (
        ((key ^ (key >> np.uint64(19))) * np.uint64(0x9E3779B97F4A7C15)) >> np.uint64(32)
    ) & mask


@compiled_and_inlined
def mix(value: Bits) -> Bits:
    """Mix the bits of a 64-bit number (the finalizer of MurmurHash3)."""
    value ^= value >> np.uint64(33)
    value *= np.uint64(0xFF51AFD7ED558CCD)
    value ^= value >> np.uint64(33)
    value *= np.uint64(0xC4CEB9FE1A85EC53)
    value ^= value >> np.uint64(33)
    return value


@inlined
def pair_key(high: int, low: int) -> Bits:
    """Two 32-bit numbers as one key."""
    return (np.uint64(high) << np.uint64(32)) | np.uint64(low)


@inlined
def find(keys: UInt64s, values: Int32s, high: int, low: int) -> int:
    """The value of a key in a hash table, or `UNKNOWN`."""
    key = pair_key(high, low)
    mask = np.uint64(keys.shape[0] - 1)
    slot = first_slot(key, mask)
    while True:
        if keys[slot] == key:
            return wide(values[slot])
        if keys[slot] == EMPTY_KEY:
            return wide(UNKNOWN)
        slot = (slot + np.uint64(1)) & mask


@compiled
def put(keys: UInt64s, values: Int32s, key: Bits, value: int) -> None:
    """Enter a new key into a hash table that has room for it."""
    mask = np.uint64(keys.shape[0] - 1)
    slot = first_slot(key, mask)
    while keys[slot] != EMPTY_KEY:
        slot = (slot + np.uint64(1)) & mask
    keys[slot] = key
    values[slot] = value


@compiled
def put_all(keys: UInt64s, values: Int32s, new_keys: UInt64s, new_values: Int32s) -> None:
    """Enter new keys into a hash table that has room for them."""
    for position in range(new_keys.shape[0]):
        put(keys, values, new_keys[position], wide(new_values[position]))
