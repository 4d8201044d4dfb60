"""Notes the values that a user's modules read from outside while they are imported.

The proof takes the result for a constant. That is wrong for a value that the next process may not
get again, such as the time, a file or the order of a set: it is *varying*. An environment variable,
a fact about the machine or a file of an installed package is an *input*. Like an option, it limits
what the proof is about. A call in C that is not listed as pure or as an input counts as varying.
"""

import ast
import os
import re
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache, partial
from itertools import starmap, takewhile
from operator import call
from pathlib import Path
from traceback import walk_stack
from types import (
    BuiltinFunctionType,
    CodeType,
    FrameType,
    FunctionType,
    MethodType,
    ModuleType,
    WrapperDescriptorType,
)
from typing import Any

from model_check.proof.adapter.machine_facts import lines_with_facts
from model_check.proof.symbolic.environment import Source
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.hooks import loaded
from model_check.proof.symbolic.import_orders import LISTENERS, shows_order
from model_check.proof.symbolic.loggers import only_writes
from model_check.proof.symbolic.own_hashes import lines_that_name_hash, only_hashes
from model_check.proof.symbolic.paths import Place
from raft_ref.entry.definitions import is_library

_DRAWS = ("Random.random", "Random.getrandbits", "urandom", "getrandom")
"""The functions in C on which all random numbers of the library rest."""
_CLOCKS = frozenset(
    f"{name}{unit}"
    for name in ("time", "monotonic", "perf_counter", "process_time", "clock_gettime")
    for unit in ("", "_ns")
)
_DATES = ("localtime", "gmtime", "strftime", "ctime", "datetime.now", "datetime.utcnow")
_HASHES = ("hash", "id", *(f"{it}.__hash__" for it in ("object", "str", "bytes", "tuple")))
_HASH = "a hash or an address that is taken"
_VARYING = {
    **dict.fromkeys((*_CLOCKS, *_DATES, "datetime.today", "date.today"), "a time that is read"),
    **dict.fromkeys(("getpid", "getppid", "get_native_id"), "an id of a process that is read"),
    **dict.fromkeys(_HASHES, _HASH),
}
"""By the name of a function in C, the words for its result."""
_ONLY_SHOW = frozenset(
    {"print", "seed", "basicConfig", "debug", "info", "warning", "error", "critical", "log"}
)
_IN_A_TEXT = _CLOCKS | {"getpid", "now", "strftime", "isoformat", "str", "int", "round", "format"}
"""The calls that may stand within one that only shows its arguments."""
_PURE_MODULES = frozenset(
    str.split(
        "abc annotationlib array ast base64 binascii bisect blake2 builtins codecs "
        "collections contextlib contextvars copy copyreg csv dataclasses datetime decimal "
        "enum fractions functools hashlib heapq itertools json math md5 numbers opcode "
        "operator pickle queue re sha1 sha2 sha3 sre stat statistics string struct textwrap "
        "tomllib types typing unicodedata zlib"
    )
)
"""Without a leading underscore, the modules whose functions in C depend only on their arguments,
but for those in `_VARYING`, `_INPUTS` and `_IMPURE`."""
_PURE_FUNCTIONS = frozenset(
    str.split(
        "fspath _path_normpath _path_splitroot_ex intern exit exc_info exception _getframe "
        "_getframemodulename getrecursionlimit setrecursionlimit getfilesystemencoding "
        "allocate_lock lock RLock get_ident sleep Random text_encoding StringIO BytesIO "
        "proxy warn _filters_mutated _filters_mutated_lock_held _acquire_lock _release_lock "
        "register ReferenceType _clear_type_descriptors _local"
    )
)
"""Further such functions and classes in C, with all methods of the classes."""
_IMPURE = ("input", "breakpoint")
_OF_FILES = str.split(
    "open open_code FileIO stat lstat access listdir scandir readlink _path_exists _path_isdir "
    "_path_isfile"
)
"""The functions and classes in C that find a file by its name."""
_OF_OPEN_FILES = str.split(
    "TextIOWrapper BufferedReader BufferedWriter _IOBase fstat ScandirIterator DirEntry"
)
_WITH_OWN_FILES = frozenset({"realpath", "_joinrealpath", "makedirs", "mkdir", "translation"})
"""The library's functions that look at files only to give a full name, to make a folder, or to
translate the messages of `argparse`."""
_BY_THE_TIME_ZONE = str.split(
    "date.fromtimestamp date.strftime datetime.astimezone datetime.fromtimestamp datetime.timestamp"
)
_OF_THREADS = (
    *(threading.current_thread, threading.enumerate, threading.get_ident, threading.main_thread),
)
_INPUTS = {
    **dict.fromkeys((*_OF_FILES, *_OF_OPEN_FILES, "getcwd", "mkdir"), "the file"),
    **dict.fromkeys(
        str.split(
            "cpu_count sched_getaffinity uname gethostname getuid geteuid isatty terminal_size "
            "get_terminal_size"
        ),
        "the fact about the machine",
    ),
}
"""By the name of a function or a class in C, the words for what it reads."""
_WITH_OWN_HASHES = frozenset(
    str.split(
        "abc annotationlib collections copy dataclasses enum functools inspect re reprlib typing"
    )
)
"""The modules that take a hash or an address only to look something up."""
_WITHOUT_RESULT = re.compile(
    r"logging\.(\w+\.)?(basicConfig|getLogger|getChild|dictConfig|(add|remove)Handler|setLevel"
    r"|debug|info|warning|error|exception|critical|log)"
    r"|logging\.\w*(Handler|Formatter)\.__init__|(_py_)?warnings\.(warn|filterwarnings|simplefilter)"
    r"|threading\.(Condition|Event|Thread|Timer)\.(__init__|start)"
)
"""Matches the functions that may read the time or an id, and do not return it. A thread is refused
when the adapter serves."""
_OWN_PACKAGES = ("model_check", "raft_ref")
_FOR_TESTS = frozenset({"pytest", "_pytest", "hypothesis"})
_IMPORTING = "<frozen importlib._bootstrap"


class ImportReads:
    """The reads of one import."""

    def __init__(self) -> None:
        self._varying: dict[Place, str] = {}
        self._modules: dict[str, str] = {}
        """The name of the module in each file that has a varying read."""
        self._inputs: dict[str, None] = {}
        self._records: dict[Place, str] = {}
        """The calls of a logger whose record, with its time, the user's code may see."""
        self.is_on = True

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Within this, calls are noted as long as it `is_on`."""
        monitoring = sys.monitoring
        tool = max(each for each in range(5) if monitoring.get_tool(each) is None)
        monitoring.use_tool_id(tool, __name__)
        monitoring.register_callback(tool, monitoring.events.CALL, self._on_call)
        monitoring.set_events(tool, monitoring.events.CALL)
        LISTENERS.append(self._note_order)
        try:
            yield
        finally:
            self.is_on = False
            LISTENERS.pop()
            monitoring.free_tool_id(tool)
            monitoring.restart_events()

    def _on_call(self, code: CodeType, _: int, function: Any, first: Any) -> object:
        if not self.is_on:
            return None
        frame = sys._getframe(1)
        module = str(frame.f_globals.get("__name__"))
        is_provers = module.startswith("model_check") and not module.endswith(".environment")
        if is_provers or module == "ast" or code.co_filename.startswith(_IMPORTING):
            return sys.monitoring.DISABLE
        if code.co_qualname.startswith("_Environ."):
            self._note_input(_caller(frame), "the environment variables")
            return None
        if module == "logging" and code.co_qualname == "Filterer.filter":
            self._note_record(frame)
        if _tells_the_process(function) and _is_users(frame):
            self._note_varying(frame, "a hash or an id of a thread that is read")
        # These call their first argument from C, where there is no event.
        is_passed_on = any(function is each for each in (map, filter, iter, starmap, call))
        for each in (function, first) if is_passed_on and callable(first) else (function,):
            self._note(frame, each)
        return None

    def _note(self, frame: FrameType, function: Any) -> None:
        if (origin := _origin(function)) is None:
            return
        module, name = origin
        owner = name.partition(".")[0]
        is_pure = module.lstrip("_") in _PURE_MODULES or owner in _PURE_FUNCTIONS
        is_listed = name in _VARYING or name in _DRAWS or name in _IMPURE or owner in _INPUTS
        if name in _BY_THE_TIME_ZONE:
            self._note_input(_caller(frame), "the fact about the machine")
        if (is_pure and not is_listed) or (user := _caller(frame, name in _HASHES)) is None:
            return
        file = user.f_code.co_filename
        if owner in _OF_FILES and not (is_library(file) or _is_incidental(frame, user)):
            self._note_varying(user, "a file that is looked for or read")
        elif owner in _INPUTS:
            self._note_input(user, _INPUTS[owner])
        elif name in _HASHES and (is_library(file) or _is_for_a_lookup(frame)):
            return
        else:
            words = "a random number that is drawn" if name in _DRAWS else _VARYING.get(name)
            self._note_varying(user, words or f"a call of `{module}.{name}`")

    def _note_order(self, frame: FrameType, value: object, use: str) -> None:
        if not self.is_on or type(value) in (int, str):
            return
        self.is_on = False  # the calls that follow are the prover's own
        try:
            if _is_users(frame) and shows_order(frame, value, use):
                self._note_varying(frame, "the order of a set that is used")
        finally:
            self.is_on = True

    def _note_record(self, frame: FrameType) -> None:
        if not only_writes(frame.f_locals["self"]):
            for user in filter(_is_users, (each for each, _ in walk_stack(frame))):
                self._records[user.f_code.co_filename, user.f_lineno] = "a record that is kept"
                break

    def _note_varying(self, user: FrameType, what: str) -> None:
        self._varying[user.f_code.co_filename, user.f_lineno] = what
        self._modules[user.f_code.co_filename] = user.f_globals.get("__name__", "")

    def _note_input(self, user: FrameType | None, what: str) -> None:
        if user:
            self._inputs[_input_at(user.f_code.co_filename, user.f_lineno, what)] = None

    def inputs(self) -> tuple[str, ...]:
        """Words for each input."""
        return (*self._inputs, *dict.fromkeys(_facts_in_sources()))

    def harmful(self) -> dict[Place, str]:
        """The words for each varying read on which a step may depend."""
        reads = {
            place: what
            for place, what in self._varying.items()
            if not (_is_only_shown(place) or _start_time(place))
        }
        found = {place: f"{what} at import" for place, what in (reads | self._records).items()}
        for file in _own_files():
            places = ((file, line) for line in lines_that_name_hash(_tree(file)))
            found |= dict.fromkeys(places, "a use of `__hash__` by its name")
        return found

    def start_times(self) -> set[str]:
        """The qualified names of the varying globals on which no step depends."""
        names = ((self._modules.get(place[0]), _start_time(place)) for place in self._varying)
        return {f"{module}.{name}" for module, name in names if name}


def _input_at(file: str, line: int, what: str) -> str:
    return f"{what} that {os.path.basename(file)}:{line} reads"


def _is_incidental(frame: FrameType, user: FrameType) -> bool:
    """Whether one of the functions `_WITH_OWN_FILES` runs between two frames."""
    between = takewhile(lambda each: each is not user, (it for it, _ in walk_stack(frame)))
    return any(each.f_code.co_name in _WITH_OWN_FILES for each in between)


def _facts_in_sources() -> Iterator[str]:
    """Words for each place at which the user's code names a fact about the machine."""
    for file in _own_files():
        for line in lines_with_facts(_tree(file), _PURE_MODULES):
            yield _input_at(file, line, "the fact about the machine")


def _tells_the_process(function: Any) -> bool:
    """Whether a function gives a thread, or is a ``__hash__`` in Python under any name."""
    own = function.__func__ if type(function) is MethodType else function
    is_hash = type(own) is FunctionType and own.__code__.co_name == "__hash__"
    return is_hash or any(own is each for each in _OF_THREADS)


def _is_for_a_lookup(frame: FrameType) -> bool:
    """Whether a frame runs a ``__hash__`` that only returns a hash, such as a dataclass's."""
    code = frame.f_code
    is_generated = (code.co_filename, code.co_name) == ("<string>", "__hash__")
    return is_generated or (code.co_filename in RUN.files and only_hashes(code))


def _is_users(frame: FrameType) -> bool:
    """Whether a frame runs the user's own code, and not that of an installed package."""
    file = frame.f_code.co_filename
    return file in RUN.files and not _is_installed(file) and _caller(frame) is frame


_is_installed = cache(is_library)


def _origin(function: Any) -> tuple[str, str] | None:
    """The module and the qualified name of what a call runs in C; None if that is Python code."""
    kind = type(function)
    if kind is partial or kind is MethodType:
        return _origin(function.func if kind is partial else function.__func__)
    if kind is FunctionType or kind is Source:
        return None
    if issubclass(kind, type):
        in_c = next(each for each in function.__mro__ if _is_made_in_c(each))
        return in_c.__module__, in_c.__name__
    if kind.__module__ != "builtins":
        return _origin(kind)
    owner = getattr(function, "__objclass__", None) or getattr(function, "__self__", None)
    name = getattr(function, "__name__", "")
    if owner is None or type(owner) is ModuleType:
        return getattr(function, "__module__", None) or "builtins", name
    bases = (*(owner.__mro__ if isinstance(owner, type) else ()), *type(owner).__mro__)
    homes = (it for it in bases if name in vars(it) and type(vars(it)[name]) is not FunctionType)
    home = next(homes, bases[0])
    return home.__module__, f"{home.__name__}.{name}"


def _is_made_in_c(kind: type) -> bool:
    makers = (type(vars(kind).get(name)) for name in ("__new__", "__init__"))
    return not {BuiltinFunctionType, WrapperDescriptorType}.isdisjoint(makers)


def _caller(frame: FrameType | None, is_hash: bool = False) -> FrameType | None:
    """The frame of the user's code for which ``frame`` works, if that may get what it reads."""
    called = function = ""
    while frame and not frame.f_code.co_filename.startswith(_IMPORTING):
        if frame.f_code is loaded.__code__:  # the prover's own work, at the end of each module
            return None
        names = frame.f_globals
        package = str(names.get("__package__") or names.get("__name__")).partition(".")[0]
        file = frame.f_code.co_filename
        if file in RUN.files and file not in RUN.own_files and package not in _OWN_PACKAGES:
            is_lookup = is_hash and called in _WITH_OWN_HASHES
            is_hidden = is_lookup or _WITHOUT_RESULT.fullmatch(f"{called}.{function}")
            return None if is_hidden or _is_for_a_tool(frame) else frame
        # `os.environ` inherits methods such as ``get``.
        called = "os" if frame.f_code.co_filename == "<frozen _collections_abc>" else package
        function, frame = frame.f_code.co_qualname, frame.f_back
    return None


def _is_for_a_tool(frame: FrameType) -> bool:
    """Whether an installed package runs for pytest, for Hypothesis, or while raft-ref's checker is
    imported. No step can call these."""
    for outer, _ in walk_stack(frame) if is_library(frame.f_code.co_filename) else ():
        package = str(outer.f_globals.get("__name__")).partition(".")[0]
        if package in _FOR_TESTS or (package, outer.f_code.co_name) == ("model_check", "<module>"):
            return True
    return False


@cache
def _tree(file: str) -> ast.Module:
    return ast.parse(Path(file).read_bytes())


def _statement_at(place: Place) -> ast.stmt | None:
    """The innermost statement at a line, unless it shares a line with other code."""
    statements = [each for each in ast.walk(_tree(place[0])) if isinstance(each, ast.stmt)]
    around = [it for it in statements if it.lineno <= place[1] <= (it.end_lineno or 0)]
    last = max(around, key=lambda each: (each.lineno, each.col_offset), default=None)
    if last is None:
        return None
    line = Path(place[0]).read_bytes().splitlines()[last.lineno - 1]
    return None if line[: last.col_offset].strip() else last


def _last_name(node: ast.AST) -> str:
    """The name of a variable or an attribute; empty for any other node."""
    return getattr(node, "id", "") or getattr(node, "attr", "")


def _is_only_shown(place: Place) -> bool:
    match _statement_at(place):
        case ast.Expr(ast.Call(function) as shown) if _last_name(function) in _ONLY_SHOW:
            parts = [*ast.walk(shown)]
            names = {_last_name(each.func) for each in parts if isinstance(each, ast.Call)}
            is_plain = names <= _IN_A_TEXT | {_last_name(function)}
            return is_plain and ast.NamedExpr not in map(type, parts) and not _is_defined(names)
        case _:
            return False


def _own_files() -> list[str]:
    return sorted(each for each in RUN.files - RUN.own_files if not is_library(each))


def _own_trees() -> list[ast.Module]:
    return [*map(_tree, _own_files())]


def _is_defined(names: set[str]) -> bool:
    """Whether the user's code gives one of these names a meaning of its own."""
    for node in (node for tree in _own_trees() for node in ast.walk(tree)):
        match node:
            case ast.FunctionDef(name) | ast.ClassDef(name) | ast.alias(asname=name) if (
                name in names
            ):
                return True
            case ast.Name(ctx=ast.Store()) | ast.Attribute(ctx=ast.Store()) if (
                _last_name(node) in names
            ):
                return True
    return False


def _start_time(place: Place) -> str | None:
    """The variable that is assigned at a place, if it is only read as in ``time.time() - START``.
    The proof lets that difference be any number."""
    match _statement_at(place):
        case ast.Assign([ast.Name(name)], ast.Call(clock, [], [])) | ast.AnnAssign(
            ast.Name(name), _, ast.Call(clock, [], [])
        ) if _last_name(clock) in _CLOCKS:
            trees = [_tree(place[0]), *_own_trees()]
            return None if any(any(_other_uses(each, name)) for each in trees) else name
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
            case ast.alias(name=imported, asname=str()) | ast.Constant(imported) if (
                imported == name
            ):
                yield node
            case _:
                yield from _other_uses(node, name)
