"""The networks in which liveness is checked: which directed links between the servers are dead.

For example, ``1-3`` cuts S1 from S3 in both directions, and ``2>1`` only stops the messages from S2
to S1. A Raft should keep a leader wherever a majority is fully connected. `chosen_topologies` lists
the networks to check, one of each set that differ only by the servers' numbers.
"""

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from itertools import combinations, permutations, product
from random import Random

from raft_ref import NodeId

type DirectedLink = tuple[NodeId, NodeId]
"""A sender and a receiver."""

SAMPLE = 20
"""The number of asymmetric topologies of five servers that ``raft-ref liveness`` checks."""

MOST_ENUMERATED = 5
"""The most servers whose topologies are enumerated."""


@dataclass(frozen=True, slots=True)
class Topology:
    """The connectivity of a cluster."""

    servers: int
    dead: frozenset[DirectedLink] = frozenset()

    @classmethod
    def parse(cls, servers: int, text: str) -> Topology:
        """Read ``none``, or a list of dead links: ``1-2`` in both directions, ``1>2`` from 1 to 2,
        ``3`` all links of server 3.

        Raises:
            ValueError: if ``text`` is no such list.
        """
        dead: set[DirectedLink] = set()
        links = set(permutations(range(1, servers + 1), 2))
        for word in () if text == "none" else map(str.strip, text.split(",")):
            found = re.fullmatch(r"(\d{1,9})(?:([->])(\d{1,9}))?", word)
            if found is None:
                raise ValueError(f"{word!r} is not a link such as 1-2 or 1>2, nor a server")
            if found[2] is None:
                named = {link for link in links if int(found[1]) in link}
            else:
                link = int(found[1]), int(found[3])
                named = links & ({link, link[::-1]} if found[2] == "-" else {link})
            if not named:
                raise ValueError(f"{word!r} names no link between the servers 1 to {servers}")
            dead |= named
        return cls(servers, frozenset(dead))

    def __str__(self) -> str:
        """The dead links, as `parse` reads them."""
        words = (
            f"{one}>{other}" if self.works(other, one) else f"{one}-{other}"
            for one, other in sorted(self.dead)
            if one < other or self.works(other, one)
        )
        return ",".join(words) or "none"

    @property
    def ids(self) -> range:
        """The servers."""
        return range(1, self.servers + 1)

    @property
    def majority(self) -> int:
        """The size of a quorum."""
        return self.servers // 2 + 1

    def works(self, sender: NodeId, receiver: NodeId) -> bool:
        """Whether messages from ``sender`` reach ``receiver``."""
        return (sender, receiver) not in self.dead

    def neighbours(self, server: NodeId) -> frozenset[NodeId]:
        """The servers with which ``server`` can exchange messages, including itself."""
        return frozenset(
            each for each in self.ids if self.works(server, each) and self.works(each, server)
        )

    @property
    def has_connected_quorum(self) -> bool:
        """Whether all links within some quorum work."""
        return self.connects_majority_of(self.ids)

    def connects_majority_of(self, voters: Collection[NodeId]) -> bool:
        """Whether all links within some majority of ``voters`` work."""
        quorums = combinations(voters, len(voters) // 2 + 1)
        return any(self.dead.isdisjoint(permutations(each, 2)) for each in quorums)

    def renamings(self) -> Iterator[frozenset[DirectedLink]]:
        """The dead links of each isomorphic topology."""
        for names in permutations(self.ids):
            yield frozenset((names[one - 1], names[other - 1]) for one, other in self.dead)


def directed_topologies(servers: int) -> list[Topology]:
    """All topologies up to isomorphism."""
    return _distinct(servers, ([link] for link in permutations(range(1, servers + 1), 2)))


def symmetric_topologies(servers: int) -> list[Topology]:
    """The topologies in which links fail in both directions, up to isomorphism."""
    pairs = combinations(range(1, servers + 1), 2)
    return _distinct(servers, ([link, link[::-1]] for link in pairs))


def topologies_with_quorum(servers: int) -> list[Topology]:
    """The topologies with a mutually connected quorum, up to isomorphism."""
    links = permutations(range(1, servers + 1), 2)
    majority = Topology(servers).majority
    # The first servers are the connected quorum, so only links with another server may die.
    return _distinct(servers, ([link] for link in links if max(link) > majority))


def chosen_topologies(servers: int, sample: int, seed: int) -> tuple[list[Topology], str]:
    """The topologies to check, and a description of them.

    Of five servers, these are the symmetric ones and a ``sample`` of the others. Of topologies that
    differ only by the servers' numbers, one is chosen. The default order of deliveries depends on
    those numbers, so only ``--order any`` strictly covers the others.

    Raises:
        ValueError: if there are too many servers.
    """
    if servers > MOST_ENUMERATED:
        raise ValueError(f"{servers} servers have too many topologies: choose one with --dead")
    found = topologies_with_quorum(servers)
    which = f"topologies of {servers} servers, up to isomorphism,"
    which += " that have a mutually connected quorum"
    if servers < MOST_ENUMERATED:
        return found, f"the {len(found)} of all {len(directed_topologies(servers))} {which}"
    symmetric = [each for each in symmetric_topologies(servers) if each.has_connected_quorum]
    others = [each for each in found if each not in symmetric]
    drawn = Random(seed).sample(others, min(sample, len(others)))  # noqa: S311 - no secret
    return [*symmetric, *sorted(drawn, key=others.index)], (
        f"all {len(symmetric)} symmetric {which}, and {len(drawn)} of the {len(others)} "
        f"asymmetric ones (seed {seed})"
    )


def _distinct(servers: int, groups: Iterable[list[DirectedLink]]) -> list[Topology]:
    """One topology of each isomorphism class in which some of ``groups`` are dead."""
    seen: set[frozenset[DirectedLink]] = set()
    found = []
    for chosen in product(*(((), group) for group in groups)):
        dead = frozenset(link for group in chosen for link in group)
        if dead not in seen:
            isomorphic = set(Topology(servers, dead).renamings())
            seen |= isomorphic
            found.append(Topology(servers, min(isomorphic, key=sorted)))
    return sorted(found, key=lambda each: (len(each.dead), sorted(each.dead)))
