"""Tells a mistake in a user's `Program` from a failed call, and finds the adapter's line for it."""

import os
import re
from collections.abc import Iterator

from raft_ref.program.values import AdapterMistake

_MISTAKES = AdapterMistake, NameError, ImportError, NotImplementedError
"""The exceptions that a fault of the cluster does not explain."""
_OWN_MISTAKES = AttributeError, TypeError
"""The same, unless a client library raises them, as many do for a connection that is gone."""


def _places(error: BaseException) -> Iterator[str]:
    """Yield the adapter's line for each frame of ``error``, from the outermost; "" elsewhere."""
    import traceback

    for frame, line in traceback.walk_tb(error.__traceback__):
        file = frame.f_code.co_filename
        is_own = file.startswith(os.getcwd()) and not re.search("/lib/|/raft_ref/program/", file)
        yield f" (line {line} of {os.path.relpath(file)})" if is_own else ""


def _is_from_a_library(error: BaseException) -> bool:
    """Return whether ``error`` was raised in other code that the adapter has called."""
    *outer, innermost = _places(error)
    return any(outer) and not innermost


def is_mistake(error: BaseException) -> bool:
    """Return whether no state of the cluster explains ``error``."""
    is_own = isinstance(error, _OWN_MISTAKES) and not _is_from_a_library(error)
    return is_own or isinstance(error, _MISTAKES)


def described(error: BaseException) -> str:
    """Return an error of the adapter in words, with its line."""
    place = ["", *filter(None, _places(error))][-1]
    kind = "" if isinstance(error, AdapterMistake) else f"{type(error).__name__}: "
    is_missing = isinstance(error, ModuleNotFoundError)
    remedy = ": install it with the Python that runs raft-ref" * is_missing
    return f"{kind}{error}{place}{remedy}"
