"""The warning that a program uses a form of an earlier release."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable
from functools import wraps
from types import FrameType
from typing import ParamSpec, TypeVar

P = ParamSpec("P")
R = TypeVar("R")

_INTERMEDIARIES = (
    "raft_ref.compat.",
    "spec.compat.",
    "model_check.compat.",
    "abc.",
    "copy.",
    "dataclasses.",
    "importlib.",
    "typing.",
)
"""The modules that stand between a program and its use of an old form."""


def calling_program() -> tuple[FrameType | None, int]:
    """The frame of the program that uses an old form, and its ``stacklevel`` for the caller."""
    frame: FrameType | None = sys._getframe(1)
    level = 1
    while frame and f"{frame.f_globals.get('__name__')}.".startswith(_INTERMEDIARIES):
        # `warnings` does not count the frames of the import system.
        level += "importlib._bootstrap" not in frame.f_code.co_filename
        frame = frame.f_back
    return frame, level


def warn(old: str, present: str | None) -> None:
    """Warn the calling program that ``old`` is deprecated, and name the ``present`` form."""
    _, level = calling_program()
    advice = f"use {present}" if present else "it is kept only for programs of earlier releases"
    warnings.warn(f"{old} is deprecated: {advice}", DeprecationWarning, stacklevel=level)


def deprecated(old: str, present: str | None) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """A decorator for a function that only an earlier release had: each call warns."""

    def decorate(function: Callable[P, R]) -> Callable[P, R]:
        @wraps(function)
        def warning(*args: P.args, **kwargs: P.kwargs) -> R:
            warn(old, present)
            return function(*args, **kwargs)

        vars(warning)["__deprecated__"] = f"{old} is deprecated"  # as in PEP 702
        return warning

    return decorate
