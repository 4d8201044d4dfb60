"""Random runs of a small cluster, for a broken rule where no model leads to one.

If ``raft-ref prove core`` cannot prove a goal, it tries to lead a real server to the solver's
model. This is its fallback. The *subject* is the code under proof. The probabilities and weights
below only steer the search.

Some goals are not about one step from a state that peers can lead a server to: those of the disk,
and of a stage. Some bugs show only after a history that `history` does not make, such as an earlier
leadership of the same server. And some mutants cannot be interpreted at all. Here all servers run
the subject, so every message that arrives was really sent. No proof depends on this module.
"""

import random
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import islice, product

from model_check.kernel.monitor import TOTALITY
from model_check.proof.core.effects import configs_with
from model_check.proof.core.monitored_servers import MonitoredServers, history_of, last_breach
from model_check.proof.core.replay import MonitoredServerRun, RuleBreach, RunDisk, StepGivenUp
from model_check.proof.core.scope import has_changes
from model_check.proof.core.subject import ProofSubject
from model_check.simulator.chooser import Chooser
from model_check.simulator.run import Run, RunMove, SentMessage
from model_check.simulator.shorten import shortened
from model_check.simulator.stabilize import Stabilized, any_message, stabilizing, take_moves
from raft_ref import Leader, Members, Message, NodeId, events
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.features import EXCLUSIVE, MEMBERSHIP, supported
from raft_ref.messages import LeaderRequest, TimeoutNow
from spec.monitor.profiles import ON_APPLY

RUNS = 250
STEPS = 160
LONGER = 3
"""Every third run is followed by runs of many and of few terms, which are three times as long."""
_LONGEST_EXCHANGE = 40


def breach_in_cluster(
    subject: ProofSubject,
    features: frozenset[str],
    *,
    is_asynchronous: bool,
    on_apply: bool = False,
    runs: int = RUNS,
) -> RuleBreach | None:
    """A short run of one server that breaks a rule, from runs with some of these features."""
    disk: RunDisk = "async" if is_asynchronous else "sync"
    needed = subject.needed_features.union((ON_APPLY, *MEMBERSHIP, "noop") if on_apply else ())
    # Changes that take effect on apply are tried only if they are needed.
    features -= {ON_APPLY} - needed
    kinds: list[type[_RandomChooser]] = [_Outages, _ManyTerms]
    if features & {"lease_reads", "transfer", *MEMBERSHIP}:
        kinds.append(_FewTerms)
    every = product(range(runs), kinds)
    for seed, kind in (it for it in every if it[1] is _Outages or it[0] % LONGER == 0):
        chance = random.Random(seed)  # noqa: S311
        chosen = {each for each in sorted(features) if chance.random() < 0.3}
        own = combinable(features & (chosen | needed), needed)
        usual = [3, 5, 5, 5] if kind is _ManyTerms else [3, 4]
        size = chance.choice(subject.stated.sizes or usual)
        try:
            servers = _new_servers(subject, own, size, chance, disk)
        except ValueError:  # the code under test refuses these features
            continue
        run = Run(servers, only=TOTALITY)
        chooser = kind(run, chance)
        limit = STEPS if kind is _Outages else STEPS * LONGER
        with suppress(StepGivenUp):
            if take_moves(run, chooser.moves(), limit=limit) is Stabilized.VIOLATED:
                return last_breach(shortened(run))
    return None


def combinable(features: frozenset[str], needed: frozenset[str]) -> frozenset[str]:
    """Of two features that exclude each other, the first is left out unless it is ``needed``."""
    both = ((one, other) for one, other in EXCLUSIVE if {one, other} <= features)
    return supported(features - {other if one in needed else one for one, other in both})


def _new_servers(
    subject: ProofSubject, features: frozenset[str], size: int, chance: random.Random, disk: RunDisk
) -> MonitoredServers:
    ids = frozenset(range(1, size + 1))
    first = None
    if has_changes(features):
        first = Members(
            frozenset(chance.sample(sorted(ids), chance.choice([2, 3, *[len(ids)] * 3])))
        )
    configs = configs_with(features, ids)
    return MonitoredServers([MonitoredServerRun.start(subject, it, first, disk) for it in configs])


@dataclass
class _RandomChooser(Chooser[Message]):
    run: Run[Message]
    chance: random.Random

    def _leads(self, server: NodeId) -> bool:
        return isinstance(self.run.states[server - 1].role, Leader)


class _Outages(_RandomChooser):
    def moves(self) -> Iterator[RunMove[Message]]:
        """Mostly, messages arrive and writes complete soon. But for a while, one server is cut off,
        often a leader that has just appended; and one disk stalls, often until a crash."""
        run = self.run
        chance = self.chance
        ids = run.nodes
        # Each of these is a server, or 0 for none.
        cut_off = 0
        stalled = 0
        while True:
            cut_off = chance.choice([0, 0, *ids]) if chance.random() < 0.06 else cut_off
            stalled = chance.choice([0, *ids]) if chance.random() < 0.06 else stalled
            writing = [each.node for each in run.work_left(ids)]
            ready = [it for it in run.pending if cut_off not in it.link]
            if (some := [it for it in writing if it != stalled]) and chance.random() < 0.6:
                yield RunMove(chance.choice(some), WriteCompleted())
            elif stalled in writing and chance.random() < 0.1:
                yield RunMove(
                    stalled, events.Restart() if chance.random() < 0.5 else WriteCompleted()
                )
            elif ready and chance.random() < 0.85:
                sending = chance.choice(ready[-3:])
                yield RunMove(sending.link[1], None, sending)
            else:
                reached = [it for it in ids if it != cut_off]
                leaders = [*filter(self._leads, reached)]
                server = chance.choice(leaders if leaders and chance.random() < 0.6 else reached)
                event = local_event(history_of(run, server), chance)
                yield RunMove(server, event)
                if isinstance(event, events.ClientRequest | events.ChangeRequest):
                    cut_off = server if chance.random() < 0.3 else cut_off


class _ManyTerms(_RandomChooser):
    def moves(self) -> Iterator[RunMove[Message]]:
        """One server after the other stands, and often one that has stood before. As leader, it
        mostly reaches only a minority. So entries are overwritten, and leaders return."""
        run = self.run
        chance = self.chance
        ids = run.nodes
        earlier = list[NodeId]()
        while True:
            own = chance.choice(earlier if earlier and chance.random() < 0.6 else ids)
            peers = [it for it in ids if it != own]
            voters = chance.sample(peers, chance.choice([1, len(ids) // 2, *[len(peers)] * 3]))
            if earlier[-1:] == [own]:  # a higher term ends its leadership
                yield RunMove(voters[0], events.ElectionTimeout())
                yield from self._exchange([own, voters[0]])
            yield from self._election(own, voters)
            for _ in range(chance.randint(1, 2) if self._leads(own) else 0):
                for _ in range(chance.randint(1, 3)):
                    usual = events.ClientRequest(chance.choice("ab"))
                    is_usual = chance.random() < 0.7
                    yield RunMove(
                        own, usual if is_usual else local_event(history_of(run, own), chance)
                    )
                some = chance.sample(peers, chance.choice([0, 1, 1, 1, 2]))
                some += [it for it in earlier[-1:] if chance.random() < 0.6]
                yield from self._exchange([own, *some])
            # Replies that come late are of interest. Requests would only fill the run.
            kept = {it for it in run.pending if _is_not_of_leader(it) and chance.random() < 0.5}
            run.links.discard(it for it in run.pending if it not in kept)
            earlier.append(own)

    def _election(self, own: NodeId, voters: Sequence[NodeId]) -> Iterator[RunMove[Message]]:
        for each in voters:
            if getattr(self.run.states[each - 1].role, "in_contact", False):
                yield RunMove(each, events.ContactLost())
        if self._leads(own):  # the answers may depose it
            yield RunMove(own, events.HeartbeatTimeout())
            yield from self._exchange([own, *voters[:2]])
        for _ in range(2):  # the first attempt may only tell it the term
            if not self._leads(own):
                yield RunMove(own, events.ElectionTimeout())
                yield from self._exchange([own, *voters], of_leaders=False)

    def _exchange(
        self, ids: Sequence[NodeId], *, of_leaders: bool = True
    ) -> Iterator[RunMove[Message]]:
        """The messages among some servers arrive, and their writes complete, until none is left."""
        only = any_message if of_leaders else _is_not_of_leader
        return islice(stabilizing(self.run, ids, only), _LONGEST_EXCHANGE)


class _FewTerms(_ManyTerms):
    def moves(self) -> Iterator[RunMove[Message]]:
        """A leader reaches all servers, and keeps its term as long as it can. So several changes,
        leases and abandoned transfers follow each other."""
        run = self.run
        chance = self.chance
        while True:
            own = chance.choice(run.nodes)
            yield from self._election(own, [it for it in run.nodes if it != own])
            while self._leads(own):
                event = local_event(history_of(run, own), chance)
                if not isinstance(event, events.Restart):
                    yield RunMove(own, event)
                transfers = [it for it in run.pending if isinstance(it.message, TimeoutNow)]
                run.links.discard(it for it in transfers if chance.random() < 0.6)
                yield from self._exchange(run.nodes)


def _is_not_of_leader(sending: SentMessage[Message]) -> bool:
    return not isinstance(sending.message, LeaderRequest)


def local_event(run: MonitoredServerRun, chance: random.Random) -> EnvironmentEvent:
    """A random event that is no message, and that suits the server's role and features."""
    config = run.config
    state = run.state
    choices: list[EnvironmentEvent] = [events.Restart(), events.ContactLost()]
    choices += [events.Compact(state.last_applied)] * (3 * config.snapshots)
    choices += [events.ReadRequest(len(run.events))] * (6 * config.follower_reads)
    if not isinstance(state.role, Leader):
        return chance.choice(choices + [events.ElectionTimeout()] * 8)
    choices += [events.ClientRequest(chance.choice("ab"))] * 4 + [events.HeartbeatTimeout()] * 3
    choices += [events.ReadRequest(len(run.events))] * (2 * config.read_index)
    if config.lease_reads:
        choices += [events.ReadRequest(len(run.events))] * 4
        choices += [events.LeaseExpired(state.role.reads.round)] * 3
    if config.transfer:
        handing_over = events.TransferRequest(chance.choice(config.peers)), events.TransferTimeout()
        choices += handing_over * 3
    choices += [events.ChangeRequest(_changed(run, chance))] * (6 * config.changes_members)
    return chance.choice(choices)


def _changed(run: MonitoredServerRun, chance: random.Random) -> Members:
    """Other members, with at least two voters: under the monitor, a sole voter with an asynchronous
    disk breaks a rule by a commit that it has not shown to anybody yet."""
    old = run.monitor.members
    ids = sorted(run.config.servers)
    if old.outgoing and chance.random() < 0.8:
        return replace(old, outgoing=frozenset())
    voters = frozenset(chance.sample(ids, chance.randint(2, len(ids))))
    if chance.random() < 0.5 and len(near := old.voters ^ {chance.choice(ids)}) > 1:
        voters = near
    is_joint = run.config.joint_consensus and chance.random() < 0.7
    learners = frozenset(each for each in ids if chance.random() < 0.3) - voters
    return Members(voters, old.voters if is_joint else frozenset(), learners)
