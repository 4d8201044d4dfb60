"""Compiles a function with Numba and a cache, also in an installation that is read-only."""

import atexit
import os
import shutil
import tempfile
from collections.abc import Callable
from typing import Any

import numba

_njit: Any = numba.njit


def cached_njit[Function: Callable[..., object]](function: Function, **options: object) -> Function:
    """Compile ``function`` with a cache beside its file or in the user's cache directory.

    If neither is writable, the cache only lasts for this process and its children.
    """
    decorate: Callable[[Function], Function] = _njit(cache=True, **options)
    try:
        return decorate(function)
    except RuntimeError:  # no writable cache directory
        _use_temporary_cache()
        return decorate(function)


def _use_temporary_cache() -> None:
    # An unpredictable name, so that no other user can place code there.
    directory = tempfile.mkdtemp(prefix="raft-ref-")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    os.environ["NUMBA_CACHE_DIR"] = directory  # for children; here, numba has already read it
    setattr(numba.config, "CACHE_DIR", directory)  # noqa: B010 - numba does not declare it
