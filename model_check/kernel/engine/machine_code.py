"""Hands the loops of the compiled search to Numba. `compiled` imports this when it is needed."""

import atexit
import os
import shutil
import tempfile
from collections.abc import Callable
from threading import Lock
from typing import Any

import numba
from numba.extending import overload

from model_check.kernel.engine import intrinsics  # noqa: F401 - adds its helpers
from model_check.kernel.engine.helpers import Helper

DISPATCHERS: dict[Callable[..., object], Any] = {}
"""By function."""

_OPTIONS = {"nogil": True, "_nrt": False, "no_cfunc_wrapper": True}
_LOCK = Lock()
_njit: Any = numba.njit
_overload: Any = overload


def dispatcher(function: Callable[..., object], helpers: list[Helper]) -> Any:
    """Numba's object for ``function``. It is first told about ``helpers``, which is emptied."""
    with _LOCK:
        while helpers:
            _register(helpers.pop())
        if function not in DISPATCHERS:
            DISPATCHERS[function] = _cached(function)
        return DISPATCHERS[function]


def _register(helper: Helper) -> None:
    options = _OPTIONS | {"forceinline": helper.is_inlined}
    _overload(helper.function, jit_options=options, strict=False)(lambda *_: helper.source)


def _cached(function: Callable[..., object]) -> Any:
    """Compile ``function`` with a cache beside its file or in the user's cache directory.

    If neither is writable, the cache only lasts for this process and its children.
    """
    try:
        return _njit(cache=True, **_OPTIONS)(function)
    except RuntimeError:  # no writable cache directory
        _use_temporary_cache()
        return _njit(cache=True, **_OPTIONS)(function)


def _use_temporary_cache() -> None:
    # An unpredictable name, so that no other user can place code there.
    directory = tempfile.mkdtemp(prefix="raft-ref-")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    os.environ["NUMBA_CACHE_DIR"] = directory  # for children; here, numba has already read it
    setattr(numba.config, "CACHE_DIR", directory)  # noqa: B010 - numba does not declare it
