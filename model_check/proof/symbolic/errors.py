"""Tells the exceptions that Python would raise from those that arise by accident in the prover.

Python reports each exception that enters a frame of rewritten code, before any handler there can
run. So no ``except``, ``finally`` or ``__exit__`` sees an exception that was not judged. It counts
only if it has one of these origins, and any other ends the path with a refusal:

- a ``raise`` statement of rewritten code, be that the user's or a model's;
- `deliberate`, in a model or a stand-in that is not rewritten;
- an operation on real values: one in the user's code, or one that `real_call` has applied.

A rewritten model passes on an exception of the last two kinds only from `python_iterators.called`.
Otherwise a model could raise what another one raises when it is used wrongly.
"""

import os
import re
import sys
from collections.abc import Callable, Mapping
from functools import cache
from traceback import walk_tb
from types import BuiltinFunctionType, CodeType, FunctionType
from typing import Any

from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.paths import Interruption

_PACKAGE = __name__.rpartition(".")[0]
_PROVER_FOLDER = os.path.dirname(os.path.dirname(__file__)) + os.sep
_DELIBERATE = "is deliberate"
_ACCEPTED = "is accepted"
"""The keys of marks in an exception's ``__dict__``. They are no names of attributes."""
_NAMES_ITS_CAUSE = re.compile(r"""['"]|\(\) (missing|takes|got) |, not \w+$""")
"""A `TypeError` of Python's own that names a class, or a function whose arguments do not fit."""
_WRONG_ARGUMENTS = re.compile(r"(\w+)[\w.<>]*\(\) (missing|takes|got) ")
_OPERATOR_ON_NONE = re.compile(
    r"(unsupported operand type\(s\) for [^|%]+:|'.+' not supported between).*'NoneType'"
)
"""None has no operators, whatever the other operand stands for."""
_REMEDY = "Write this line with other operations, or let the adapter replace it by plain Python."


def deliberate[E: BaseException](error: E) -> E:
    """The exception, marked as one that a model raises because Python would."""
    vars(error)[_DELIBERATE] = True
    return error


def real_call[T](function: Callable[..., T], /, *arguments: Any, **keywords: Any) -> T:
    """Call the very function that Python would call here, so that its exceptions count."""
    return function(*arguments, **keywords)


def accepted[E: BaseException](error: E, raiser: CodeType | None = None) -> E:
    """An exception that counts. ``raiser`` is the rewritten code whose ``raise`` it comes from."""
    vars(error).setdefault(_ACCEPTED, raiser is not None and _is_users(raiser))
    return error


def has_real_attribute(error: BaseException, name: str) -> bool:
    """Whether an attribute of an exception is as in Python. A model fills in next to none, and a
    ``raise`` changes some in a way that no later path undoes."""
    if name in ("__cause__", "__context__", "__suppress_context__", "__traceback__"):
        return False
    if name in ("__class__", "add_note") or (name == "args" and type(error) is KeyError):
        return True
    return bool(vars(error).get(_ACCEPTED, True))


def require_genuine(error: BaseException, *, is_in_model: bool = False) -> None:
    """Refuse an exception that Python might not raise. A model that catches one must call this."""
    is_exempt = isinstance(error, Interruption | KeyboardInterrupt | GeneratorExit)
    if is_exempt or _ACCEPTED in vars(error):
        return
    if is_in_model or not _is_genuine(error):
        kind = type(error).__name__
        RUN.refuse(f"an operation on which the prover fails ({kind}: {_text(error)})", _REMEDY)
    accepted(error)


def _is_genuine(error: BaseException) -> bool:
    if _DELIBERATE in vars(error):
        return True
    if isinstance(error, RecursionError | MemoryError | SystemError):  # the prover needs more
        return False
    for frame, _ in reversed([*walk_tb(error.__traceback__)]):
        code = frame.f_code
        if code is real_call.__code__ and _has_only_atoms(frame.f_locals):
            return True
        if code is real_call.__code__ or _is_users(code):
            return not _is_about_a_stand_in(error)
        if code.co_filename.startswith(_PROVER_FOLDER):
            break
    return False


def _has_only_atoms(call: Mapping[str, Any]) -> bool:
    """Whether the variables of a `real_call` show that it has got nothing of the prover's."""
    is_real = type(call["function"]) in (BuiltinFunctionType, type)
    given = *call["arguments"], *call["keywords"].values()
    return is_real and all(type(each) in (int, float, str, bytes) for each in given)


def _is_users(code: CodeType) -> bool:
    """Whether some code does only what the user has written."""
    if code.co_filename.startswith(_PROVER_FOLDER):
        return code is RUN.models.called.__code__
    return code.co_filename in RUN.files


def _is_about_a_stand_in(error: BaseException) -> bool:
    """Whether Python may have raised an exception only because it has got no real value."""
    if isinstance(error, AttributeError) and type(error.obj).__module__.startswith(_PACKAGE):
        return True
    if not isinstance(error, TypeError | AttributeError):
        return False
    text = _text(error)
    is_vague = not _NAMES_ITS_CAUSE.search(text) or "__hash__ method" in text
    if isinstance(error, TypeError) and is_vague:
        return True
    if (call := _WRONG_ARGUMENTS.match(text)) and call[1] in _own_names(FunctionType):
        return True
    names_own_class = not _own_names(type).isdisjoint(re.findall(r"\w+", text))
    return names_own_class and not _OPERATOR_ON_NONE.match(text)


def _text(error: BaseException) -> str:
    """The message of an exception. Unlike `str`, this asks no stand-in for its text."""
    return next((each for each in error.args if type(each) is str), "")


@cache
def _own_names(kind: type) -> frozenset[str]:
    """The names of the classes, or of the functions, that may take the place of real ones."""
    modules = [it for name, it in sys.modules.items() if name.startswith(_PACKAGE)]
    values: list[Any] = [it for each in modules for it in vars(each).values()]
    found: list[Any] = [each for each in values if isinstance(each, kind)]
    return frozenset(each.__name__ for each in found if each.__module__.startswith(_PACKAGE))


def _on_exception(code: CodeType, _: int, error: BaseException) -> None:
    if not (RUN.is_on and code.co_filename in RUN.files):
        return
    if isinstance(error, Interruption):  # from now on, no ``finally`` or ``__exit__`` can undo it
        RUN.interrupt(error)
    if isinstance(error, NameError) and code.co_name == "<lambda>":  # see `comprehensions`
        RUN.refuse("an unset variable in a comprehension or a `lambda`", "Assign it first.")
    require_genuine(error, is_in_model=not _is_users(code))


def monitor_exceptions(tool: int) -> None:
    """From now on, judge each exception that enters rewritten code in the symbolic run."""
    monitoring = sys.monitoring
    monitoring.register_callback(tool, monitoring.events.RAISE, _on_exception)
    monitoring.set_events(tool, monitoring.get_events(tool) | monitoring.events.RAISE)
