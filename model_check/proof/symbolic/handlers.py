"""The hooks for ``raise``, ``try`` and ``with``.

None uses `contextlib.contextmanager`, which would change the exceptions that pass through it.
"""

import sys
import threading
from contextlib import AbstractContextManager, _GeneratorContextManager, nullcontext
from typing import Any

from model_check.proof.symbolic.calls import callee
from model_check.proof.symbolic.errors import accepted, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.iteration import require_restorable
from model_check.proof.symbolic.objects import is_transparent
from model_check.proof.symbolic.operations import is_stand_in
from model_check.proof.symbolic.paths import Interruption
from model_check.proof.symbolic.primitives import is_caught, refuse_waiting
from model_check.proof.symbolic.scalars import decided

_LOCKS = (threading.Lock, type(threading.RLock()))


def raised(error: Any) -> Any:
    """The exception of a ``raise`` statement."""
    error = decided(error) if is_stand_in(error) else error
    if isinstance(error, type) and issubclass(error, BaseException):
        error = real_call(callee(error))
    return accepted(error, sys._getframe(1).f_code) if isinstance(error, BaseException) else error


def caught(kinds: Any = BaseException) -> Any:
    """The classes for an ``except`` clause, which must not take an interruption."""
    error = sys.exception()
    if isinstance(error, NameError):
        is_caught(error, kinds)  # this refuses to catch it
    return () if isinstance(error, Interruption) else kinds


class Handling:
    """Within this, an exception may be caught."""

    def __enter__(self) -> None:
        RUN.handlers += 1

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        RUN.handlers -= 1


class _HandlingByManager(Handling):
    """The body of a ``with``, whose manager sees every exception."""

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        super().__exit__(kind, error, traceback)
        if isinstance(error, NameError):
            is_caught(error, NameError)


def context(manager: Any) -> Any:
    """The context manager of a ``with`` statement."""
    kind = type(manager)
    if kind in _LOCKS:  # all servers share such a lock
        if not manager.acquire(blocking=False):
            refuse_waiting()
        manager.release()
    elif not is_transparent(kind):
        RUN.refuse(f"`with` on a {kind.__qualname__}", "Let the adapter put a plain object there.")
    elif kind is _GeneratorContextManager:
        require_restorable(manager.gen)
    return manager


def handling_by(manager: object) -> AbstractContextManager[None]:
    """The context for the body of a ``with`` statement. A lock catches no exception."""
    is_lock = issubclass(type(manager), (*_LOCKS, RUN.models.Lock))
    return nullcontext() if is_lock else _HandlingByManager()


def require_context_manager() -> None:
    """Refuse a generator that runs code when it is closed, unless a ``with`` has started it."""
    if sys._getframe(2).f_code is not _GeneratorContextManager.__enter__.__code__:
        RUN.refuse("a generator that yields within `try` or `with`", "Let it return a list.")
