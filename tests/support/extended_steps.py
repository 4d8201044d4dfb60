"""Steps at random of a server with configurations and a disk, and runs of the core at random."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from random import Random

from model_check.proof.extended_run import ObservedCluster
from raft_ref import (
    AppendEntriesReply,
    ClientRequest,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    IndexMap,
    Log,
    Message,
    NodeState,
    PersistentState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    Send,
)
from raft_ref.disk import AsyncDisk, ServerEvent, Write, WriteCompleted
from raft_ref.events import ChangeRequest, Compact, ReadRequest
from raft_ref.messages import InstallSnapshot
from raft_ref.types import Members
from spec.observation.extensions.disk import Released
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, ObservedStep, observe
from tests.support.random_steps import DrawnWithFeatures, Way

SERVERS = frozenset({1, 2, 3})
ALL = Members(SERVERS)


def extended_steps(seed: int, count: int) -> Iterator[ObservedStep]:
    """Steps of server 1 among three. Most break some rule, and many obey each."""
    drawn = _DrawnWithDisk(Random(seed), range(1, 4))  # noqa: S311 - not for secrets
    for _ in range(count):
        yield drawn.step()


class _DrawnWithDisk(DrawnWithFeatures):
    """Likewise, with configurations, often on apply; and often with an asynchronous disk."""

    def step(self) -> ObservedStep:
        before = self.state(self.log())
        after = self.later(before)
        if self.is_so(0.3):
            before, after = self.proposal(before)
        elif self.is_so(0.2):
            before = replace(before, role=BARE_ROLES["leader"], commit_index=0)
            after = replace(before, commit_index=self.chance.randint(0, before.log.last_index))
        elif self.is_so(0.2):
            alone = Entry(1, "a", Members(frozenset({self.chance.choice((1, 1, 2))})))
            log = before.log.append(*[Entry(1, "a", self.members())] * self.is_so(0.5), alone)
            before, after = (each.with_log(log) for each in (before, after))
        outputs = tuple(self.outputs(after))
        disk, later, released = None, None, ()
        if self.is_so(0.5):
            disk, later = self.disks(before.persistent, after.persistent)
            made = [each.message for each in outputs if isinstance(each, Send)]
            made += [message for write in disk.writes for message in write.messages]
            released = (Released(frozenset(each for each in made if self.is_so(0.7))),)
        effective = self.or_any(before.commit_index) if self.is_so(0.4) else None
        evidence = replace(self.evidence(), effective_index=effective)
        server = MonitorState(1, ALL, before, evidence, disk)
        return observe(server, self.event(before, after), after, (*outputs, *released), later)

    # --- configurations --------------------------------------------------------------------------

    def some(self) -> frozenset[int]:
        return frozenset(self.chance.sample(self.servers, self.chance.randint(1, 3)))

    def members(self, old: Members = ALL) -> Members:
        voters = old.voters if self.is_so(0.3) else self.some()
        outgoing = self.chance.choice((frozenset(), frozenset(), old.voters, self.some()))
        return Members(voters, outgoing, SERVERS - voters if self.is_so(0.3) else frozenset())

    def entry(self) -> Entry:
        entry = super().entry()
        return replace(entry, members=self.members()) if self.is_so(0.3) else entry

    def later(self, before: NodeState) -> NodeState:
        after = super().later(before)
        log = after.log
        members = self.chance.choice(
            (before.log.members_at(log.snapshot_index), log.snapshot_members)
        )
        members = self.members() if self.is_so(0.1) else members
        return after.with_log(replace(log, snapshot_members=members))

    def proposal(self, state: NodeState) -> tuple[NodeState, NodeState]:
        """The states of a leader before and after it appends entries, mostly configurations."""
        before = replace(state, role=BARE_ROLES["leader"])
        log = before.log
        for _ in range(self.chance.randint(1, 2)):
            members = self.members(log.members_at(log.last_index) or ALL)
            log = log.append(
                Entry(state.current_term or 1, "a", members if self.is_so(0.8) else None)
            )
        if self.is_so(0.15):
            log = log.compacted(self.chance.randint(log.snapshot_index, log.last_index))
        after = before.with_log(log)
        return before, replace(after, commit_index=self.or_any(after.commit_index))

    def evidence(self):
        evidence = super().evidence()
        acknowledged = {each: self.chance.randint(1, 5) for each in (2, 3) if self.is_so(0.7)}
        others = replace(evidence, match_index=IndexMap(tuple(acknowledged.items())))
        return others if self.is_so(0.5) else evidence

    def snapshot(self, way: Way, log: Log, index: int) -> InstallSnapshot:
        members = (log.members_at(index) or ALL) if self.is_so(0.6) else self.members()
        return replace(super().snapshot(way, log, index), members=members)

    # --- disks -----------------------------------------------------------------------------------

    def near(self, state: PersistentState) -> PersistentState:
        """A persistent state that differs little from this one."""
        log = state.log
        if self.is_so(0.6):
            log = log.truncate_from(self.chance.randint(log.snapshot_index, log.last_index) + 1)
            log = log.append(*self.entries(1))
        if self.is_so(0.3):
            log = self.whole(log)
            log = log.compacted(self.chance.randint(0, log.last_index))
        vote = state.voted_for if self.is_so(0.5) else self.chance.choice((None, *self.servers))
        return PersistentState(self.or_any(state.current_term), vote, log)

    def disks(self, before: PersistentState, after: PersistentState) -> tuple[AsyncDisk, AsyncDisk]:
        """The disks before and after a step."""
        made_in = self.near(after)
        durable = made_in if self.is_so(0.2) else self.near(self.chance.choice((before, made_in)))
        disk = AsyncDisk(durable, (Write(made_in, (self.promise(made_in),)),) * self.is_so(0.8))
        writes = disk.writes
        if writes and self.is_so(0.2):
            durable, writes = made_in, ()
        if self.is_so(0.6):
            writes += (Write(after if self.is_so(0.5) else self.near(after)),)
        return disk, AsyncDisk(durable, writes)

    def promise(self, state: PersistentState) -> Message:
        """A message that must wait for this state to be durable."""
        way = Way(source=1, destination=state.voted_for or 2, term=self.or_any(state.current_term))
        index = self.chance.randint(0, state.log.last_index + 1)
        return self.chance.choice(
            (
                RequestVote(**way, last_log_index=0, last_log_term=0),
                RequestVoteReply(**way, vote_granted=self.is_so(0.8)),
                *[AppendEntriesReply(**way, success=self.is_so(0.9), match_index=index)] * 3,
            )
        )


def repeats_a_write(step: ObservedStep) -> bool:
    """Whether a write changes term and vote as an outstanding one does. VOTE-STORED-WITH-TERM takes
    it for that one, after a compaction."""
    disk = step.before.disk
    states = (disk.durable, *(each.persistent for each in disk.writes)) if disk else ()
    judged = {*pairwise((each.current_term, each.voted_for) for each in states)}
    return any(
        tuple((it.current_term, it.voted_for) for it in pair) in judged for pair in step.stored
    )


# --- runs ----------------------------------------------------------------------------------------


def core_run(seed: int, length: int, *, asynchronous: bool, changes: str) -> list[ObservedStep]:
    """Steps of three servers of the core, in up to four terms, with logs of up to four entries.
    ``changes`` take effect on "append" or "apply"; there are none if it is empty."""
    chance = Random(seed)  # noqa: S311 - not for secrets
    cluster = ObservedCluster(ALL, SERVERS if asynchronous else (), on_apply=changes == "apply")
    cluster.lead(1, ElectionTimeout(), 2)
    while len(cluster.steps) < length:
        node = chance.randint(1, 3)
        server = cluster.servers[node]
        waiting = [each for each in cluster.in_transit if each.destination == node]
        if server.disk and server.disk.writes and chance.random() < 0.3 * len(server.disk.writes):
            cluster.happen(node, WriteCompleted())
        elif waiting and chance.random() < 0.7:
            message = chance.choice(waiting[-2:] if chance.random() < 0.8 else waiting)
            if chance.random() < 0.9:
                cluster.in_transit.remove(message)
            cluster.happen(node, Receive(message))
        elif event := _local_event(chance, server, changes=bool(changes)):
            cluster.happen(node, event)
    return cluster.steps


def _local_event(chance: Random, server: MonitorState, *, changes: bool) -> ServerEvent | None:
    state, old = server.state, server.members
    events: list[ServerEvent | None] = [Restart(), *[None] * 6]
    if state.last_applied > state.log.snapshot_index:
        events += [Compact(state.last_applied)] * 2
    if type(state.role) is not type(BARE_ROLES["leader"]):
        return chance.choice([*events, ElectionTimeout() if state.current_term < 4 else None])
    pending = {each.id for each in server.evidence.reads.pending}
    events += [HeartbeatTimeout()] * 4 + [ReadRequest(each) for each in {0, 1} - pending]
    if state.log.last_index < 4:
        # With an asynchronous disk, the core needs two voters.
        voters = frozenset(chance.sample(sorted(SERVERS), chance.randint(1 + bool(server.disk), 3)))
        joint = old.voters if chance.random() < 0.5 else frozenset()
        new = Members(old.voters) if old.outgoing else Members(voters, joint, SERVERS - voters)
        events += [ClientRequest("a")] * 4 + [ChangeRequest(new)] * 8 * changes
    return chance.choice(events)
