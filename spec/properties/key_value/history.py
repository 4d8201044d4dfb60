"""Checks the reads, answers and state machines of a key-value store against its Raft log.

This serves implementations that show values, but not the log index of a read. A check passes each
step of a run to `StoreHistory.after`, and `properties` reports what it finds. A *position* is a
number of committed commands.

The log orders the writes, so no search for a linearization is needed. A read must return the value
at some position from the last one that a client had seen when the read began.
"""

from typing import NamedTuple

from raft_ref.events import ClientRequest, ReadRequest, Receive, Restart
from raft_ref.messages import InstallSnapshot
from raft_ref.types import Command, Entry, Index, Leader, NodeId, ReadId, Term
from spec.describe import indexed_entry
from spec.observation.answers import ClientAnswer
from spec.observation.changed import shallow_copy
from spec.observation.key_value import (
    AppliedCommands,
    Contents,
    FailedComparison,
    KeyWrite,
    ReadValue,
    may_hide_applied,
)
from spec.properties.accounting import repeated_values
from spec.properties.answers.shared_map import SharedMap
from spec.properties.figure_3 import RaftStep, newly_committed
from spec.properties.key_value.writes import (
    CommittedWrite,
    compared,
    position_at,
    positions_after,
    positions_of_commands,
    positions_of_values,
    possible_values,
    without_repetitions,
)

ANSWERS = "ClientAnswers"
READS = "LinearizableReads"
ORDER = "StateMachineOrder"


class _Replica(NamedTuple):
    """The state machine of one server."""

    committed: Index = 0
    """The last index that the server has ever known to be committed."""
    loadable: Index = 0
    """The end of the last snapshot that it has had or received since its start."""
    shown: int = 0
    """The least position that fits its last `Contents` since its start."""
    applied: frozenset[int] = frozenset({0})
    """The positions that fit its `AppliedCommands` since its start."""
    most_applied: int = 0


class _Request(NamedTuple):
    """A client's write."""

    key: str | None
    value: Command | None
    expected: Command | None
    seen: int
    """The last position that a client had seen when it began."""
    denied_by: NodeId | None = None
    """The server that has answered, before any commit, that its comparison has failed."""


_NEW_REPLICA = _Replica()


class StoreHistory:
    """The memory of all three properties, in a cluster of this many ``servers``. Only `after`
    changes one, and only its own new copy."""

    def __init__(self, servers: int) -> None:
        self.broken: dict[str, str] = {}
        """The first violation of each property."""
        self.harms: dict[str, str] = {}
        """What a client suffers by each of those; see `HistoryProperty.harm`."""
        self._servers = servers
        self._requests: SharedMap[Command, _Request] = SharedMap()
        self._writes: tuple[CommittedWrite, ...] = ()
        self._first: SharedMap[Command, int] = SharedMap()
        self._committed: Index = 0
        self._has_gap = False
        """Whether entries were committed that no step has shown, which violates
        `SnapshotsAreCommitted`, or one command stands for two writes. Nothing is judged then."""
        self._has_retry = False
        """Whether the checker itself has sent a command twice, so that it may take effect twice."""
        self._seen = 0
        """The last position that an answer to a write or a read has shown to a client."""
        self._reads: SharedMap[tuple[NodeId, ReadId], int] = SharedMap()
        """For each read, `_seen` when it began."""
        self._replicas: dict[NodeId, _Replica] = {}
        self._stored: SharedMap[tuple[NodeId, Term], Index] = SharedMap()
        """The last entry of a term that a server has held within that term."""
        self._anticipated: SharedMap[Index, Entry] = SharedMap()
        """The entries that a majority had stored, and no commit index covered, at an answer."""
        self._last_leader: Term = 0

    def after(self, step: RaftStep) -> StoreHistory:
        """The history with one more step."""
        new = shallow_copy(self)
        new._note_request(step)
        new._note_state(step)
        if not new._has_gap:
            new._judge(step)
        return new

    def _fail(self, name: str, explanation: str, harm: str = "") -> None:
        self.broken = {name: explanation, **self.broken}
        self.harms = {name: harm, **self.harms}

    def _fail_repeated(self, command: Command | None, evidence: str) -> None:
        if self._has_retry:
            return
        indexes = [str(it.log_index) for it in self._writes if it.command == command]
        where = f"{command!r} is committed at {' and '.join(indexes)}"
        remedy = "detect retries by an id, or declare at_least_once"
        harm = "a write takes effect twice"
        self._fail(ANSWERS, f"{harm}: {where}, and {evidence}; {remedy}", harm)

    def _update(self, node: NodeId, replica: _Replica) -> None:
        self._replicas = {**self._replicas, node: replica}

    # --- what has happened -----------------------------------------------------------------------

    def _note_request(self, step: RaftStep) -> None:
        if isinstance(step.event, ReadRequest):
            self._reads = self._reads.put((step.node, step.event.id), self._seen)
        elif isinstance(step.event, ClientRequest):
            outputs: tuple[object, ...] = step.outputs
            write = next((each for each in outputs if isinstance(each, KeyWrite)), None)
            value = None if write and write.deletes else step.event.command
            key, expected = (write.key, write.expected) if write else (None, None)
            request = _Request(key, value, expected, self._seen)
            if earlier := self._requests.get(step.event.command):
                self._has_retry = True
                self._has_gap = self._has_gap or earlier[:3] != request[:3]
            self._requests = self._requests.put(step.event.command, request)

    def _note_state(self, step: RaftStep) -> None:
        state = step.after
        log = step.after.log
        event = step.event
        if (start := step.before).commit_index > self._committed:  # a run may begin with commits
            self._committed = first = max(self._committed, start.log.snapshot_index)
            for index, entry in enumerate(start.log.between(first, start.commit_index), first + 1):
                self._commit(index, entry)
        for index, entry in newly_committed(step):
            self._commit(index, entry)
        self._has_gap |= min(state.commit_index, log.last_index) > self._committed
        if isinstance(state.role, Leader):
            self._last_leader = max(self._last_leader, state.current_term)
        if log is not step.before.log and log.last_term == state.current_term:
            self._stored = self._stored.put((step.node, state.current_term), log.last_index)
        replica = self._replicas.get(step.node, _NEW_REPLICA)
        if isinstance(event, Restart):
            if may_hide_applied(step.before):
                stored = position_at(self._writes, replica.committed)
                replica = replica._replace(most_applied=max(replica.most_applied, stored))
            # A durable state machine resumes where it was, and a volatile one earlier.
            resumed = frozenset(range(replica.most_applied + 1))
            replica = replica._replace(loadable=0, shown=0, applied=resumed)
        # A server may also build a snapshot from its log, ahead of its state machine.
        loadable = max(replica.loadable, log.snapshot_index)
        if isinstance(event, Receive) and isinstance(event.message, InstallSnapshot):
            loadable = max(loadable, event.message.last_included_index)
        known = max(replica.committed, loadable, state.commit_index)
        self._update(step.node, replica._replace(committed=known, loadable=loadable))

    def _commit(self, index: Index, entry: Entry) -> None:
        if index <= self._committed:
            if (answered := self._anticipated.get(index)) and answered != entry:
                lost = indexed_entry(index, answered)
                kept = indexed_entry(index, entry)
                self._fail(ANSWERS, f"an answer relied on {lost}, but {kept} is committed")
            return
        self._has_gap |= index > self._committed + 1
        self._committed = index
        command = entry.payload
        if command is not None and (request := self._requests.get(command)):
            is_again = self._first.get(command) is not None
            write = CommittedWrite(index, command, request.key, request.value, is_again, is_again)
            write = compared(self._writes, write, request.expected) if request.expected else write
            self._writes += (write,)
            if not is_again:
                self._first = self._first.put(command, len(self._writes))
            if request.denied_by and not write.is_optional:
                self._fail_denied(request.denied_by, write)

    def _commit_by_majority(self, step: RaftStep) -> None:
        """An entry is committed once its leader has replicated it on a majority (§5.3), even if
        that leader moves its commit index only later."""
        log = step.after.log
        term = step.after.current_term
        stored = sorted(self._stored.get((it, term)) or 0 for it in range(1, self._servers + 1))
        last, first = stored[(self._servers - 1) // 2], max(self._committed, log.snapshot_index)
        if last > first and log.term_at(last) == term:
            for index, entry in enumerate(log.between(first, last), start=first + 1):
                self._commit(index, entry)
                self._anticipated = self._anticipated.put(index, entry)
            self._update(step.node, self._replicas[step.node]._replace(committed=last))

    # --- what is observed ------------------------------------------------------------------------

    def _judge(self, step: RaftStep) -> None:
        outputs: tuple[object, ...] = step.outputs
        for each in outputs:
            if isinstance(each, ClientAnswer) and each.outcome == "committed" and each.command:
                self._judge_answer(step, each.command)
        for each in outputs:
            if isinstance(each, AppliedCommands):
                for command in each.commands:
                    self._judge_applied(step.node, command, exactly_once=each.exactly_once)
            elif isinstance(each, FailedComparison):
                self._judge_failure(step, each)
            elif isinstance(each, Contents):
                self._judge_contents(step, each)
            elif isinstance(each, ReadValue):
                is_alone = sum(isinstance(it, ReadValue) for it in outputs) == 1
                self._judge_read(step.node, each, "a read" if is_alone else f"read {each.id}")

    def _judge_answer(self, step: RaftStep, command: Command) -> None:
        if self._first.get(command) is None:
            self._commit_by_majority(step)
        if (position := self._first.get(command)) is None:
            explanation = f"S{step.node} acknowledged {command!r}, which is not committed"
            self._fail(ANSWERS, explanation, "an acknowledged write is not committed")
            return
        self._seen = max(self._seen, position)
        request = self._requests.get(command)
        own = (it for it in self._writes[position - 1 :] if it.command == command)
        if request and request.expected and not any(it.key for it in own):
            problem = f"but {request.key} was not {request.expected} at its entry"
            self._fail(
                ANSWERS, f"S{step.node} answered that {command!r} has set its key, {problem}"
            )

    def _judge_failure(self, step: RaftStep, failure: FailedComparison) -> None:
        """A comparison may fail at its entry, or without one, as a read does."""
        command = failure.command
        writes = self._writes
        state = step.after
        if self._has_retry or not (request := self._requests.get(command)):
            return
        if own := [it for it in writes if it.command == command]:
            # Without sessions, a retry fails because the first attempt has succeeded.
            if not own[0].is_optional and (failure.exactly_once or len(own) == 1):
                self._fail_denied(step.node, own[0])
            return
        if failure.exactly_once:
            self._requests = self._requests.put(command, request._replace(denied_by=step.node))
        values = possible_values(writes[: request.seen], request.key)
        values |= {it.value for it in writes[request.seen :] if it.key == request.key}
        pending = state.log.between(
            max(self._committed, state.log.snapshot_index), state.log.last_index
        )
        may_be_stale = failure.lease is not None and failure.lease < self._last_leader
        if values == {request.expected} and not (may_be_stale or any(it.payload for it in pending)):
            problem = f"but {request.key} was {request.expected} all the time"
            self._fail(ANSWERS, f"S{step.node} answered that {command!r} has failed, {problem}")

    def _fail_denied(self, node: NodeId, write: CommittedWrite) -> None:
        problem = f"but {write.key} has the expected value at its entry {write.log_index}"
        self._fail(ANSWERS, f"S{node} answered that {write.command!r} has failed, {problem}")

    def _judge_read(self, node: NodeId, read: ReadValue, name: str) -> None:
        least = self._reads.get((node, read.id)) or 0
        writes = [(at, it) for at, it in enumerate(self._writes, start=1) if it.key == read.key]
        due = max((at for at, it in writes if at <= least and not it.is_optional), default=0)
        fitting = [0] * (read.value is None) + [at for at, it in writes if it.value == read.value]
        answered = f"S{node} answered {name} with {read.key} = {read.value}"
        # With clocks that run alike, a lease ends before another leader is elected.
        must_be_current = read.lease is None or read.lease >= self._last_leader
        if not fitting:
            self._fail(READS, f"{answered}, which no committed entry writes")
        elif fitting[-1] >= due:
            position = next(at for at in fitting if at >= due)
            self._seen = max(self._seen, position)
            is_repeated = position and self._writes[position - 1].is_repetition
            if is_repeated and read.exactly_once and must_be_current:
                self._fail_repeated(read.value, answered)
        elif must_be_current:
            missed = self._writes[due - 1].command
            self._fail(READS, f"{answered}, but a client had seen {missed!r} before the read began")

    def _judge_applied(self, node: NodeId, command: Command, *, exactly_once: bool) -> None:
        replica = self._replicas[node]
        writes = self._writes
        position = min(replica.applied)
        most = position_at(writes, replica.committed)
        starts = replica.applied.union(range(position, position_at(writes, replica.loadable) + 1))
        following = frozenset(it for it in positions_after(writes, starts, command) if it <= most)
        if following:
            if exactly_once and all(writes[it - 1].is_repetition for it in following):
                self._fail_repeated(command, f"S{node} applies it again")
            most_applied = max(replica.most_applied, *following)
            self._update(node, replica._replace(applied=following, most_applied=most_applied))
            return
        first = self._first.get(command)
        if self._requests.get(command) is None:
            problem = "although no client has written that"
        elif first is None or first > most:
            problem = "before it knows it to be committed"
        elif first <= position:
            problem = "again"
        else:
            problem = f"without {writes[min(max(starts), first - 1)].command!r}, which precedes it"
        self._fail(ORDER, f"S{node} applies {command!r} {problem}")

    def _judge_contents(self, step: RaftStep, contents: Contents) -> None:
        replica = self._replicas[step.node]
        writes = self._writes
        if contents.values is None:
            positions = positions_of_commands(writes, contents.commands)
        else:
            positions = [*positions_of_values(writes, dict(contents.values))]
        base = step.after.log.snapshot_index
        least = max(replica.shown, position_at(writes, base) if contents.covers_snapshot else 0)
        most = position_at(writes, replica.committed)
        if fitting := [each for each in positions if least <= each <= most]:
            if contents.exactly_once and (command := self._repeated_in(contents, least, most)):
                self._fail_repeated(command, f"S{step.node} {contents}")
            # The first contents after a restart show where a durable state machine must resume.
            resumed = frozenset(it for it in replica.applied if it >= fitting[0])
            applied = resumed if resumed and not replica.shown else replica.applied
            self._update(step.node, replica._replace(shown=fitting[0], applied=applied))
            return
        if not positions:
            listed = ", ".join(map(self._described, writes[-8:]))
            problem = "which no prefix of the committed commands gives"
            problem += f" ({'..., ' * (len(writes) > 8)}{listed or 'none'})"
        elif positions[-1] > most:
            problem = f"but it knows only the entries up to {replica.committed} to be committed"
        elif positions[-1] < replica.shown:
            problem = f"although it had applied {writes[replica.shown - 1].command!r}"
        else:
            problem = f"without {writes[least - 1].command!r}, which its snapshot must cover"
        self._fail(ORDER, f"the state machine of S{step.node} is {contents.text}, {problem}")

    def _described(self, write: CommittedWrite) -> str:
        request = self._requests.get(write.command)
        has_failed = request and request.expected and write.key is None
        return write.command + " whose comparison fails" * bool(has_failed)

    def _repeated_in(self, contents: Contents, least: int, most: int) -> Command | None:
        """A command whose repetition alone explains ``contents``, between these positions."""
        repetitions = [it for it in reversed(self._writes[:most]) if it.is_repetition]
        if contents.values is None or not repetitions:
            twice = repeated_values(contents.commands) if repetitions else ()
            return next((it.command for it in repetitions if it.command in twice), None)
        values = dict(contents.values)
        positions = positions_of_values(without_repetitions(self._writes), values)
        if any(least <= each <= most for each in positions):
            return None
        return min(repetitions, key=lambda it: values.get(it.key or "") != it.value).command
