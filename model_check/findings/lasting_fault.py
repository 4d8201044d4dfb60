"""A lasting fault: cut links, or a faulty disk or clock, which no healing phase repairs.

A test run usually ends with a *healing phase*, in which all faults stop and the cluster must make
progress. To test availability, one fault may stay, and the healthy majority should go on all the
same. `LastingFault` describes that fault in searches, saved runs and reports.
"""

from collections.abc import Sequence
from itertools import combinations, permutations
from typing import Literal, get_args

from msgspec import Struct

from raft_ref import NodeId
from spec.describe import servers_text

ServerFault = Literal["hung-disk", "failing-disk", "fast-clock", "slow-clock"]
FAULT_KINDS: tuple[str, ...] = ("two-way-cut", "one-way-cut", *get_args(ServerFault))
SURVIVES = "raft.survives."
"""The prefix of a promise of progress under a lasting fault, as in ``raft.survives.hung-disk``."""
CLOCK_FACTOR = 3
"""The factor by which a faulty clock runs fast or slow."""

_WORDS: dict[ServerFault, str] = {
    "hung-disk": "the disk of S{} hangs",
    "failing-disk": "every write of S{} fails",
    "fast-clock": f"the clock of S{{}} runs {CLOCK_FACTOR} times too fast",
    "slow-clock": f"the clock of S{{}} runs {CLOCK_FACTOR} times too slowly",
}


class LastingFault(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A fault that stays during a healing phase: either cut links, or a fault of one server."""

    cut: tuple[tuple[NodeId, NodeId], ...] = ()
    """The links that lose every message, each as its sender and its receiver."""
    server: tuple[ServerFault, NodeId] | None = None
    """The fault of a server, and that server."""
    is_required: bool = False
    """Whether a stall is a violation even if no feature or promise rules it out."""

    @property
    def kind(self) -> str:
        """One of the `FAULT_KINDS`."""
        if self.server:
            return self.server[0]
        return "two-way-cut" if all(link[::-1] in self.cut for link in self.cut) else "one-way-cut"

    def afflicts(self, node: NodeId, fault: ServerFault) -> bool:
        """Return whether ``node`` has this ``fault``."""
        return self.server == (fault, node)

    def healthy(self, nodes: Sequence[NodeId]) -> frozenset[NodeId]:
        """Return a largest set of servers without a fault that all reach each other."""
        sound = [node for node in nodes if node not in (self.server or ())]
        cut = {*self.cut}
        groups = (group for size in range(len(sound), 0, -1) for group in combinations(sound, size))
        return frozenset(next((it for it in groups if cut.isdisjoint(permutations(it, 2))), ()))

    def check(self, servers: int) -> None:
        """Check that a cluster of this many ``servers`` can have the fault.

        Raises:
            ValueError: with what to do.
        """
        if bool(self.cut) == bool(self.server):
            raise ValueError("give either cut links or the fault of one server")
        nodes = range(1, servers + 1)
        named = self.server[1:] if self.server else sum(self.cut, ())
        if unknown := sorted({*named}.difference(nodes)):
            raise ValueError(f"there is no server {unknown[0]}: use 1 to {servers}")
        if any(source == destination for source, destination in self.cut):
            raise ValueError("a server has no link to itself: cut a link between two servers")

    @property
    def words(self) -> str:
        """The fault as a schedule has it after ``heal despite``."""
        cuts = (f"cut {source} -> {destination}" for source, destination in self.cut)
        return " ".join([*cuts, *map(str, self.server or ()), *["required"] * self.is_required])

    def __str__(self) -> str:
        """Return the fault as a clause.

        >>> str(LastingFault(cut=((2, 1), (1, 2), (3, 1))))
        'S1 is cut off from S2, and S1 hears nothing from S3'
        """
        if self.server:
            return _WORDS[self.server[0]].format(self.server[1])
        peers: dict[str, list[NodeId]] = {}
        for node, source in sorted(link[::-1] for link in self.cut):
            if (node, source) not in self.cut:
                peers.setdefault(f"S{node} hears nothing", []).append(source)
            elif node < source:
                peers.setdefault(f"S{node} is cut off", []).append(source)
        return ", and ".join(f"{who} from {servers_text(nodes)}" for who, nodes in peers.items())


def isolating(healthy: frozenset[NodeId], nodes: Sequence[NodeId]) -> LastingFault:
    """Return the fault that cuts all links except those among the ``healthy`` servers."""
    links = permutations(nodes, 2)
    return LastingFault(cut=tuple(link for link in links if not healthy.issuperset(link)))
