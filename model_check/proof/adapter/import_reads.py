"""Notes what a user's modules read from outside while they are imported.

The proof takes the result for a constant. That is wrong for a value that the next process does not
get again, such as the time: it is *varying*. An environment variable or a file is an *input*, which
the user sets. Like an option, it limits what the proof is about.
"""

import ast
import os
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from types import FrameType
from typing import Any

from model_check.proof.symbolic.execution import RUN, Place
from raft_ref.entry.definitions import is_library

_DRAWS = ("Random.random", "Random.getrandbits", "urandom", "getrandom")
"""The functions in C on which all random numbers of the library rest."""
_CLOCKS = frozenset(
    f"{name}{unit}"
    for name in ("time", "monotonic", "perf_counter", "process_time", "clock_gettime")
    for unit in ("", "_ns")
)
_DATES = ("localtime", "gmtime", "strftime", "ctime", "datetime.now", "datetime.utcnow")
_VARYING = {
    **dict.fromkeys((*_CLOCKS, *_DATES, "datetime.today", "date.today"), "a time that is read"),
    **dict.fromkeys(("getpid", "getppid", "get_native_id"), "an id of a process that is read"),
    **dict.fromkeys(("hash", "id"), "a hash or an address that is taken"),
}
"""By the name of a function in C, the words for its result."""
_ONLY_SHOW = frozenset(
    {"print", "seed", "basicConfig", "debug", "info", "warning", "error", "critical", "log"}
)
_HELPERS = re.compile(
    r"(os|_collections_abc|collections|pathlib|configparser|codecs)\b|model_check.*\.environment$"
)
"""The modules that read on behalf of their caller. The others read for their own sake."""


class ImportReads:
    """The reads of one import."""

    def __init__(self) -> None:
        self._varying: dict[Place, str] = {}
        self._modules: dict[str, str] = {}
        """The name of the module in each file that has a varying read."""
        self.inputs: dict[str, None] = {}
        """Words for each input."""

    def note(self, frame: FrameType, event: str, called: Any) -> None:
        """Take an event of `sys.setprofile`."""
        if event == "call" and frame.f_code.co_qualname == "_Environ.__getitem__":
            self._note_input(frame, "the environment variables")
        if event != "c_call":
            return
        name = called.__qualname__
        if name == "open":
            self._note_input(frame, "the file")
        elif name in _DRAWS and (place := RUN.place()) and "-packages" not in place[0]:
            self._varying[place] = "a random number that is drawn"
        elif name in _VARYING and (user := _caller(frame)) and user.f_code.co_name != "__hash__":
            self._varying[user.f_code.co_filename, user.f_lineno] = _VARYING[name]
            self._modules[user.f_code.co_filename] = user.f_globals.get("__name__", "")

    def _note_input(self, frame: FrameType, what: str) -> None:
        if user := _caller(frame):
            line = f"{os.path.basename(user.f_code.co_filename)}:{user.f_lineno}"
            self.inputs[f"{what} that {line} reads"] = None

    def harmful(self) -> dict[Place, str]:
        """The words for each varying read on which a step may depend."""
        return {
            place: f"{what} at import"
            for place, what in self._varying.items()
            if not (_is_only_shown(place) or _start_time(place))
        }

    def start_times(self) -> set[str]:
        """The qualified names of the varying globals on which no step depends."""
        names = ((self._modules.get(place[0]), _start_time(place)) for place in self._varying)
        return {f"{module}.{name}" for module, name in names if name}


def _caller(frame: FrameType | None) -> FrameType | None:
    """The frame of the user's code for which ``frame`` works, if it does."""
    while frame and _HELPERS.match(str(frame.f_globals.get("__name__"))):
        frame = frame.f_back
    file = frame.f_code.co_filename if frame else ""
    return frame if file in RUN.files - RUN.own_files and not is_library(file) else None


@cache
def _tree(file: str) -> ast.Module:
    return ast.parse(Path(file).read_bytes())


def _statement_at(place: Place) -> ast.stmt | None:
    statements = (each for each in ast.walk(_tree(place[0])) if isinstance(each, ast.stmt))
    around = [it for it in statements if it.lineno <= place[1] <= (it.end_lineno or 0)]
    return max(around, key=lambda each: (each.lineno, each.col_offset), default=None)


def _last_name(node: ast.AST) -> str:
    """The name of a variable or an attribute; empty for any other node."""
    return getattr(node, "id", "") or getattr(node, "attr", "")


def _is_only_shown(place: Place) -> bool:
    match _statement_at(place):
        case ast.Expr(ast.Call(function)):
            return _last_name(function) in _ONLY_SHOW
        case _:
            return False


def _start_time(place: Place) -> str | None:
    """The variable that is assigned at a place, if it is only read as in ``time.time() - START``.
    The proof lets that difference be any number."""
    match _statement_at(place):
        case ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)):
            files = [each for each in RUN.files - RUN.own_files if not is_library(each)]
            return None if any(any(_other_uses(_tree(it), name)) for it in files) else name
        case _:
            return None


def _other_uses(tree: ast.AST, name: str) -> Iterator[ast.AST]:
    for node in ast.iter_child_nodes(tree):
        match node:
            case ast.BinOp(ast.Call(clock), ast.Sub(), start) if _last_name(start) == name:
                yield from [] if _last_name(clock) in _CLOCKS else [node]
            case ast.Name(ctx=ast.Load()) | ast.Attribute(ctx=ast.Load()) if (
                _last_name(node) == name
            ):
                yield node
            case ast.alias(name=imported, asname=str()) if imported == name:
                yield node
            case _:
                yield from _other_uses(node, name)
