"""The progress goals that a cluster must reach in a healing phase, once faults have ended.

The goals that need no client come first, since a new command or read would hide that a lost message
is never sent again:

1. A leader is elected, and every running member, learners included, commits and applies its log.
   With ``auto_leave``, a joint configuration is left. No command is sent, unless the leader lacks
   ``noop`` and needs an entry of its term.
2. Pending reads are answered or refused.

Any request may repair what blocks another. So the further goals depend on the phase's *workload*,
which says what the idle cluster is asked first. An `UnmetGoal` names the request to send for it.

- ``none``: there are no further goals.
- ``command``: every member applies a new command.
- ``change``: the leader accepts `changes`, first for the server that had the most to catch up on.
- ``transfer``: the leader hands over to that server; see `transfers`.
- ``wait``: a leader stays in office for two election timeouts, and then answers a read.
- ``all``: new `reads` are answered; then come the command, the changes if the run has asked for
  one, and the transfer if a core has accepted one.
"""

from collections.abc import Collection, Hashable, Iterator
from typing import NamedTuple

from model_check.findings.stall import HealingWorkload
from model_check.simulator.healing.changes import ChangeGoals
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.disks import damaged_servers
from model_check.simulator.healing.reads import ReadGoals
from model_check.simulator.healing.transfers import TransferGoal
from model_check.simulator.healing.unmet import UnmetGoal
from model_check.simulator.run import NEW_COMMAND, Run
from model_check.simulator.servers import RoutedMessage
from raft_ref import (
    AppendEntries,
    Apply,
    ChangeRequest,
    ClientRequest,
    Command,
    HeartbeatTimeout,
    Index,
    Leader,
    NodeId,
    Send,
    Term,
    TransferRequest,
)
from spec.monitor.run import MonitoredStep
from spec.observation.key_value import Contents
from spec.observation.observed_step import ShutDown
from spec.properties.accounting import lost_values

NO_LEADER = UnmetGoal("no-leader", "no leader is elected")
IDLE_PERIODS = 2
"""The number of election timeouts that a leader must outlast. Its first quorum check may still
count the votes of its election."""


def workloads[MessageT: RoutedMessage](run: Run[MessageT]) -> list[HealingWorkload]:
    """Return the workloads, other than "none", whose requests can be made in ``run``."""
    applies: dict[HealingWorkload, bool] = {
        "all": True,
        "command": True,
        "change": ChangeRequest in run.requests.asked,
        "transfer": TransferRequest in run.servers.events,
        "wait": True,
    }
    return [workload for workload in applies if applies[workload]]


class Asked(NamedTuple):
    """A healing phase's requests to the leader of one term, and their results."""

    term: Term = -1
    last_index: Index | None = None
    """The end of that leader's log before the first command; None if it has got no command."""
    periods: int = 0
    """The number of election timeouts that the leader has outlasted, up to `IDLE_PERIODS`."""
    compares_logs: bool = True
    """False once the leader has sent heartbeats by which it cannot learn that a follower lags."""


class Goals[MessageT: RoutedMessage](RunningCluster):
    """The goals of ``run`` from now on, without the servers that are ``down``."""

    def __init__(
        self, run: Run[MessageT], down: frozenset[NodeId], workload: HealingWorkload = "all"
    ) -> None:
        super().__init__(run, down)
        self._checker = run.servers.checks.checker
        self._workload = workload
        self._asked = Asked()
        self._applied = dict.fromkeys(run.nodes, 0)
        self._commands: list[Command] = []
        self._contents: dict[NodeId, Collection[Command]] = {}
        """The commands of this phase, and those in each state machine that has changed in it."""
        self._order = sorted(run.nodes, key=None if workload == "all" else self.last_entry)
        """The servers in the order in which changes and transfers choose them."""
        self._reads = ReadGoals(run)
        self._changes = ChangeGoals(run, self._order)
        self._transfer = TransferGoal(run)

    @property
    def asked(self) -> Hashable:
        """The state of all requests so far, which determines the next requests."""
        return self._asked, self._reads.asked, self._changes.asked, self._transfer.asked

    def end_period(self, leader: NodeId | None) -> None:
        """Record that an election timeout has passed, at whose start ``leader`` led."""
        if self._workload == "wait" and leader and self.term(leader) == self._asked.term:
            self._asked = self._asked._replace(periods=min(self._asked.periods + 1, IDLE_PERIODS))

    def notice(self, step: MonitoredStep) -> None:
        """Record the requests, applied entries and shutdown in a step of the phase."""
        node = step.node
        asked = self._asked
        self._reads.notice(step)
        self._changes.notice(step)
        self._transfer.notice(step)
        if isinstance(step.after.role, ShutDown):
            self.up -= {node}
        elif isinstance(step.before.role, ShutDown):  # the application has restarted the server
            self.up |= {node}
        for output in step.outputs:
            if isinstance(output, Apply):
                self._applied[node] = max(self._applied[node], output.index)
        self._notice_contents(step)
        if isinstance(step.event, ClientRequest) and asked.last_index is None:
            self._asked = asked._replace(last_index=step.before.log.last_index)
        # A leader without no-ops may be unable to see that a follower lags; see `_when_idle`.
        elif (
            isinstance(step.event, HeartbeatTimeout)
            and step.after.current_term == asked.term
            and "noop" not in self._checker.features
            and not _compares_logs(step)
        ):
            self._asked = asked._replace(compares_logs=False)

    def _notice_contents(self, step: MonitoredStep) -> None:
        """A store that applies only as time passes owes nothing here: its followers get no time."""
        if isinstance(step.event, ClientRequest):
            self._commands.append(step.event.command)
        outputs: tuple[object, ...] = step.outputs
        for each in outputs:
            if isinstance(each, Contents) and each.covers_snapshot:
                self._contents[step.node] = {*each.commands, *dict(each.values or ()).values()}

    def unmet(self) -> UnmetGoal | None:
        """Return the first unmet goal; None if all goals are reached."""
        leader = self.leader()
        if leader is None:
            return NO_LEADER
        if self._asked.term != self.term(leader):
            self._asked = Asked(self.term(leader))
            self._reads = ReadGoals(self.run)
        return next(self._unmet_goals(leader), None) or self._open_call()

    def _open_call(self) -> UnmetGoal | None:
        """Return a goal for a call that is still open, although the library promises that it ends.

        This goal is checked last, and calls that the baseline accepts are chosen last, so that they
        hide no other stall.
        """
        open_calls = self.run.servers.open_calls
        baseline = self.run.checker.baseline_monitor.baseline
        calls = [(node, call) for node in sorted(self.up) for call in open_calls(self.state(node))]
        if not calls:
            return None
        # The key of a baseline entry for an open call ends with the name of the promise.
        known = {entry.key.rpartition("/")[2] for entry in baseline}
        node, (promise, call) = min(calls, key=lambda found: found[1].promise.name in known)
        return UnmetGoal("call-open", f"{call} does not end at S{node}", promise=promise)

    def _unmet_goals(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """Yield the unmet goals in order. The caller takes only the first, so each goal may assume
        that the earlier goals are met."""
        run = self.run
        workload = self._workload
        members = self.members(leader)
        command = UnmetGoal(
            "command-refused", f"the leader S{leader} accepts no command", leader, NEW_COMMAND
        )
        # A transfer that has begun is finished before any other goal.
        if self._transfer.asked.target is not None and not self._transfer.asked.is_done:
            yield from self._transfers(leader)
        yield from self._when_idle(leader, command)
        yield from self._reads.pending(leader, members, self.up)
        if self._transfer.asked.is_done:  # The transfer is the last request of any workload.
            return
        if workload == "wait":
            if self._asked.periods < IDLE_PERIODS:
                yield UnmetGoal("leader-deposed", "no leader of the idle cluster stays in office")
            yield from self._reads.new(leader, members, frozenset({leader}))
        if workload == "all":
            yield from self._reads.new(leader, members, self.up)
        if workload in ("all", "command"):
            yield from self._with_command(leader, command)
        if workload in ("all", "change"):
            yield from self._changes.unmet_goals(leader, self.up)
        has_transferred = run.servers.is_white_box and TransferRequest in run.requests.accepted
        if workload == "transfer" or (workload == "all" and has_transferred):
            yield from self._transfers(leader)

    def _when_idle(self, leader: NodeId, command: UnmetGoal) -> Iterator[UnmetGoal]:
        """Yield the unmet goals that need no client: all members commit and apply the log."""
        state = self.state(leader)
        is_core = self.run.servers.is_white_box
        log = state.log
        name = f"the leader S{leader}"
        assert isinstance(state.role, Leader)
        if state.role.transferee is not None:
            yield UnmetGoal(
                "transfer-pending", f"{name} does not end its transfer to S{state.role.transferee}"
            )
        # Without an entry of its term, a leader commits nothing (§5.4.2).
        has_entry = log.last_index and log.last_term == state.current_term
        if not has_entry and "noop" not in self._checker.features:
            # Followers must catch up before that command, unless a library's heartbeats cannot
            # reveal a lag, as with prevLogIndex=0 and no entries.
            if is_core or self._asked.compares_logs:
                yield from self._lagging(leader)
            yield command
        if state.commit_index < log.last_index:
            yield UnmetGoal(
                "not-committed", f"{name} does not commit entry {state.commit_index + 1}"
            )
        yield from self._lagging(leader)
        if is_core or not self._may_have_dropped_leave(leader):
            yield from self._joint(leader)

    def _may_have_dropped_leave(self, leader: NodeId) -> bool:
        """Whether a library's leader was handing over when it applied its last entry. etcd then
        drops its own proposal to leave a joint configuration, and tries again at the next entry."""
        requests = self.run.requests
        if "transferee" in self._checker.unobserved:
            return TransferRequest in requests.accepted
        return (self.term(leader), self.state(leader).log.last_index) in requests.transferring

    def _lagging(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """Yield a goal for each running member that lags in committing or applying."""
        committed = self.state(leader).commit_index
        for node in sorted(self.members(leader).servers & self.up):
            if (commit_index := self.state(node).commit_index) < committed:
                behind = f"it commits {commit_index} of {committed} entries"
                yield UnmetGoal(
                    "not-caught-up",
                    f"S{node} does not catch up with the leader S{leader}: {behind}",
                    member=node,
                )
            if index := self._unapplied(node):
                yield UnmetGoal("not-applied", f"S{node} does not apply entry {index}")

    def _unapplied(self, node: NodeId) -> Index | None:
        """The first committed command that a server is known not to have applied."""
        state = self.state(node)
        applied = self._applied[node]
        # If the adapter does not report `last_applied`, only this phase's outputs tell.
        if "last_applied" not in self._checker.unobserved:
            applied = state.last_applied
        elif not applied:
            return None
        first = max(applied, state.log.snapshot_index)
        waiting = enumerate(state.log.between(first, state.commit_index), start=first + 1)
        return next((index for index, entry in waiting if entry.payload is not None), None)

    def _joint(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """Yield a goal if the leader should leave its joint configuration by itself."""
        if self.members(leader).outgoing and "auto_leave" in self._checker.features:
            yield UnmetGoal(
                "joint-not-left", f"the leader S{leader} does not leave its joint configuration"
            )

    def _with_command(self, leader: NodeId, command: UnmetGoal) -> Iterator[UnmetGoal]:
        """Yield the unmet goals of a new command: it is appended, and all members apply it."""
        base = self._asked.last_index
        members = self.members(leader).servers & self.up
        if base is None or self.state(leader).log.last_index <= base:
            yield command
            return
        for node in () if "applied" in self._checker.unobserved else sorted(members):
            if max(self._applied[node], self.state(node).log.snapshot_index) <= base:
                yield UnmetGoal("not-applied", f"S{node} does not apply entry {base + 1}")
        # A command that any member's state machine shows must not be lost at another.
        shown = [self._contents.get(node, ()) for node in sorted(members)]
        applied = [it for it in self._commands if any(it in each for each in shown)]
        for node, contents in zip(sorted(members), shown, strict=True):
            for lost in lost_values(contents, applied):
                yield UnmetGoal("not-applied", f"S{node} does not apply the write {lost!r}")
        yield from self._joint(leader)

    def _transfers(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """Yield the goal of a transfer to another running voter. A damaged one may abstain."""
        voters = self.members(leader).voters & self.up - {leader} - damaged_servers(self.run)
        return self._transfer.unmet_goals(leader, [node for node in self._order if node in voters])


def _compares_logs(heartbeats: MonitoredStep) -> bool:
    """Whether a step sends heartbeats, and a follower that lags would refuse each of them."""
    sent = [output.message for output in heartbeats.outputs if isinstance(output, Send)]
    return bool(sent) and all(
        not isinstance(request, AppendEntries) or request.prev_log_index or request.entries
        for request in sent
    )
