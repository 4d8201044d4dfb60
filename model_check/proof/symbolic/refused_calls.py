"""Refuses a call that `calls` cannot follow, and tells the user what to write instead."""

import sys
from collections import deque
from dataclasses import dataclass
from typing import Any

from model_check.proof.symbolic.errors import real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.operations import wrapped


@dataclass(frozen=True, slots=True)
class RefusedCall:
    """Takes the place of a function that the symbolic run cannot follow."""

    function: Any
    what: str
    remedy: str

    def __call__(self, /, *arguments: Any, **keywords: Any) -> Any:
        """Refuse. If refusals are only noted, run the function, to reach the code behind it."""
        RUN.refuse_or_note(self.what, self.remedy)
        if not is_constant((*arguments, *keywords.values())):
            RUN.refuse(self.what, self.remedy)
        with RUN.plainly():
            return wrapped(real_call(self.function, *arguments, **keywords))


def refused(function: Any) -> RefusedCall:
    """The replacement of a function or a class that cannot be followed."""
    module = getattr(function, "__module__", None)
    name = getattr(function, "__qualname__", type(function).__qualname__)
    full_name = name if module in (None, "builtins") else f"{module}.{name}"
    if isinstance(function, type) and issubclass(function, list | set | int | str | deque):
        remedy = "Let the class keep such a value in an attribute, instead of inheriting from it."
    elif isinstance(function, type) and issubclass(function, BaseException):
        remedy = "Let the exception have no `__slots__`, `__del__` or `__getattribute__`."
    elif getattr(sys.modules.get(module or ""), "__file__", None) in RUN.files:
        remedy = (
            "Let the class inherit only from plain classes, and have no `__del__`, "
            "`__getattribute__` or `__class__`. Write each of its properties and special methods "
            "as a plain function, without `functools.cache`."
        )
    else:
        remedy = (
            "The proof follows only Python code outside the standard library, and the functions "
            "that the manual lists. Let the adapter replace this one by plain Python."
        )
    return RefusedCall(function, f"a call of `{full_name}`", remedy)
