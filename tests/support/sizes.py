"""The sizes of the tests' random samples, and of their searches that the proof covers.

A release uses the smaller size, except in the slow part ``samples``. The documentation's figures
are those of the full size, which the environment variable ``RAFT_REF_FULL_SIZE=1`` chooses.
"""

from __future__ import annotations

import os
from typing import TypeVar

_SizeT = TypeVar("_SizeT")

IS_FULL_SIZE = os.environ.get("RAFT_REF_FULL_SIZE", "") not in ("", "0")


def sized(usual: _SizeT, *, full: _SizeT) -> _SizeT:
    """Return the size that this run of the tests uses."""
    return full if IS_FULL_SIZE else usual
