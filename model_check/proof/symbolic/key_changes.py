"""Refuses to advance an iterator whose dict or set has lost a key since the iterator was made.

If a container has only grown, Python raises an error. After a removal, it may go on by the history
of the hash table, which no description has.
"""

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from types import GeneratorType
from typing import Any, NoReturn

from model_check.proof.symbolic.assembly import REFILLS, refills_behind
from model_check.proof.symbolic.execution import RUN


def refuse_change() -> NoReturn:
    """Refuse a change of a container that an iterator is reading."""
    RUN.refuse("a change of a container within a loop over it", "Loop over a copy.")


def note_removal(container: Any) -> None:
    """Note that a real dict or set may lose a key, or move one."""
    for path, iterator in RUN.answers.get(("readers", id(container)), ()):
        is_unfinished = any(each is container for each in gc.get_referents(iterator))
        if is_unfinished and path is not RUN.path:  # a merged part's outcome would not tell of it
            refuse_change()
    REFILLS[id(container)] += 1


@contextmanager
def noting_removals(container: Any) -> Iterator[None]:
    """Within this, a method or an operator of the library may change a container."""
    size = dict.__len__(container) if issubclass(type(container), dict) else 0
    if issubclass(type(container), set):  # even `update` with its own members may move them
        note_removal(container)
    try:
        yield
    finally:
        if size and dict.__len__(container) < size:
            note_removal(container)


def note_reader(container: Any, iterator: object) -> object:
    """Note that the current path has an iterator of a container, and return the note."""
    note = RUN.path, iterator
    if issubclass(type(container), dict | set):
        key = "readers", id(container)
        RUN.answers[key] = (*RUN.answers.get(key, ()), note)
    return note


@contextmanager
def reading(container: Any, iterator: object) -> Iterator[None]:
    """`note_reader` for the length of a loop."""
    own = note_reader(container, iterator)
    try:
        yield
    finally:
        key = "readers", id(container)
        if readers := RUN.answers.get(key):
            RUN.answers[key] = (*(each for each in readers if each is not own),)


def require_its_place(iterator: Any) -> None:
    """Refuse an iterator whose container has lost a key since the first call of this, or was filled
    anew, as to undo the change of another path."""
    if type(iterator) is GeneratorType and iterator.gi_frame:  # as that of a `KeysView`
        for each in gc.get_referents(iterator):
            if isinstance(each, Iterator):
                require_its_place(each)
    elif type(iterator).__module__ in ("builtins", "collections"):
        refills = refills_behind(iterator)
        if RUN.answers.setdefault(("refills", iterator), refills) < refills:
            refuse_change()
