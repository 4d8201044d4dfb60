"""Lists the functions that compiled code may call, without importing Numba."""

from collections.abc import Callable
from typing import NamedTuple


class Helper(NamedTuple):
    """A function that compiled code may call."""

    function: Callable[..., object]
    source: Callable[..., object]
    """The function that Numba compiles in its place. That is usually `function` itself."""
    is_inlined: bool = True


HELPERS: list[Helper] = []
"""Those that Numba has not been told about yet."""


def compiled_as[Function: Callable[..., object]](
    source: Callable[..., object],
) -> Callable[[Function], Function]:
    """Compile ``source`` in the place of a function that only suits the interpreter."""

    def note(function: Function) -> Function:
        HELPERS.append(Helper(function, source))
        return function

    return note
