"""Options that belong together."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

_F = TypeVar("_F", bound=Callable[..., Any])


def with_options(command: _F, *options: Callable[[_F], _F]) -> _F:
    """Give ``command`` these options, which its help text lists in this order."""
    for option in reversed(options):
        command = option(command)
    return command
