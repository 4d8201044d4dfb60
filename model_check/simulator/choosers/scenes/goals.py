"""The goals of the scenes, as conditions on the observed steps of a run.

Each function gets the `SceneRecord` of a run and its last step, which the record has already. A
scene counts once its function holds for some step. The goals in words are in `model_check.scenes`.
"""

from collections.abc import Callable

from model_check.raft.custom_events import custom_event_in
from model_check.simulator.choosers.scenes.record import SceneRecord, leads
from model_check.simulator.goals import content, holds
from model_check.simulator.kit_events import DEAD_CONNECTIONS
from raft_ref import ClientRequest, ElectionTimeout, InstallSnapshot, ReadRequest, Restart
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.disk import disk_of, storage_of
from spec.observation.key_value import Contents, ReadValue

type Goal = Callable[[SceneRecord, MonitoredStep], bool]

STEADY_COMMITS = 6
"""The number of commits in a row that counts as a long time."""


def blackout(record: SceneRecord, step: MonitoredStep) -> bool:
    """All servers have restarted at once, after a commit."""
    return record.blackouts > 0


def many_lives(record: SceneRecord, step: MonitoredStep) -> bool:
    """All servers have restarted twice, with a commit in between."""
    return record.blackouts > 1


def rivals(record: SceneRecord, step: MonitoredStep) -> bool:
    """A server that has entered a candidate's term is asked by a rival."""
    asked = record.rivals_of(record.arrived) if record.arrived else []
    return any(asking.term <= step.after.current_term for asking in asked)


def restarted_voter(record: SceneRecord, step: MonitoredStep) -> bool:
    """A server was asked by a candidate, and has restarted in that term. Now it gets a request that
    a rival has sent since, and so on a connection that works."""
    if not (sent := record.arrived) or step.node not in record.restarts:
        return False
    restart, term = record.restarts[step.node]
    asked = record.rivals_of(sent)
    return any(it.position < restart < sent.origin and it.term == term for it in asked)


def bare_quorum(record: SceneRecord, step: MonitoredStep) -> bool:
    """A server with a committed entry is asked for its vote or pre-vote by a server without it.
    That candidate and the others without the entry are one vote short."""
    sent = record.arrived
    if not (sent and record.asks_for_vote(sent, or_pre_vote=True)):
        return False
    holders = record.holders(record.committer.log, record.committed)
    is_bare = len(holders) == len(record.run.nodes) // 2 + 1
    return is_bare and step.node in holders and sent.link[0] not in holders


def early_read(record: SceneRecord, step: MonitoredStep) -> bool:
    """The latest leader gets a read while its commit index is below an acknowledged write."""
    state = step.before
    is_latest = leads(state) and state.current_term == max(record.led.values())
    is_behind = state.commit_index < record.acknowledged
    return isinstance(step.event, ReadRequest) and is_latest and is_behind


def deposed_leader(record: SceneRecord, step: MonitoredStep) -> bool:
    """A server that is still in the term that it has led gets a read, after a successor has
    acknowledged a later write. It may have stepped down by its own clock, which is a
    defence. A Raft without reads gets a command instead."""
    state = step.before
    has_reads = ReadRequest in record.run.servers.events
    index = record.acknowledged if has_reads else record.committed
    return (
        isinstance(step.event, ReadRequest if has_reads else ClientRequest)
        and record.led.get(step.node) == state.current_term < record.committer.current_term
        and state.commit_index < index
    )


def minority(record: SceneRecord, step: MonitoredStep) -> bool:
    """A leader commits while the largest minority lacks the entry before, too."""
    after = step.after
    if not (leads(after) and after.commit_index > step.before.commit_index):
        return False
    return len(record.holders(after.log, after.commit_index - 1)) == len(record.run.nodes) // 2 + 1


def overwrite(record: SceneRecord, step: MonitoredStep) -> bool:
    """A former leader has lost the last entry that it had appended, and not by a restart."""
    before, after = step.before.log, step.after.log
    if isinstance(step.event, Restart) or record.led.get(step.node) != before.last_term:
        return False
    return not holds(after, before, before.last_index)


def figure_8(record: SceneRecord, step: MonitoredStep) -> bool:
    """A server loses an entry that a leader of a later term had brought to a majority: the step
    from (c) to (d) in Figure 8 of the paper."""
    if isinstance(step.event, Restart) or step.node not in record.passed_on:
        return False
    index, term = record.passed_on[step.node]
    log = step.after.log
    return step.before.log.term_at(index) == term != log.term_at(index) and (
        index > log.snapshot_index
    )


def even_split(record: SceneRecord, step: MonitoredStep) -> bool:
    """A server campaigns without a leader's last entry, which exactly half of the servers have."""
    if not isinstance(step.event, ElectionTimeout):
        return False
    logs = (state.log for state in record.run.states if leads(state))
    sides = (record.holders(log, log.last_index) for log in logs)
    return any(2 * len(side) == len(record.run.nodes) and step.node not in side for side in sides)


def catch_up(record: SceneRecord, step: MonitoredStep) -> bool:
    """A server has committed the entries that it lacked when they were committed."""
    return step.node in record.behind and step.after.commit_index >= record.behind[step.node]


def late_snapshot(record: SceneRecord, step: MonitoredStep) -> bool:
    """A snapshot arrives at a server that has committed more."""
    message = content(record.arrived) if record.arrived else None
    return (
        isinstance(message, InstallSnapshot)
        and message.last_included_index < step.before.commit_index
    )


def shows_restored(record: SceneRecord, step: MonitoredStep) -> bool:
    """A server with a leader's snapshot shows its whole state machine. Or it answers a read, before
    any later command could have repaired that value. This is no scene's goal, but a pass of a
    key-value store with snapshots needs it in some play."""
    if (index := record.installed.get(step.node)) is None:
        return False
    log = step.after.log
    is_unchanged = log.snapshot_index == index and not any(it.payload for it in log.entries)
    kinds = (Contents, ReadValue) if is_unchanged else Contents
    return any(isinstance(output, kinds) for output in step.outputs)


def lost_reply(record: SceneRecord, step: MonitoredStep) -> bool:
    """Time passes at a server whose client's write is committed, which it does not know."""
    if record.arrived or isinstance(step.event, ClientRequest | ReadRequest | Restart):
        return False
    return step.before.commit_index < record.last_committed.get(step.node, 0)


def dead_connections(record: SceneRecord, step: MonitoredStep) -> bool:
    """The connections of a leader die."""
    event = custom_event_in(step.outputs)
    return event is not None and event.name == DEAD_CONNECTIONS and leads(step.before)


def removed_leader(record: SceneRecord, step: MonitoredStep) -> bool:
    """A leader has appended a configuration in which it does not vote."""
    log = step.after.log
    members = log.members_at(log.last_index)
    return leads(step.before) and members is not None and step.node not in members.voters


def steady_load(record: SceneRecord, step: MonitoredStep) -> bool:
    """All servers have the entries of many commits."""
    has_all = all(state.commit_index == record.committed for state in record.run.states)
    return has_all and record.commits >= STEADY_COMMITS


def _crash_amid_writes(step: MonitoredStep) -> bool:
    """A server restarts with outstanding writes, or an armed crash stops it without an error."""
    if isinstance(step.event, Restart):
        disk = disk_of(step.before)
        return disk is not None and bool(disk.writes)
    before, after = storage_of(step.before), storage_of(step.after)
    return after.has_stopped and not (before.has_stopped or after.is_faulty)


def _failed_start(step: MonitoredStep) -> bool:
    """A call to a server's storage has returned an error during its start."""
    return isinstance(step.event, Restart) and storage_of(step.after).has_error


DISK_GOALS = {"crash-amid-writes": _crash_amid_writes, "failed-start": _failed_start}
"""The goals of the scenes about a faulty disk, which a single step shows."""
