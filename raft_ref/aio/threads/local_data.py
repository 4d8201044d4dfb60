"""Replaces `threading.local`, so that each simulated thread has its own attributes.

The simulated threads are greenlets (`scheduler`), so to Python all of them are one thread. Hence an
access first swaps in the running thread's attributes, if another has made the last access.
"""

import _thread
import gc
import threading
from typing import Any
from weakref import WeakKeyDictionary

from raft_ref.aio.loop import current

_REAL: Any = _thread._local
_STATE = "<raft-ref>"


class _Outside:
    """Stands for the code that runs in no thread of a server."""


_OUTSIDE = _Outside()


class _Attributes:
    """The attributes of one object for each thread."""

    def __init__(self, arguments: tuple[Any, Any] | None) -> None:
        self.arguments = arguments
        """Those of ``__init__``, if they are known."""
        self.user: object = (current.loop and current.loop.thread) or _OUTSIDE
        self.others = WeakKeyDictionary[Any, dict[str, Any]]()


def _enter(local: Any) -> None:
    names = _REAL.__getattribute__(local, "__dict__")
    user = (current.loop and current.loop.thread) or _OUTSIDE
    if (state := names.get(_STATE)) is None:
        state = names[_STATE] = _Attributes(None)
        state.user = _OUTSIDE
    if state.user is user:
        return
    state.others[state.user] = names.copy()
    state.user = user
    own = state.others.pop(user, None)
    names.clear()
    names.update(own or {_STATE: state})
    if own is None and type(local).__init__ is not _REAL.__init__:
        if state.arguments:
            type(local).__init__(local, *state.arguments[0], **state.arguments[1])
        else:
            names.update(state.others[_OUTSIDE])


class local(_REAL):  # type: ignore[misc]  # noqa: N801 - it replaces the class of that name
    """As `threading.local`."""

    __module__ = "threading"  # a missing attribute is the Raft's concern, and no gap of the kit

    def __new__(cls, /, *args: Any, **kwargs: Any) -> Any:
        """Keep the arguments, with which each thread calls ``__init__``."""
        self = _REAL.__new__(cls, *args, **kwargs)
        _REAL.__getattribute__(self, "__dict__")[_STATE] = _Attributes((args, kwargs))
        return self

    def __getattribute__(self, name: str) -> Any:
        _enter(self)
        return _REAL.__getattribute__(self, name)

    def __setattr__(self, name: str, value: object) -> None:
        _enter(self)
        _REAL.__setattr__(self, name, value)

    def __delattr__(self, name: str) -> None:
        _enter(self)
        _REAL.__delattr__(self, name)


def install() -> None:
    """Replace the class, also in its earlier subclasses, instances and imports."""
    subclasses = [each for each in _REAL.__subclasses__() if each is not local]
    for subclass in subclasses:
        for name in {"__new__", "__getattribute__", "__setattr__", "__delattr__"} - {
            *vars(subclass)
        }:
            setattr(subclass, name, vars(local)[name])
    new = {id(_REAL): local}
    instances = [each for each in gc.get_objects() if type(each) is _REAL]
    for each in instances:
        new[id(each)] = replacement = local()
        vars(replacement).update(vars(each))
    for holder in gc.get_referrers(_REAL, *instances):
        names = holder if type(holder) is dict else getattr(holder, "__dict__", None)
        if type(names) is dict and names.get("__name__") not in ("_thread", __name__):
            names.update({name: new[id(old)] for name, old in names.items() if id(old) in new})
    vars(threading)["local"] = local
