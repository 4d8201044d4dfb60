"""Hands the loops of the compiled search to Numba. `compiled` imports this when it is needed."""

from collections.abc import Callable
from threading import Lock
from typing import Any

from numba.extending import overload

from model_check.kernel.engine import intrinsics  # noqa: F401 - adds its helpers
from model_check.kernel.engine.helpers import Helper
from model_check.kernel.numba_cache import cached_njit

DISPATCHERS: dict[Callable[..., object], Any] = {}
"""By function."""

_OPTIONS = {"nogil": True, "_nrt": False, "no_cfunc_wrapper": True}
_LOCK = Lock()
_overload: Any = overload


def dispatcher(function: Callable[..., object], helpers: list[Helper]) -> Any:
    """Numba's object for ``function``. It is first told about ``helpers``, which is emptied."""
    with _LOCK:
        while helpers:
            _register(helpers.pop())
        if function not in DISPATCHERS:
            DISPATCHERS[function] = cached_njit(function, **_OPTIONS)
        return DISPATCHERS[function]


def _register(helper: Helper) -> None:
    options = _OPTIONS | {"forceinline": helper.is_inlined}
    _overload(helper.function, jit_options=options, strict=False)(lambda *_: helper.source)
