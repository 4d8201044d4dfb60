"""Gives each stateful test a key of its own in the example database of hypothesis.

hypothesis knows a state machine by its source or its name, which all of ours share. And it deletes
a saved example that passes. So without this key, each test would delete the examples of the others.

The key says where the machine was made, and which test of pytest runs it. It leaves out the
arguments: they may be functions or temporary paths, which differ between runs.
"""

import linecache
import os
import sys
from collections import Counter
from collections.abc import Iterator
from traceback import walk_stack

from raft_ref.entry.definitions import is_library

_MADE = Counter[tuple[str, ...]]()
"""The number of machines that each test has made at each place, as in a loop."""


class DatabaseKey:
    """An attribute of a machine's class, whose value is the key. Its subclasses inherit it."""

    def __init__(self) -> None:
        self._place = tuple(_calling_lines())
        _MADE[_current_test(), *self._place] += 1
        self._number = _MADE[_current_test(), *self._place]

    def __get__(self, machine: object, owner: type) -> bytes:
        return repr((_current_test(), self._place, self._number)).encode()


def _current_test() -> str:
    """The id of the test that pytest runs, without its phase; otherwise empty."""
    return os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0]


def _calling_lines() -> Iterator[str]:
    """Yield the user's lines that have led here, from the last back to the test or its module.
    They have no numbers, so that an edit elsewhere in the file keeps the key."""
    is_in_own_code = False
    for frame, number in walk_stack(sys._getframe()):
        file = frame.f_code.co_filename
        if not is_library(file):
            is_in_own_code = True
            line = linecache.getline(file, number).strip()
            yield f"{os.path.basename(file)}:{frame.f_code.co_qualname}:{line}"
        if is_in_own_code and (is_library(file) or frame.f_code.co_name == "<module>"):
            return
