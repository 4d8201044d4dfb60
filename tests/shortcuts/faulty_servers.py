"""Servers with arbitrary logs, terms and commit indexes, whose disks differ from their memory."""

from dataclasses import dataclass, replace
from random import Random

from raft_ref import Apply, Entry, HeartbeatTimeout, Log, PersistentState, Restart
from raft_ref.disk import AsyncDisk
from spec.observation.extensions.disk import ReportedState
from spec.observation.long_log import LONG
from spec.observation.observed_step import BARE_ROLES
from spec.property_forms import Step

SERVERS = 1, 2, 3


@dataclass(frozen=True)
class Shape:
    """The kind of cluster."""

    has_disks: bool = False
    has_snapshots: bool = False
    shared: int = 0
    """The number of entries with which all logs begin. Long logs take other paths."""

    def __str__(self):
        parts = "disks" * self.has_disks, "snapshots" * self.has_snapshots, f"{self.shared}"
        return "-".join(filter(None, parts))


SHAPES = [
    Shape(),
    Shape(has_snapshots=True),
    Shape(has_disks=True),
    Shape(has_disks=True, has_snapshots=True),
    Shape(has_disks=True, shared=LONG + 2),
    Shape(has_disks=True, has_snapshots=True, shared=LONG + 2),
]


class FaultyServers:
    """Draws steps. Most change one thing, and many copy from another log, so that runs get far
    enough for a violation to depend on several steps."""

    def __init__(self, seed, shape):
        self.chance, self.shape = Random(seed), shape  # noqa: S311 - no secret
        self.one = lambda *options: self.chance.choice(options)
        self._beginning = (Entry(1, "old"),) * shape.shared
        self._logs = [Log(self._beginning)]

    @property
    def initial(self):
        stored = PersistentState(int(bool(self._beginning)), None, Log(self._beginning))
        disk = AsyncDisk(stored) if self.shape.has_disks else None
        return (ReportedState(stored, disk=disk),) * len(SERVERS)

    def step(self, states, node=None):
        """A step of one of the servers, which are in these states."""
        node = node or self.one(*SERVERS)
        before = states[node - 1]
        self._logs = [*self._logs[-9:], self.one(*states).log]
        if self.chance.random() < 0.25:
            return Step(node, before, Restart(), self._restarted(before), ())
        after = self._changed(before)
        if self.one(True, False, False):
            after = self._changed(after)
        applies = self.chance.random() < 0.1 and after.log.entry_at(after.commit_index)
        outputs = (Apply(after.commit_index, applies),) if applies else ()
        return Step(node, before, HeartbeatTimeout(), after, outputs)

    def _restarted(self, state):
        stored = state.disk.durable if state.disk else state.persistent
        log = self._log(stored) if self.chance.random() < 0.2 else stored.log
        # No state would ever show entries that a restart reads from the disk and compacts at once.
        if not state.disk or log.snapshot_index <= stored.log.snapshot_index:
            stored = replace(stored, log=log)
        commit = self.one(0, min(state.commit_index, stored.log.last_index))
        return ReportedState(
            stored,
            commit_index=max(commit, stored.log.snapshot_index),
            disk=state.disk and AsyncDisk(stored),
        )

    def _changed(self, state):
        stored, log = state.persistent, state.log
        match self.one(*"lllcctrdd" if state.disk else "lllcctr"):
            case "l":
                log = self._log(stored)
                commit = max(min(state.commit_index, log.last_index), log.snapshot_index)
                return replace(state.with_log(log), commit_index=commit)
            case "c":
                return replace(state, commit_index=self._index(log))
            case "t":
                term = max(stored.current_term + self.one(1, 1, 1, 2, -1), 0)
                stored = PersistentState(term, self.one(None, *SERVERS), log)
                return replace(state, persistent=stored, role=BARE_ROLES["follower"])
            case "r":
                return replace(state, role=BARE_ROLES[self.one("leader", "leader", "follower")])
            case _:
                written = self.one(stored, replace(stored, log=self._log(stored)))
                return replace(state, disk=AsyncDisk(written))

    def _index(self, log):
        return self.chance.randint(max(log.snapshot_index, log.last_index - 3), log.last_index)

    def _entry(self, stored):
        term = self.one(stored.current_term, stored.log.last_term, self.chance.randint(1, 3))
        return Entry(max(term, 1), self.one("a", "a", "b"))

    def _log(self, stored):
        log, index = stored.log, self._index(stored.log)
        match self.one(*"aaacctoss" if self.shape.has_snapshots else "aaaccto"):
            case "a":
                return log.append(self._entry(stored))
            case "c":
                return self.one(*self._logs)
            case "t":
                return log.truncate_from(index + 1)
            case "o":  # an entry is overwritten, and the tail stays
                log = self.one(log, *self._logs)
                index = self._index(log)
                tail = log.between(index + 1, log.last_index)
                return log.truncate_from(index + 1).append(self._entry(stored), *tail)
            case _:
                return log.compacted(index)


def compared_steps(seed, shape, checkers, count):
    """Yield ``count`` steps, each with the names that each of the ``checkers`` finds violated.

    A checker is made from the initial states. Its ``after(step, states)`` returns the next checker,
    which has ``violated``. A run goes on without the steps that violate something.
    """
    servers = FaultyServers(seed, shape)
    for number in range(count):
        if number % 80 == 0:
            states = servers.initial
            current = [each(states) for each in checkers]
        step = servers.step(states)
        after = (*states[: step.node - 1], step.after, *states[step.node :])
        following = [each.after(step, after) for each in current]
        violated = [each.violated for each in following]
        yield step, violated
        if not any(violated):
            states, current = after, following
