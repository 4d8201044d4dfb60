"""Gives each start of a server its own global variables, as a process of its own would have.

These are the attributes of the project's modules, classes and global objects. Only those that a
server is seen to change during `calibration` are exchanged, so the others cost nothing.
"""

import asyncio
import copy
import enum
import itertools
import operator
import queue
import sched
import sys
import threading
import time
from ast import literal_eval
from collections import deque
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from types import BuiltinFunctionType, ModuleType
from typing import Any, ClassVar

from raft_ref.aio.errors import is_installed, is_ours
from raft_ref.aio.values import SCALARS

type _Place = tuple[int, str]
"""The ``id`` of an object, and the name of one of its attributes."""

_UNSET = object()
_BOUND_TO_A_LOOP = asyncio.Lock, asyncio.Event, asyncio.Queue, asyncio.Semaphore
_OF_THREADS = (
    *(threading.Event, threading.Condition, threading.Semaphore, threading.Barrier),
    *(threading.Thread, queue.Queue, queue.SimpleQueue, ThreadPoolExecutor, sched.scheduler),
)
"""Their plain locks need no copy, since each server has its own state of every lock."""
_DEEPEST = 8
_owners: dict[int, Any] = {}
_initial: dict[_Place, Any] = {}
_originals: dict[_Place, Any] = {}
"""The dicts and lists among the variables. Only their contents are exchanged, since a default
argument or a closure may refer to them."""
_last_seen: dict[int, tuple[Sequence[Any], Sequence[str]]] = {}
"""For each owner: its values, and the names of those that may differ from the initial ones."""
_imported = 0


class Variables:
    """The values of one start of a server."""

    private: ClassVar[list[_Place]] = []
    """The variables of which each server has its own."""

    def __init__(self) -> None:
        copies: dict[int, Any] = {}
        self._values = {each: _copied(_initial.get(each, _UNSET), copies) for each in self.private}
        self._contents = {each: self._values[each] for each in self.private if each in _originals}
        self._values |= {each: _originals[each] for each in self._contents}

    def enter(self) -> None:
        """Put the values in place."""
        for where, content in self._contents.items():
            (original := _originals[where]).clear()
            (original.extend if type(original) is list else original.update)(content)
        for (number, name), value in self._values.items():
            if (names := vars(owner := _owners[number])).get(name, _UNSET) is value:
                continue
            if value is _UNSET:
                delattr(owner, name)
            elif isinstance(owner, type):
                setattr(owner, name, value)
            else:
                names[name] = value

    def leave(self, *, is_learning: bool) -> None:
        """Keep the present values. While learning, also look for further variables that change."""
        for number, name in self._values:
            self._values[number, name] = vars(_owners[number]).get(name, _UNSET)
        for where in self._contents:
            self._contents[where] = _originals[where].copy()
        if not is_learning:
            return
        record_initial_values()  # an import happens only once, so its effects must last
        for number, owner in _owners.items():
            names = vars(owner)
            # Look for rebound names only if some attribute is another object than last time.
            (values, mutable) = _last_seen.get(number, ((), ()))
            if len(names) != len(values) or not all(
                map(operator.is_, names.values(), values, strict=False)
            ):
                mutable = [
                    it for it in names if names[it] is not _initial.get((number, it), _UNSET)
                ]
                _last_seen[number] = [*names.values()], mutable
            for name in mutable:
                value = names[name]
                first = _initial.get(where := (number, name), _UNSET)
                is_new = value is not first and _is_variable(name, value)
                if is_new and where not in self.private and _differs(first, value):
                    self.private.append(where)


def record_initial_values() -> None:
    """Note the variables of the project's modules, if there is a new one among these."""
    global _imported
    is_new = len(sys.modules) != _imported
    _imported = len(sys.modules)
    modules = dict(_project_modules()) if is_new else {}
    if all(id(each) in _owners for each in modules.values()):
        return
    _last_seen.clear()
    waiting = list[Any](modules.values())
    copies = dict[int, Any]()
    seen = set[int]()
    while waiting:
        owner = waiting.pop()
        if id(owner) in seen:
            continue
        seen.add(id(owner))
        _owners[id(owner)] = owner
        for name, value in [*vars(owner).items()]:
            if (id(owner), name) in Variables.private:
                continue
            if not _is_variable(name, value):
                _initial[id(owner), name] = value
                continue
            _initial[id(owner), name] = _copied(value, copies)
            _originals.pop((id(owner), name), None)
            if type(value) in (dict, list):
                _originals[id(owner), name] = value
            kind = value if isinstance(value, type) else type(value)
            is_record = kind.__module__ in modules and not issubclass(kind, enum.Enum)
            if is_record and hasattr(value, "__dict__"):
                waiting.append(value)


def _project_modules() -> Iterator[tuple[str, ModuleType]]:
    for name, module in [*sys.modules.items()]:
        file = vars(module).get("__file__") if type(module) is ModuleType else None
        if file and name != "sitecustomize" and not is_ours(file) and not is_installed(file):
            yield name, module


def _is_variable(name: str, value: object) -> bool:
    """Whether an attribute is neither Python's own nor the result of an import."""
    return not name.startswith("__") and not isinstance(value, ModuleType)


def _copied(value: Any, copies: dict[int, Any]) -> Any:
    """A deep copy of collections, counters, locks, queues and pools. Other objects are shared."""
    if id(value) in copies:
        return copies[id(value)]
    if type(value) is itertools.count:  # which Python 3.14 cannot copy
        # Its repr is "count(start, step)", the only place that shows the arguments.
        copies[id(value)] = itertools.count(*literal_eval(f"[{repr(value)[6:-1]}]"))
    elif isinstance(value, _BOUND_TO_A_LOOP):
        lock = copies[id(value)] = copy.copy(value)
        vars(lock).update(_copied(vars(value), copies), _loop=None)
        for name in vars(lock).keys() & {"_waiters", "_getters", "_putters"}:
            setattr(lock, name, deque())
    elif isinstance(value, _OF_THREADS) and value is not threading.main_thread():
        _copy_for_threads(value, copies)
    elif type(value).__module__ == "requests.sessions":  # it has a pool of connections
        copies[id(value)] = copy.deepcopy(value)
    elif _is_collection(value):
        new = copies[id(value)] = value.copy()
        if not isinstance(value, set):
            for key, item in value.items() if isinstance(value, dict) else enumerate(value):
                new[key] = _copied(item, copies)
    return copies.get(id(value), value)


def _copy_for_threads(value: Any, copies: dict[int, Any]) -> None:
    if isinstance(value, queue.SimpleQueue):
        copies[id(value)] = type(value)()
        return
    new = copies[id(value)] = copy.copy(value)
    vars(new).update(_copied(vars(value), copies))
    getattr(new, "_waiters", []).clear()
    for name in vars(new).keys() & {"timefunc", "delayfunc"}:  # those of a `sched.scheduler`
        if isinstance(function := vars(new)[name], BuiltinFunctionType):
            setattr(new, name, getattr(time, function.__name__, function))


def _is_collection(value: object) -> bool:
    is_standard = type(value).__module__ in ("builtins", "collections")
    return is_standard and isinstance(value, dict | list | set | deque)


def _differs(first: Any, now: Any, depth: int = _DEEPEST) -> bool:
    """Whether a value has changed since it was `_copied`. A lock may do so at any time."""
    if first is now or not depth:
        return False
    if type(first) is not type(now):
        return True
    if type(now) is itertools.count:
        return repr(first) != repr(now)
    if type(now) in SCALARS or type(now) is set:
        return bool(first != now)
    if not _is_collection(now) or len(first) != len(now):
        return True
    if isinstance(now, dict):
        first = [*first, *first.values()]
        now = [*now, *now.values()]
    return any(map(_differs, first, now, itertools.repeat(depth - 1)))
