"""The next step after an inconclusive verdict."""

from __future__ import annotations

import re
from collections.abc import Mapping

_OF_STOPS = {
    r"the budget of \S+ seconds": "run it again with a larger --budget",
    "an interrupt": "run it again, and let it finish",
}


def next_step(reason: str, otherwise: str, own: Mapping[str, str] | None = None) -> str:
    """The advice of the first pattern that occurs in ``reason``; a command's ``own`` come first."""
    known = {**(own or {}), **_OF_STOPS}
    return next((text for pattern, text in known.items() if re.search(pattern, reason)), otherwise)
