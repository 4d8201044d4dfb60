"""Quorum arithmetic for one Raft configuration, simple or joint (§5.2, §6).

The checks of recorded messages use it to count votes, and to find the index that a leader may
commit.
"""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from model_check.wire.calls import NO_TERM
from model_check.wire.format import ServerLabel

ANY_INDEX: Final = 1 << 62
"""An index above all real ones. It is a leader's own match index: it holds its whole log."""
HALF, MAJORITY, ALL = range(3)
"""The shares of the voters that a quorum may need. Of four voters, they are 2, 3 and 4; of five, 3,
3 and 5. The formula in `quorum_index` relies on the values 0 and 1."""
type Matches = Mapping[ServerLabel, int]
"""By server, the highest index that it holds."""


class Voters(NamedTuple):
    """The voters of a configuration. A joint one also needs a quorum of its ``outgoing`` voters."""

    incoming: frozenset[ServerLabel]
    outgoing: frozenset[ServerLabel] = frozenset()

    @property
    def everyone(self) -> frozenset[ServerLabel]:
        """The servers that have a vote."""
        return self.incoming | self.outgoing if self.outgoing else self.incoming

    def quorum_index(self, matches: Matches, share: int) -> int:
        """Return the highest index that this ``share`` of the voters hold; `NO_TERM` if there is
        none.

        >>> Voters(frozenset("abc")).quorum_index({"a": 9, "b": 7, "c": 2}, MAJORITY)
        7
        """
        voters = self.incoming
        found = sorted([index for server, index in matches.items() if server in voters])
        needed = len(voters) if share == ALL else (len(voters) + 1 + share) // 2
        index = found[-needed] if len(found) >= needed > 0 else NO_TERM
        if self.outgoing:
            return min(index, Voters(self.outgoing).quorum_index(matches, share))
        return index

    def include(self, servers: Collection[ServerLabel], share: int = MAJORITY) -> bool:
        """Whether ``servers`` are this ``share`` of the voters.

        >>> joint = Voters(frozenset("abc"), frozenset("cde"))
        >>> joint.include("abd"), joint.include("acd")
        (False, True)
        """
        return self.quorum_index(dict.fromkeys(servers, 0), share) == 0
