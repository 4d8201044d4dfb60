"""Scenarios that need several leaders in the right order, and that random runs seldom reach.

Each has two *rivals*, the *first* and the *second* server, which lead in turn. The *voters*
complete a majority for either of them. With five servers or more, a *witness* is left over. Numbers
of commands and some details are drawn. A series of commands may be as long as the aimed batch.

A scenario goes on even if one of its steps has no effect on these servers, so it fits any Raft.
"""

import re
from collections.abc import Callable, Collection, Sequence
from itertools import islice, takewhile
from random import Random

from model_check.simulator.aimed.disturbances import Disturbances
from model_check.simulator.aimed.exchanges import (
    burst,
    dropping,
    election,
    holding_back,
    last_entry,
    leads,
    newest_server,
    replication,
    stepping_down,
)
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.run import Run, delivery_of
from model_check.simulator.servers import RoutedMessage
from raft_ref import Compact, HeartbeatTimeout, NodeId, Restart

LEAST_SERVERS = 3
MOST_CAMPAIGNS = 3
"""The attempts to elect a server. One that is behind first learns the term, and then wins."""
FAVOURED = 4
"""The weight of a scenario that is about a suspected rule. Any other has 1."""
FURTHER_REFUSALS = 1, 2, 3
"""How often a refusal is repeated, beyond the size of a batch."""
LEAST_BACKLOG = 8
"""The lead in entries over all other servers from which the first server has a backlog."""


class Scenarios[MessageT: RoutedMessage]:
    """Chooses the further moves of ``run``, which has at least `LEAST_SERVERS`."""

    def __init__(
        self, run: Run[MessageT], disturbances: Disturbances[MessageT], chance: Random
    ) -> None:
        self._run: Run[MessageT] = run
        self._disturbances: Disturbances[MessageT] = disturbances
        self._chance = chance
        order = chance.sample(run.nodes, len(run.nodes))
        if run.moves:  # the newest server has reached the size of the prefix
            order.sort(key=lambda node: node != newest_server(run))
        self._first, self._second, *rest = order
        self._others = order[1:]
        self._voters = rest[: len(order) // 2]
        self._witnesses = rest[len(order) // 2 :]
        own, *others = (last_entry(run, node)[1] for node in order)
        self._has_backlog = leads(run, self._first) and own - max(others) >= LEAST_BACKLOG
        """Whether the first server begins with entries that take the place of its first batch."""

    def moves(self, rules: Collection[str], turn: int | None = None) -> ChosenMoves[MessageT]:
        """Yield the moves of a random scenario, mostly of one that may break these ``rules``. With
        the ``turn`` 0, 1, 2 and so on, the scenarios come in order."""
        topics: dict[Callable[[], ChosenMoves[MessageT]], str] = {
            self._conflict: "FOLLOWER|ACK|LOG|UP-TO-DATE|COMMIT-(CONF|CLAIM|STABLE)|APPLY|SNAPSHOT",
            self._lagging_follower: "UP-TO-DATE|APPEND|ACK|RESTART|MONOTONIC|APPLY|SNAPSHOT",
            self._returning_leader: "ACK|COMMIT-(CONFIRMED|CLAIMED|MONOTONIC)|CURRENT-TERM",
            self._repeated_refusal: "ACK|COMMIT-CONFIRMED|FOLLOWER-SPLICE",
            self._figure_8: "COMMIT-(QUORUM|CURRENT-TERM)|APPEND",
            self._returning_candidate: "ELECT|TERM-STEP-DOWN",
            self._rival_candidates: "VOTE-(ONCE|TRUTHFUL|REQUESTED|GRANT)|RESTART-VOTE",
        }
        if self._witnesses:
            topics[self._lost_minority] = "COMMIT-QUORUM"
        suspected = " ".join(rules)
        weights = [FAVOURED if re.search(topic, suspected) else 1 for topic in topics.values()]
        (scenario,) = self._chance.choices([*topics], weights)
        in_order = [self._conflict, *topics]  # a conflict has the most endings
        if self._has_backlog:
            in_order = [self._conflict, self._conflict, self._lagging_follower, self._figure_8]
            scenario = self._chance.choice(in_order)
        if turn is not None:
            scenario = in_order[turn % len(in_order)]
        if not leads(self._run, self._first):
            yield from self._elect(self._first, self._others)
        yield from scenario()

    # --- the scenarios -------------------------------------------------------------------------

    def _returning_candidate(self) -> ChosenMoves[MessageT]:
        """The second server campaigns twice, and the second time gets one vote too few."""
        run, first, second, chance = self._run, self._first, self._second, self._chance
        yield from self._replicate(first, self._others, is_complete=False)
        yield from holding_back(run)
        voters = [*self._voters, *self._witnesses, first]
        too_few = len(self._voters) - 1
        earlier_voters = voters[: too_few + chance.choice((0, 0, 1))]
        campaign = election(run, second, earlier_voters, chance)
        # If the campaign is broken off, its votes may arrive during the next one.
        length = chance.choice((None, None, 1 + len(earlier_voters)))
        yield from self._disturbances.among(islice(campaign, length))
        if chance.random() < 0.6:
            yield from self._elect(first, self._others)
            yield from self._replicate(first, [second], is_complete=False)
        yield from holding_back(run)
        yield from stepping_down(run, second, chance)
        yield from self._disturbances.among(election(run, second, voters[::-1][:too_few], chance))
        yield from self._disturbances.flood(second)

    def _rival_candidates(self) -> ChosenMoves[MessageT]:
        """Two servers campaign in one term. The loser's requests arrive after the election."""
        run, first, chance = self._run, self._first, self._chance
        yield from self._replicate(first, self._others, is_complete=False)
        winner, loser = chance.sample(self._others, 2)
        voters = [node for node in run.nodes if node not in (winner, loser)]
        yield from holding_back(run)
        yield from self._disturbances.among(election(run, loser, [], chance))
        yield from self._elect(winner, voters, attempts=1)
        if chance.random() < 0.5:
            yield from self._replicate(winner, [*voters, loser], is_complete=False)
        for node in chance.sample([winner, *voters], 2):
            if chance.random() < 0.3:
                yield from run.moves_for(node, Restart())
            yield from holding_back(run)
            yield from self._disturbances.flood(node)

    def _conflict(self) -> ChosenMoves[MessageT]:
        """The last entries of the first server conflict with the second's, which replace them."""
        first, second, chance = self._first, self._second, self._chance
        batches = self._batches("common", "old", "new", "old new", "old new", "common new")
        common, old, new = (series in batches for series in ("common", "old", "new"))
        if not self._has_backlog:
            if common or chance.random() < 0.3:
                yield from self._propose(first, is_batch=common)
            yield from self._replicate(first, self._others, is_complete=chance.random() < 0.4)
        yield from self._propose(first, is_batch=old)
        if chance.random() < 0.5:
            yield from self._propose(first)
        yield from self._elect(second)
        yield from self._propose(second, is_batch=new)
        yield from self._replicate(second, self._voters)
        yield from self._perhaps_compact(second)
        ending = chance.choice(("at once", "new term", "campaign", "campaign"))
        if ending == "campaign":  # with a log that may be longer, but is older
            yield from self._elect(first, self._others, attempts=2)
        if ending != "at once":  # a new leader's first message has a conflicting previous entry
            yield from self._elect(second)
        yield from self._replicate(second, [first])
        yield from self._disturbances.flood(first)

    def _lagging_follower(self) -> ChosenMoves[MessageT]:
        """The second server misses entries, and campaigns or catches up."""
        first, second, chance = self._first, self._second, self._chance
        batches = self._batches("common", "missed", "missed", "common missed")
        common, missed = (series in batches for series in ("common", "missed"))
        if not self._has_backlog:
            yield from self._propose(first, is_batch=common)
            yield from self._replicate(first, self._others)
        yield from self._propose(first, is_batch=missed)
        yield from self._perhaps_compact(first)
        yield from self._replicate(first, self._voters)
        yield from self._perhaps_compact(first)
        ending = chance.choice(("at once", "campaign", "campaign", "late messages"))
        if ending == "campaign":
            yield from self._elect(second, [first, *self._voters], attempts=1)
            yield from self._elect(first)
        elif ending == "late messages":
            yield from self._overtaken_heartbeat(first, second)
        yield from self._replicate(first, [second])
        yield from self._propose(first)
        yield from self._replicate(first, [second])
        yield from self._disturbances.flood(second)
        yield from self._disturbances.flood(first)

    def _returning_leader(self) -> ChosenMoves[MessageT]:
        """The first server leads again. Its old messages are refused in the new term, so it sends
        entries that the second server has already."""
        first, second, chance = self._first, self._second, self._chance
        yield from self._propose(first, is_batch=True)
        yield from self._propose(first)
        yield from self._replicate(first, self._others, is_complete=False)
        if chance.random() < 0.3:
            yield from self._run.moves_for(second, Restart())
        yield from self._elect(first, [second, *self._voters, *self._witnesses])
        yield from self._propose(first)
        yield from self._replicate(first, self._voters)
        yield from self._disturbances.flood(second)
        yield from self._disturbances.flood(first)

    def _repeated_refusal(self) -> ChosenMoves[MessageT]:
        """The second server's refusal arrives many times. A leader that steps back for each then
        sends a batch that ends before the follower's log does, with a later commit index."""
        run, first, second = self._run, self._first, self._second
        yield from self._propose(first, is_batch=True)
        yield from self._propose(first, count=3)
        yield from self._replicate(first, self._others, is_complete=False)
        yield from self._propose(first, count=1)
        yield from self._elect(first)
        yield from self._propose(first, count=1)
        yield from self._replicate(first, self._voters)
        yield from holding_back(run)
        yield from run.moves_for(first, HeartbeatTimeout())
        for link in ((first, second), (second, first)):
            yield from map(delivery_of, [sent for sent in run.pending if sent.link == link])
        # Only a network that may repeat messages keeps the delivered ones.
        for refusal in [sent for sent in run.delivered[-1:] if sent.link == (second, first)]:
            for _ in range(self._disturbances.batch + self._chance.choice(FURTHER_REFUSALS)):
                yield from dropping(run)
                yield delivery_of(refusal)
        yield from self._replicate(first, [second])

    def _figure_8(self) -> ChosenMoves[MessageT]:
        """Entries of an earlier term reach a majority, and are still overwritten. Their leader then
        returns, and must not count the acknowledgements that it got for them."""
        first, second, chance = self._first, self._second, self._chance
        if not self._has_backlog:
            yield from self._replicate(first, self._others, is_complete=False)
        yield from self._propose(first, is_batch=True)
        yield from self._propose(first, count=2)
        yield from self._elect(second)
        yield from self._propose(second, count=1)
        yield from self._elect(first)
        yield from self._replicate(first, self._voters, is_complete=chance.random() < 0.7)
        yield from self._overwrite_and_return()

    def _lost_minority(self) -> ChosenMoves[MessageT]:
        """The same with entries that have only reached the witness, which works despite no-ops."""
        first = self._first
        yield from self._replicate(first, self._others, is_complete=False)
        yield from self._propose(first, count=4)
        yield from self._replicate(first, self._witnesses, is_complete=self._chance.random() < 0.7)
        yield from self._overwrite_and_return()

    def _overwrite_and_return(self) -> ChosenMoves[MessageT]:
        first, second = self._first, self._second
        yield from self._elect(second)
        if last_entry(self._run, second)[0] <= last_entry(self._run, first)[0]:
            yield from self._propose(second, count=1)
        yield from self._replicate(second, [first], is_complete=False)
        yield from self._elect(first)
        yield from self._propose(first, count=1)
        # Together with the leader, these are one short of a majority.
        yield from self._replicate(first, [second, *self._voters][: len(self._voters) - 1])
        yield from self._disturbances.flood(first)
        yield from self._replicate(first, [second])

    # --- their steps ---------------------------------------------------------------------------

    def _batches(self, *choices: str) -> list[str]:
        """Draw the names of the series of commands that are batches, if there is an aimed size."""
        return self._chance.choice(choices).split() if self._disturbances.batch else []

    def _elect(
        self, candidate: NodeId, voters: Sequence[NodeId] = (), attempts: int = MOST_CAMPAIGNS
    ) -> ChosenMoves[MessageT]:
        """Try to elect ``candidate`` for a new term, by default with the usual voters."""
        run = self._run
        yield from holding_back(run)
        yield from stepping_down(run, candidate, self._chance)
        for _ in range(attempts):
            if not leads(run, candidate):
                campaign = election(run, candidate, voters or self._voters, self._chance)
                yield from self._disturbances.among(campaign)

    def _propose(
        self, leader: NodeId, *, count: int = 0, is_batch: bool = False
    ) -> ChosenMoves[MessageT]:
        """Give ``leader`` a batch, or ``count`` commands, or a few."""
        disturbances = self._disturbances
        if not leads(self._run, leader):
            return
        if is_batch and disturbances.batch:
            commands = disturbances.batch_of_commands()
        else:
            commands = disturbances.commands(count or self._chance.choice((1, 1, 2, 3)))
        yield from holding_back(self._run)
        yield from burst(self._run, leader, commands)
        yield from disturbances.at(leader)

    def _replicate(
        self, leader: NodeId, followers: Sequence[NodeId], *, is_complete: bool = True
    ) -> ChosenMoves[MessageT]:
        """Replicate the log of ``leader``. Unless that ``is_complete``, the last acknowledgement of
        each follower is not delivered."""
        for follower in followers:
            yield from self._disturbances.among(self._replication(leader, follower, is_complete))

    def _replication(
        self, leader: NodeId, follower: NodeId, is_complete: bool
    ) -> ChosenMoves[MessageT]:
        run = self._run

        def goes_on(_: object) -> bool:
            return is_complete or last_entry(run, follower) != last_entry(run, leader)

        return takewhile(goes_on, replication(run, leader, follower))

    def _overtaken_heartbeat(self, leader: NodeId, follower: NodeId) -> ChosenMoves[MessageT]:
        """Hold back a heartbeat, which may be a snapshot, and deliver the older messages."""
        run = self._run
        yield from holding_back(run)
        older = [sent for sent in run.delayed if sent.link == (leader, follower)]
        yield from run.moves_for(leader, HeartbeatTimeout())
        yield from holding_back(run)
        yield from map(delivery_of, older)

    def _perhaps_compact(self, node: NodeId) -> ChosenMoves[MessageT]:
        if Compact in self._run.servers.events and self._chance.random() < 0.5:
            yield from self._disturbances.compaction(node)
