"""The healing phase: faults end, and the cluster must make progress.

Messages that are still under way are lost, unless links keep their order. From then on, messages
arrive and writes are completed before any timer fires (§5.6). Time passes in *periods*, each of
which stands for an election timeout:

1. Leaders send three heartbeats, abandon transfers, and check their quorum. Leases expire.
2. The servers that have heard from no leader lose contact, and one of them times out. They take
   turns, the most up-to-date log first.

This is a lucky order of timeouts, and an operator stops servers that were removed. So plain Raft is
not accused of the livelocks that `model_check.liveness` finds. The phase ends once the `goals` are
reached, or after a number of periods. It has no random choices, so a replay repeats it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Generic, NamedTuple

from model_check.oracle.guided.goals import NO_QUORUM, Goals
from model_check.oracle.guided.run import Run, RunMove, Sending
from model_check.oracle.guided.servers import M, Servers
from model_check.oracle.stall import PROGRESS, Stall
from raft_ref import (
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
    NodeId,
    QuorumCheck,
    TransferTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.features import events_of
from spec.describe import servers_text
from spec.extensions.reads.evidence import ALL_ROUNDS

PERIODS = 20
"""The least number of periods before a finding. Long logs and distant terms add to it."""
LAST_HEARTBEATS = 3
"""A leader whose removal is committed sends so many more, before it is stopped."""
IN_A_ROW = 4
SHOWN_PERIODS = 3
"""The periods that a finding without a cycle shows."""

_NEEDED = (
    *("current_term", "role", "log", "commit_index"),
    *("election_timeout", "heartbeat_timeout", "propose"),
)
TURNS_FAIL = "a leader is elected only if one server times out several times in a row"
_FULL_LINK = "a link was full, and lost a message"
_ENDLESS = "servers answer each other without end, on links that lose nothing"


@dataclass(frozen=True)
class Healing(Generic[M]):
    """The result of a healing phase."""

    run: Run[M]
    """With its moves. It violates `PROGRESS`, or `TOTALITY` if a server has failed, or nothing."""
    steps: int
    """The steps that were taken. Of a stall, `run` has only the first."""
    undecided: str | None = None
    """Why a correct Raft need not have reached the goals."""

    @property
    def stall(self) -> Stall | None:
        """The finding, if progress has stopped."""
        return self.run.stall


def lacking(servers: Servers[M]) -> tuple[str, ...]:
    """The fields and events without which no run of ``servers`` can be healed. A timer that cannot
    be fired would make a correct implementation look stuck."""
    checker = servers.checks.checker
    needed = [*_NEEDED, *events_of(checker.features - {"read_index", "transfer"})]
    return tuple(name for name in dict.fromkeys(needed) if name in checker.unobserved)


def heal(
    run: Run[M],
    down: frozenset[NodeId] = frozenset(),
    *,
    trusts_fingerprints: bool = False,
    before_each: Callable[[], None] = lambda: None,
) -> Healing[M]:
    """Heal a copy of ``run``, which must be able to take steps, and afterwards needs `Run.resume`.

    The servers that are ``down`` stay cut off. No property or rule is checked meanwhile. A cycle
    ends the phase early only for a core, or if it ``trusts_fingerprints``: these may omit a timer.
    ``before_each`` is called before each move, and may raise an exception.
    """
    if missing := lacking(run.servers):
        return Healing(run.copy(), 0, f"the adapter does not provide {', '.join(missing)}")
    return _Healer(run, down, before_each).result(trusts_fingerprints or run.servers.is_transparent)


def stalled(run: Run[M]) -> Run[M] | None:
    """``run`` with a healing phase in which progress stops; None if it does not. See `heal`."""
    healing = heal(run)
    return healing.run if healing.stall else None


class _End(Exception):
    def __init__(self, undecided: str | None = None) -> None:
        super().__init__(undecided)
        self.undecided = undecided


class _Mark(NamedTuple, Generic[M]):
    """The end of a period."""

    run: Run[M]
    lack: str
    key: Hashable
    """All that determines the next period."""


class _Healer(Generic[M]):
    """Takes the moves of one healing phase, and raises `_End` unless progress stops."""

    def __init__(
        self, run: Run[M], down: frozenset[NodeId], before_each: Callable[[], None]
    ) -> None:
        self._before_each = before_each
        self._run: Run[M] = run.copy()
        self._run.is_judged, self._run.violated = False, None
        self._begins, self._down, self._overflows = len(run.moves), down, len(run.overflows)
        self._linked = frozenset(run.nodes) - down
        self._goals: Goals[M] = Goals(self._run, down)
        logs = {node: run.states[node - 1].log for node in sorted(self._linked)}
        self._turns = sorted(logs, key=lambda it: (-logs[it].last_term, -logs[it].last_index))
        """The servers, the one whose timeout is longest ago first."""
        self._heard: set[NodeId] = set()
        """Those that have heard from the leader of their term in this period."""
        self._in_contact = set(logs)
        """Those whose contact may have begun since it last ended."""
        self._last_heartbeats = Counter[tuple[NodeId, int]]()
        self._lack, self._is_endless = "", False
        count, terms = len(run.states), [each.current_term for each in run.states]
        longest = max(len(each.log.entries) for each in run.states)
        # A leader may go back and then forward by one entry for each heartbeat, and a candidate
        # may have to reach the term of a silent voter by itself.
        self._left = PERIODS + longest + count * (2 + max(terms) - min(terms))
        self._most_steps = count * (60 + 10 * longest)
        """An exchange of messages is cut off after so many steps."""

    def result(self, ends_at_cycle: bool) -> Healing[M]:
        run, marks = self._run, list[_Mark[M]]()
        try:
            if self._down and not self._goals.has_quorums():
                raise _End(NO_QUORUM)
            if run.network != "fifo":
                run.pending, run.delayed = [], []
            self._settle()
            self._pursue()
            marks.append(self._mark())
            while self._left > 0:
                self._period()
                marks.append(self._mark())
                is_cycle = any(each.key == marks[-1].key for each in marks[:-1])
                if (is_cycle or len(marks) > 3) and (why := self._excuse()):
                    raise _End(why)
                if is_cycle and ends_at_cycle:
                    break
            if not run.servers.is_transparent and self._goals.leader() is None:
                self._insist()
        except _End as end:
            return Healing(run, len(run.moves) - self._begins, end.undecided)
        return Healing(self._stalled(marks), len(run.moves) - self._begins)

    def _insist(self) -> None:
        """Let each server time out several times in a row. In some libraries, candidates that take
        turns always spoil each other's election, which random timeouts would not."""
        for node in (each for each in self._turns for _ in range(IN_A_ROW)):
            if not self._goals.leaders():  # the last leader may have been deposed at once
                self._end_contact(self._goals.up)
            self._cause(node, ElectionTimeout())
            if self._goals.leader() is not None:
                raise _End(TURNS_FAIL)

    def _excuse(self) -> str | None:
        if any(map(self._linked.issuperset, self._run.overflows[self._overflows :])):
            return _FULL_LINK
        return self._goals.excuse()

    def _mark(self) -> _Mark[M]:
        own = (*self._turns,), frozenset(self._in_contact), self._last_heartbeats.total()
        return _Mark(self._run.copy(), self._lack, ((*self._run.states,), self._goals.asked, own))

    # --- time ------------------------------------------------------------------------------------

    def _period(self) -> None:
        self._left -= 1
        self._heard.clear()
        goals, leaders = self._goals, self._goals.leaders()
        # One timer may serve for transfers and for the quorum, so a heartbeat comes between them.
        for timers in ((), (TransferTimeout(),), (QuorumCheck(), LeaseExpired(ALL_ROUNDS))):
            for leader in goals.leaders():
                self._heartbeat(leader)
            self._pursue()
            for timer in timers:
                for leader in filter(goals.leaders().__contains__, leaders):
                    self._cause(leader, timer)
        self._time_out()
        self._pursue()

    def _heartbeat(self, leader: NodeId) -> None:
        if self._goals.is_removed(leader):
            key = leader, self._run.states[leader - 1].current_term
            if self._last_heartbeats[key] == LAST_HEARTBEATS:
                return
            self._last_heartbeats[key] += 1
        self._cause(leader, HeartbeatTimeout())

    def _time_out(self) -> None:
        goals = self._goals
        leader, leaders = goals.leader(), goals.leaders()
        silent = goals.up - self._heard - {leader}
        if leader is not None:  # the others were removed, or are yet to be added
            silent &= goals.members(leader).servers
        if QuorumCheck in self._run.servers.events:  # otherwise, this may be their check
            silent = silent.difference(leaders)
        self._end_contact(silent)
        if (late := next(filter(silent.__contains__, self._turns), None)) is not None:
            self._turns.append(self._turns.pop(self._turns.index(late)))
            self._cause(late, ElectionTimeout())

    def _end_contact(self, nodes: frozenset[NodeId]) -> None:
        for node in sorted(nodes & self._in_contact):
            self._in_contact.remove(node)
            self._cause(node, ContactLost())

    def _pursue(self) -> None:
        """End the phase if its goals are reached. Clients ask once for what the next goal needs."""
        asked = set()
        while (lack := self._goals.lack()) is not None:
            self._lack = lack.words
            if lack.server is None or lack.request is None or lack in asked:
                return
            asked.add(lack)
            self._cause(lack.server, lack.request)
        raise _End

    # --- messages and writes ---------------------------------------------------------------------

    def _cause(self, node: NodeId, event: EnvironmentEvent) -> None:
        for move in self._run.moves_for(node, event):
            self._take(move)
        self._settle()

    def _settle(self) -> None:
        """Let disks and threads finish, and deliver all messages. Some servers poll each other, so
        an exchange that goes round in a circle loses its message, and timers get their turn."""
        run, up, start = self._run, self._linked, len(self._run.moves)
        repeated = Counter[Hashable]()
        while (taken := len(run.moves) - start) < self._most_steps:
            if own := next(run.work_left(self._turns), None):
                self._take(own)
            elif not (sending := next((it for it in run.pending if up.issuperset(it.link)), None)):
                run.pending = run.pending if run.network == "fifo" else []
                return
            else:
                node = sending.link[1]
                if taken > 8 * len(run.states):  # few exchanges are as long, and hashes take time
                    repeated[key := (run.states[node - 1], sending.message)] += 1
                    if repeated[key] > 2:
                        self._lose([sending])
                        continue
                self._take(RunMove(node, None, sending))
        self._left -= 1
        self._lose([each for each in run.pending if up.issuperset(each.link)])

    def _lose(self, sendings: Iterable[Sending[M]]) -> None:
        run, self._is_endless = self._run, True
        for sending in sendings:
            if run.network != "fifo":
                run.pending.remove(sending)
            elif run.servers.setup.loss:
                run.take(RunMove(sending.link[1], None, sending, is_loss=True))
            else:
                raise _End(_ENDLESS)

    def _take(self, move: RunMove[M]) -> None:
        run = self._run
        self._before_each()
        step = run.take(move)
        if step is None:
            raise _End
        self._goals.notice(step)
        if move.sending is not None:
            sender = run.states[move.sending.link[0] - 1]
            self._in_contact.add(move.node)
            if isinstance(sender.role, Leader) and sender.current_term == step.after.current_term:
                self._heard.add(move.node)

    # --- the finding -----------------------------------------------------------------------------

    def _stalled(self, marks: Sequence[_Mark[M]]) -> Run[M]:
        """The run up to the end of the first lap of a cycle, with its `Stall`."""
        exact = next(_returns([each.key for each in marks]), None)
        lap = exact or _recurring([*map(_kinds_between, marks, marks[1:])])
        run, lack, _ = marks[min(SHOWN_PERIODS, len(marks) - 1) if lap is None else lap[1]]
        cycle = None if lap is None else len(marks[lap[0]].run.moves)
        links = f"all links work but those of {servers_text(self._down)}" if self._down else ""
        words = [
            f"{lack if lap else self._lack}, although from action {self._begins + 1} on, "
            f"{links or 'all links work'}, and timers fire fairly"
        ]
        if self._is_endless:
            words.append("servers answer each other without end, which was cut short")
        if cycle is not None and cycle < len(run.moves):
            how = "for ever, in the same states" if exact else "with other numbers"
            words.append(f"actions {cycle + 1} to {len(run.moves)} repeat {how}")
        if not (exact and run.servers.is_transparent):
            words.append(f"this is a bounded finding, after {len(marks) - 1} election timeouts")
        run.violated, run.stall = (
            PROGRESS,
            Stall(
                PROGRESS,
                "; ".join(words),
                begins=self._begins,
                down=self._down,
                timeouts=len(marks) - 1,
                cycle=cycle,
                is_exact=exact is not None,
                goal=lack if lap else self._lack,
            ),
        )
        return run


def _returns(keys: Sequence[Hashable]) -> Iterator[tuple[int, int]]:
    """The places of two equal keys, the earliest second one first."""
    return ((keys.index(key), place) for place, key in enumerate(keys) if key in keys[:place])


def _kinds_between(first: _Mark[M], second: _Mark[M]) -> object:
    moves = second.run.moves[len(first.run.moves) :]
    return tuple(
        (each.node, type(each.event), each.sending.link if each.sending else None) for each in moves
    )


def _recurring(periods: Sequence[object]) -> tuple[int, int] | None:
    """The first lap of what repeats to the end, three times or more: its beginning and end."""
    for end in range(1, len(periods)):
        for start in range(end):
            if start + 3 * (end - start) <= len(periods) and all(
                one == other for one, other in zip(periods[start:], periods[end:], strict=False)
            ):
                return start, end
    return None
