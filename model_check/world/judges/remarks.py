"""Adds hints to a finding, from the sampled states of a user's Raft in a simulated run.

For example, if a committed entry is lost, a remark says that a server's log had other entries after
a restart. That points to the cause. A remark is true, but proves nothing, and never changes a
verdict.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple

from model_check.findings.stall import PROGRESS
from model_check.world.judges.notes import (
    AppliedNote,
    LifeId,
    LossNote,
    Note,
    ServerNote,
    StateNote,
    notes_of,
)
from model_check.world.judges.states import ReportedLife, StateJudge, entry_text
from model_check.world.sources import Moment, RunFinding

_OF_LOGS = "LogMatching", "StateMachineSafety", "LeaderCompleteness", "RESTART-LOG"


def with_remarks(finding: RunFinding, states: StateJudge, notes: Sequence[Note]) -> RunFinding:
    """Return ``finding`` with the remarks as its first moments."""
    remarks: list[Moment] = []
    if finding.rule == PROGRESS:
        remarks += _last_states(states, finding)
    elif finding.rule in _OF_LOGS:
        earlier = [it for it in notes if it.t <= finding.time]
        changes = [*_changes_by_restarts(states, earlier)]
        own = [it.moment for it in changes if it.moment.server == finding.server]
        remarks += (own or [it.moment for it in changes if it.loses_commit])[-1:]
    return replace(finding, moments=(*remarks, *finding.moments))


class StateChange(NamedTuple):
    """A restored snapshot, a compaction, or the first state after a restart."""

    note: ServerNote
    what: Literal["restore", "compaction", "first-state"]
    text: str


def state_changes(notes: Sequence[Note]) -> Iterator[StateChange]:
    """Yield the changes of the servers' states that may be part of a story."""
    for it in notes_of(AppliedNote, notes):
        if it.restore and it.index != 0:  # a first start may restore an empty state
            end = f" up to index {it.index}" if it.index else ""
            yield StateChange(it, "restore", f"server {it.server} restores a snapshot{end}")
    starts: dict[LifeId, int] = {}
    for note in notes_of(StateNote, notes):
        start = starts.get(note.life_id)
        log = note.log or None
        if start is None and note.life > 1 and isinstance(note.term, int):
            end = f" and a log to index {log.start + len(log.add) - 1}" if log and log.add else ""
            text = f"server {note.server} first reports term {note.term}{end}"
            yield StateChange(note, "first-state", text)
        elif log and start is not None and log.first > max(start, 1):
            text = f"server {note.server} compacts its log before index {log.first}"
            yield StateChange(note, "compaction", text)
        starts[note.life_id] = log.first if log else start or 0


def _last_states(states: StateJudge, stall: RunFinding) -> Iterator[Moment]:
    """Yield remarks on the states of a stalled server and of the leaders."""
    lives = [life for _, life in sorted(states.running.items()) if life.role]
    for life in lives:
        if life.server == stall.server or life.role == "leader":
            remark = Moment(stall.time, stall.line, None, _state_text(life), subject=life.server)
            yield remark._replace(what="candidate") if life.role.endswith("candidate") else remark
    if lives and all(life.role == "follower" for life in lives):
        text = "all servers are followers: none stands for election"
        yield Moment(stall.time, stall.line, None, text)


def _state_text(life: ReportedLife) -> str:
    parts = [
        f"server {life.server} is " + ("no leader" if life.role == "other" else f"a {life.role}"),
        "" if life.term is None else f"in term {life.term}",
        "" if life.commit is None else f"with commit index {life.commit}",
        f"and a log up to index {max(life.log)}" if life.log else "",
    ]
    return " ".join(filter(None, parts))


class _LogChange(NamedTuple):
    """A restart after which a server's log has other entries."""

    moment: Moment
    loses_commit: bool
    """Whether a committed entry is gone, although the crash has taken nothing from the files."""


def _changes_by_restarts(states: StateJudge, notes: Sequence[Note]) -> Iterator[_LogChange]:
    """Yield the changes in the order of time."""
    losses = {note.life_id for note in notes_of(LossNote, notes)}
    first_logs = dict[LifeId, StateNote]()
    for note in notes_of(StateNote, notes):
        if note.log:
            first_logs.setdefault(note.life_id, note)
    for note in first_logs.values():
        last_life = note.server, note.life - 1
        before = states.lives.get(last_life)
        # An empty log may not be loaded yet, and the first entry may be a placeholder.
        if not (before and note.log and note.log.add):
            continue
        loaded = dict(enumerate(note.log.add, note.log.start))
        changed = [
            it for it in before.log if it > note.log.first and loaded.get(it) != before.log[it]
        ]
        # An entry of a later term may have come from a leader before the first sample.
        if not changed or loaded.get(changed[0], (0,))[0] > before.log[changed[0]][0]:
            continue
        index = changed[0]
        now = entry_text(loaded.get(index))
        then = entry_text(before.log[index])
        text = f"server {note.server} comes back with {now} at index {index}, where it had {then}"
        commits = ((states.commits.get(it), before.log[it]) for it in changed)
        was_committed = any(commit and commit.entry == entry for commit, entry in commits)
        moment = Moment(note.t, note.line, note.server, text, what="changed-log")
        yield _LogChange(moment, was_committed and last_life not in losses)
