"""The exit code of each verdict, which is the same for every command.

Code 70, for a defect of raft-ref itself, is given by `raft_ref.entry.cli`.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal, TypeAlias, get_args

_Right: TypeAlias = Literal[
    "holds", "live", "conforms", "linearizable", "proved", "passed", "played"
]
"""The command did all its work, and found nothing wrong."""
_Wrong: TypeAlias = Literal[
    "violated", "violates", "failed", "failed-step", "not-linearizable", "unexpected"
]
"""Something does not hold, or a result is not the one that was expected."""
_Unusable: TypeAlias = Literal["malformed"]
"""An option, a file or an input cannot be used, and nothing was checked."""
_AdapterFailed: TypeAlias = Literal["adapter-failed", "node-failed"]
"""An adapter or a node cannot be started, or breaks the protocol."""
_Unfinished: TypeAlias = Literal["inconclusive", "unknown", "undecided"]
"""A limit or an interrupt came first, the work could not have found a bug, or there is no proof."""

AnyVerdict: TypeAlias = _Right | _Wrong | _Unusable | _AdapterFailed | _Unfinished
"""A type, so that mypy rejects a command with a verdict that has no code."""

EXIT_CODES: Mapping[AnyVerdict, int] = {
    verdict: code
    for code, kind in {
        0: _Right,
        1: _Wrong,
        2: _Unusable,
        3: _AdapterFailed,
        4: _Unfinished,
    }.items()
    for verdict in get_args(kind)
}
EXIT_USAGE = EXIT_CODES["malformed"]
EXIT_INCONCLUSIVE = EXIT_CODES["inconclusive"]


def exit_code(*, is_wrong: bool, is_unfinished: bool = False) -> int:
    """Return the code of a command with many results. A wrong result outranks a missing one."""
    if is_wrong:
        return EXIT_CODES["violated"]
    return EXIT_CODES["inconclusive" if is_unfinished else "holds"]
