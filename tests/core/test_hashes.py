"""Values that hash only the end of a long tuple still tell their neighbours apart.

A search keeps millions of similar values in sets, so collisions would make it quadratic.
"""

import pytest

from raft_ref import AppendEntries, Entry, Log, PersistentState
from raft_ref.disk import AsyncDisk, Write
from raft_ref.types import AskedRead, ForwardedRead, Forwarding, Reads, WaitingRead


def append(term, *entries):
    return AppendEntries(
        source=1,
        destination=2,
        term=term,
        prev_log_index=0,
        prev_log_term=0,
        entries=entries,
        leader_commit=0,
    )


VALUES = {
    "log": lambda n: Log((Entry(n, "a"),)),
    "header": append,
    "entries": lambda n: append(9, Entry(n, "a")),
    "rounds": lambda n: Reads(round=n),
    "waiting": lambda n: Reads(waiting=(WaitingRead(n, 1),)),
    "asked": lambda n: Reads(asked=(AskedRead(2, n, 1),)),
    "forwarded": lambda n: Forwarding(1, (ForwardedRead(n, 1),)),
    "write": lambda n: Write(PersistentState(), (append(n),)),
    "disk": lambda n: AsyncDisk(PersistentState(), (Write(PersistentState(current_term=n)),)),
}


@pytest.mark.parametrize("make", VALUES.values(), ids=VALUES)
def test_only_equal_values_have_the_same_hash(make):
    assert hash(make(1)) == hash(make(1)) != hash(make(2))
