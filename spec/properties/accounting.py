"""Accounts for writes with unique values: each acknowledged write takes effect, and only once.

A linearizable register hides most lost or repeated writes, since the next write replaces them. A
log or a set of all values hides none. Raft alone gives "at least once", since a client may retry;
"exactly once" needs sessions (§8 of the paper).
"""

from collections import Counter
from collections.abc import Hashable, Iterable


def lost_values[ValueT: Hashable](
    effects: Iterable[ValueT], acknowledged: Iterable[ValueT]
) -> list[ValueT]:
    """Return the acknowledged values that are not among the values which have taken effect.

    >>> lost_values(["v1", "v3"], acknowledged=["v1", "v2"])
    ['v2']
    """
    present = {*effects}
    return [value for value in acknowledged if value not in present]


def repeated_values[ValueT: Hashable](
    effects: Iterable[ValueT],
) -> list[ValueT]:
    """Return the values that have taken effect more than once, in the order of their first effects.

    >>> repeated_values(["v1", "v2", "v1"])
    ['v1']
    """
    return [value for value, count in Counter(effects).items() if count > 1]
