"""The assumptions under which ``raft-ref liveness`` checks that a cluster gets a lasting leader.

No Raft makes progress under every timing and every network. So a verdict holds only for given
`Assumptions`, and is shown with them. The links change once: from then on, each works, is flaky or
is dead for good. Timeouts are fair, weakly or strongly. Most fields are also options of the
command.
"""

from dataclasses import dataclass
from typing import Literal, get_args

from model_check.kernel.option import check_least, option
from model_check.liveness.reconfigurations import FIXED, parse_configurations
from model_check.liveness.topology import Topology
from raft_ref import Members

Fairness = Literal["weak", "strong"]
DeliveryOrder = Literal["sent", "any"]

MOST_SERVERS = 7
"""The marks of more servers do not fit on an edge."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Assumptions:
    """The environment of a cluster whose links change once.

    Raises:
        ValueError: if a value is out of range, or names a server that does not exist.
    """

    servers: int = option(3, least=1, help=f"Number of servers, at most {MOST_SERVERS}.")
    dead: str = "none"
    """The links that are dead after the change, as `Topology.parse` reads them."""
    flaky: str = "none"
    """The links that may lose any message after the change."""
    dead_before: str = "none"
    members: str = FIXED
    """The initial configuration and those that an operator asks for, such as ``1+2,1+2+L3``."""
    fairness: Fairness = option(
        "weak",
        choices=get_args(Fairness),
        help="weak: an election timer that stays expired fires. strong: so does one that expires "
        "again and again.",
    )
    order: DeliveryOrder = option(
        "sent",
        choices=get_args(DeliveryOrder),
        help="The order in which messages arrive: as they were sent, or any, which is much slower.",
    )
    max_log: int = option(
        1,
        least=0,
        help="Clients may make logs differ: a leader with fewer entries gets requests. "
        "Configurations do not count.",
    )
    max_losses: int = option(
        0, least=0, help="Most messages that working links lose before the links change."
    )
    max_transfers: int = option(0, least=0, help="Most requests to transfer leadership in a run.")
    transfer_to: int | None = option(
        None,
        least=1,
        help="An operator keeps asking for a transfer to this server, which must end up as leader.",
    )
    terms_before: int = option(
        2,
        least=0,
        help="Without the term quotient (adapters, noop): most new terms before the links change.",
    )
    terms_after: int = option(
        4,
        least=1,
        help="Without the term quotient: further terms, after which a run is left undecided.",
    )

    def __post_init__(self) -> None:
        check_least(self)
        if self.servers > MOST_SERVERS:
            raise ValueError(f"servers must be at most {MOST_SERVERS}, not {self.servers}")
        if (self.transfer_to or 0) > self.servers:
            raise ValueError(f"transfer_to: there is no server {self.transfer_to}")
        for text in (self.dead, self.flaky, self.dead_before):
            Topology.parse(self.servers, text)
        parse_configurations(self.servers, self.members)
        if self.transfer_to and not all(
            each.is_voter(self.transfer_to) for each in self.configurations
        ):
            raise ValueError("transfer_to must be a voter in every configuration")

    @property
    def configurations(self) -> tuple[Members, ...]:
        """Those of ``members``; none if they are fixed."""
        return parse_configurations(self.servers, self.members)

    @property
    def has_connected_quorums(self) -> bool:
        """Whether each configuration has a quorum within which all links are reliable."""
        links = self.reliable
        voters = [each.voters for each in self.configurations] or [frozenset(links.ids)]
        return all(map(links.connects_majority_of, voters))

    @property
    def topology(self) -> Topology:
        """The links after the change."""
        return Topology.parse(self.servers, self.dead)

    @property
    def reliable(self) -> Topology:
        """The links after the change, if the flaky ones lose everything."""
        flaky = Topology.parse(self.servers, self.flaky).dead
        return Topology(self.servers, self.topology.dead | flaky)

    @property
    def topology_before(self) -> Topology:
        """The links before the change."""
        return Topology.parse(self.servers, self.dead_before)

    @property
    def has_transfers(self) -> bool:
        """Whether the servers must be able to transfer leadership."""
        return self.max_transfers > 0 or self.transfer_to is not None

    @property
    def is_target_cut_off(self) -> bool:
        """Whether a link of the server that is asked to take over is dead or flaky."""
        return any(self.transfer_to in link for link in self.reliable.dead)
