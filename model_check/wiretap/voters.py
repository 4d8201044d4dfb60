"""The voters of one configuration, and their quorums (§5.2, §6)."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple, TypeAlias

from model_check.wiretap.calls import NO_TERM
from model_check.wiretap.format import ServerLabel

ANY_INDEX: Final = 1 << 62
"""A leader holds its whole log, also the part that it has not shown."""
HALF, MAJORITY, ALL = range(3)
"""Shares of the voters. Of an odd number, `HALF` is a majority."""
Matches: TypeAlias = Mapping[ServerLabel, int]
"""By server, the highest index that it holds."""


class Voters(NamedTuple):
    """A joint configuration also has ``outgoing`` voters."""

    incoming: frozenset[ServerLabel]
    outgoing: frozenset[ServerLabel] = frozenset()

    @property
    def everyone(self) -> frozenset[ServerLabel]:
        """The servers that have a vote."""
        return self.incoming | self.outgoing if self.outgoing else self.incoming

    def held(self, matches: Matches, share: int) -> int:
        """The highest index that this ``share`` of the voters hold; `NO_TERM` if there is none."""
        voters = self.incoming
        found = sorted([index for server, index in matches.items() if server in voters])
        needed = len(voters) if share == ALL else (len(voters) + 1 + share) // 2
        index = found[-needed] if len(found) >= needed > 0 else NO_TERM
        return min(index, Voters(self.outgoing).held(matches, share)) if self.outgoing else index

    def include(self, servers: Collection[ServerLabel], share: int = MAJORITY) -> bool:
        """Whether ``servers`` are this ``share`` of the voters.

        >>> joint = Voters(frozenset("abc"), frozenset("cde"))
        >>> joint.include("abd"), joint.include("acd")
        (False, True)
        """
        return self.held(dict.fromkeys(servers, 0), share) == 0
