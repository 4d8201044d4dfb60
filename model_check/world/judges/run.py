"""Checks one finished run of a user's Raft in the *world*, the Go program that simulates its
cluster.

The world only records. Three *judges* read its records: one checks the clients' answers for
linearizability, one the servers' sampled states and applied entries, and one the messages. Each
applies only if the user's adapter shows what it needs, so the result also says which did.

The *adapter* is the user's glue code, written with one of two libraries, the *kits*. The world's
*notes* are its own observations, which ``ended.notes`` has by kind; ``done`` marks a regular end. A
*stall* is a cluster that does not recover once the faults have ended.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain
from math import inf
from pathlib import Path
from signal import SIGINT, SIGTERM
from typing import Any, NamedTuple

import msgspec

from model_check.building.errors import TargetError
from model_check.linearizability.judging import verdict_of
from model_check.linearizability.vacuity import history_milestones
from model_check.world.harness import Harness
from model_check.world.judges.applied import AppliedJudge
from model_check.world.judges.applied_index import BEYOND_COMMIT, WENT_BACK, applied_index_findings
from model_check.world.judges.clients import ClientJudge, ValueOrder, with_repetitions
from model_check.world.judges.declines import DeclinedCalls
from model_check.world.judges.effects import (
    LOST_WRITE,
    REPEATED_WRITE,
    held_findings,
    repeated_applications,
    skips_repetitions,
    with_advice,
)
from model_check.world.judges.elections import elections_of
from model_check.world.judges.failures import LIMITS, failure_findings, obstacles_of_kit
from model_check.world.judges.messages import NO_MESSAGES, UNELECTED, JudgedMessages, judge_messages
from model_check.world.judges.milestones import run_milestones
from model_check.world.judges.notes import (
    AcknowledgedNote,
    AimNote,
    AppliedNote,
    FailureNote,
    HeldNote,
    ItemNote,
    LifeNote,
    LossNote,
    Note,
    Omission,
    RunSchedule,
    RunSizes,
    SetUpNote,
    StallNote,
    WorldNote,
    notes_of,
    read_notes,
    read_refusal,
)
from model_check.world.judges.records import Difference, Record, records_of
from model_check.world.judges.remarks import with_remarks
from model_check.world.judges.restarts import forgotten_votes, restart_findings
from model_check.world.judges.states import StateJudge
from model_check.world.judges.story import StoryEvent, early_ending, events_of
from model_check.world.judges.votes import WHY_MISSED, goals_shown
from model_check.world.kits import Kit
from model_check.world.runner.process import EndedRun
from model_check.world.scenes import scene_of
from model_check.world.sources import Crash, RunFinding, checked_history
from raft_ref.support.text import abridged

_USUAL_LENGTH = 30
"""The length of a run in election timeouts."""
_USUAL_PACKETS = 1_000
"""The number of packets that cost as much as a usual run."""
_USUAL_LOAD = 250
"""The same for the writes of a load."""
_COST_OF_STALL = 8
_COST_OF_LIMIT = 60
"""The least `WorldRun.cost` of a stall, and that of a goroutine which reaches a limit."""
_OF_SERVER = re.compile(r"\[[\d.]+ ms server ")
_SHORTAGE = re.compile(
    r"(?i)out of memory|cannot allocate|no space left|quota exceeded|too many open files"
    r"|file too large|failed to create new OS thread|temporarily unavailable"
)
"""Matches Go's words for a limit of the machine."""
_KILLED = -9
"""The exit code after SIGKILL, which the kernel sends if it lacks memory."""
_MOST_WORDS = 8_000
"""The number of characters that are shown of the world's crash."""
_DAMAGE = frozenset({"torn record", "bad record"})
"""The conditions of a run in which a file has been damaged."""
_CHECKS_BY_KEY = {
    "wrong-value": "reads",
    "state": "ElectionSafety",
    "falling-term": "LogMatching",
    "machines-differ": "state machines",
    "minority": "",
    **dict.fromkeys((LOST_WRITE, REPEATED_WRITE, "wrong-comparison"), "acknowledged writes"),
    **dict.fromkeys(("applied-entry", "skipped", "repeated"), "applied entries"),
    **dict.fromkeys((WENT_BACK, BEYOND_COMMIT), "applied index"),
}
"""The check behind a finding, by the key that says in which way the finding breaks its rule."""


@dataclass(frozen=True, kw_only=True)
class WorldRun:
    """The checks that applied to a run of the world. A run with findings also has its details."""

    checks: frozenset[str]
    """The names of the judges' parts that have applied; see `check_of`."""
    has: frozenset[str] = frozenset()
    """The optional functions that the adapter has."""
    left_out: Sequence[Omission] = ()
    lacks: Sequence[Omission] = ()
    scenes: Mapping[str, Sequence[int]] = field(default_factory=dict)
    """The ways that the Raft can play, by the name of their scene."""
    goals: Sequence[str] = ()
    """The names of the scenes whose goals the run shows."""
    missed: Mapping[str, str] = field(default_factory=dict)
    """If it has played a scene and missed its goal, the reason by the name of that scene."""
    sizes: RunSizes = field(default_factory=RunSizes)
    disk_faults: frozenset[str] = frozenset()
    """The names of the faults that the adapter has switched on."""
    limits: Mapping[str, tuple[int, int]] = field(default_factory=dict)
    """The range of each limit whose value the world has chosen."""
    warnings: Mapping[str, str] = field(default_factory=dict)
    wire_obstacle: str = ""
    """The reason why the messages were not checked."""
    deviations: frozenset[str] = frozenset()
    doubted: Sequence[RunFinding] = ()
    """The violations that are no findings, since they rest on samples which may be inexact."""
    has_unsynced_files: bool = False
    """Whether some kind of file is written and never synced, as a logger's is."""
    has_cut_value: bool = False
    """Whether a read has returned a value with only a part of its padding."""
    has_unjudged_gap: bool = False
    skips_repetitions: bool = False
    """Whether the adapter has reported a repeated command that has had no effect."""
    milestones: frozenset[str] = frozenset()
    is_repeated: bool = False
    """Whether the run was made twice."""
    difference: Difference | None = None
    servers: int = 0
    spares: int = 0
    election_timeout: float = 0
    """In milliseconds."""
    cost: int = 1
    """The number of usual runs that take as long. The world waits long to report a stall."""
    is_at_limit: bool = False
    """Whether it has ended at a limit, as on its work, and so cannot be judged in full."""
    schedule: RunSchedule | None = None
    aims: Sequence[AimNote] = ()
    losses: Sequence[LossNote] = ()
    events: Sequence[StoryEvent] = ()
    records: Sequence[Record] = field(default=(), repr=False)


class JudgedRun(NamedTuple):
    """All findings of a run, including those that follow from others."""

    found: list[RunFinding]
    reasons: list[str]
    """The reasons why the run could not be checked in full."""
    reached: dict[str, int]
    world: WorldRun


def judge_run(
    ended: EndedRun, harness: Harness, history_file: Path, *, is_detailed: bool = False
) -> JudgedRun:
    """Check a run, and write its history to ``history_file``.

    Raises:
        TargetError: if the machine has failed the world.
        RuntimeError: if the world has failed by itself, which is a bug of raft-ref.
    """
    if reason := excused_refusal(ended, harness.kit):
        return JudgedRun([], [reason], {}, WorldRun(checks=frozenset(), cost=_COST_OF_LIMIT))
    if "done" in ended.notes:
        return _Judges(ended, harness, history_file).verdict(is_detailed=is_detailed)
    if ended.stopped_by:
        stopped = WorldRun(checks=frozenset(), is_at_limit=True, cost=_COST_OF_LIMIT)
        return JudgedRun([], [ended.stopped_by], {}, stopped)
    raise _failure_of_world(ended)


def _failure_of_world(ended: EndedRun) -> Exception:
    """Return the error for a run that has not come to its end."""
    lines = ended.output().strip().splitlines()
    words = "\n".join(it for it in lines if not _OF_SERVER.match(it)) or "no message"
    what = f"the run of seed {ended.spec.seed} has ended with code {ended.exit_code}"
    if ended.exit_code == _KILLED or _SHORTAGE.search(words):
        advice = "check the free memory and disk space, and run the command again"
        return TargetError(f"{what} ({abridged(' '.join(words.split()), 300)}): {advice}")
    if ended.exit_code in (-SIGTERM, -SIGINT):
        return TargetError(f"{what}, at a signal from outside: run the command again")
    return RuntimeError(f"{what}:\n{words[:_MOST_WORDS]}")


def excused_refusal(ended: EndedRun, kit: Kit) -> str:
    """Return why a run has no verdict, if the world has refused it after a declined call."""
    if "declined" not in ended.notes:
        return ""
    declined = DeclinedCalls(read_notes(ended.noted))
    for refusal in map(read_refusal, ended.notes.get("refused", ())):
        return declined.reason_for_refusal(refusal.worded(kit), is_mistake=refusal.is_mistake)
    for problem in map(_decoded, ended.notes.get("set_up_failed", ())):
        return declined.reason_for_refusal(problem, is_mistake=False)
    return ""


class _Judges:
    """The judges of a run that has come to its end. Each reads its records on construction."""

    def __init__(self, ended: EndedRun, harness: Harness, history_file: Path) -> None:
        self._ended = ended
        self._kit = harness.kit
        self._notes = notes = read_notes(ended.noted)
        self._world = world = next(notes_of(WorldNote, notes), WorldNote())
        items = [*notes_of(ItemNote, notes)]
        formed = next((it.line for it in notes_of(SetUpNote, notes)), 0)
        undecoded = self._kit.with_advice(world.undecoded, world.undecoded_advice)
        unread = (harness.is_program and undecoded) or NO_MESSAGES
        self._messages = (
            JudgedMessages(obstacle="the adapter switches their check off")
            if world.ignores_messages
            else judge_messages(
                ended.wire, items, harness.allowed, harness.unchecked, formed, undecoded, unread
            )
        )
        self._states = states = StateJudge(
            notes, has_disk_faults=bool(world.disk_faults), is_polled=world.polls_states
        )
        may_send_snapshots = self._messages.may_have_snapshots or bool(world.undecoded)
        may_snapshot = states.has_compaction or (harness.may_snapshot and may_send_snapshots)
        self._applied = AppliedJudge(
            [*notes_of(AppliedNote, notes)], states.lives, may_snapshot=may_snapshot
        )
        self._may_snapshot = may_snapshot and (states.has_compaction or world.allows_snapshots)
        self._all_applied = [pair for it in self._applied.segments for pair in it.values]
        self._whole: list[ValueOrder] = [it.values for it in self._applied.whole_segments]
        """The orders of values that begin with the log, and have no gap."""
        if not (states.alters_entries or world.doubts_states):
            self._whole += (it.committed for it in states.lives.values() if not it.is_compacted)
            self._whole.append([*states.first_committed])
        self._acknowledged = {note.value for note in notes_of(AcknowledgedNote, notes)}
        self._operations: list[dict[str, Any]] = [
            operation
            for text in ended.notes.get("history", ())
            for operation in _decoded(text) or ()
        ]
        # The answers that reveal state, unlike a write's "OK". The source "local" marks a final
        # look into the state machines, which is no client's read.
        self._answers = [it for it in self._operations if "result" in it and it["result"] != "OK"]
        self._reads = sum(
            it["operation"] == "get" and it.get("source") != "local" for it in self._answers
        )
        self._repetitions = [*self._applied.repetitions()]
        self._skips_repetitions = harness.skips_repetitions or skips_repetitions(
            self._repetitions, self._all_applied, self._operations
        )
        history: Sequence[Mapping[str, Any]] = self._operations
        # The adapter allows a write to take effect again, so the history must allow for that.
        if world.at_least_once:
            applied = {
                value for value, _ in self._all_applied if not self._applied.has_unjudged_gap
            }
            history = with_repetitions(history, applied - {it[0] for it in self._repetitions})
        lines = ({name: it[name] for name in it if name not in ("t", "source")} for it in history)
        encoded = map(msgspec.json.encode, lines)
        self._history = checked_history(encoded, history_file) if self._answers else None

    def verdict(self, *, is_detailed: bool) -> JudgedRun:
        ended = self._ended
        world = self._world
        found = [with_remarks(it, self._states, self._notes) for it in self._findings()]
        # A system call that the simulation lacks may explain a finding, which then becomes a reason
        # why the run has no verdict.
        declined = DeclinedCalls(self._notes)
        reported = declined.findings(found)
        reasons = [*declined.reasons(found), *self._reasons()]
        found = reported
        is_detailed = is_detailed or bool(found or self._doubted)
        is_at_limit = self._is_at_limit() and not declined.prevents_pass
        schedule = _schedule(ended, world) if is_detailed or is_at_limit else None
        events: list[StoryEvent] = []
        if schedule and is_detailed:
            elections = elections_of(
                self._states.elections, self._messages.first_requests, is_polled=world.polls_states
            )
            events += events_of(self._notes, elections)
            events += early_ending(schedule) if "faults_end" in ended.notes else ()
        goals = self._goals()
        run = WorldRun(
            checks=self._checks(),
            has=frozenset(world.has or ()),
            left_out=world.left_out or (),
            lacks=world.lacks or (),
            scenes=world.scenes,
            goals=goals,
            missed=self._missed(goals),
            sizes=world.sizes,
            disk_faults=frozenset(world.disk_faults or ()),
            limits=world.limits,
            warnings=world.warnings | self._messages.warnings | declined.warnings(),
            wire_obstacle=self._messages.obstacle,
            deviations=self._messages.deviations,
            doubted=self._doubted,
            has_unsynced_files=bool(world.write_only),
            has_cut_value=world.has_cut_value,
            has_unjudged_gap=self._applied.has_unjudged_gap,
            skips_repetitions=self._skips_repetitions,
            milestones=self._milestones(),
            servers=len(world.servers),
            spares=len(world.spares or ()),
            election_timeout=world.election_timeout_ms,
            cost=_COST_OF_LIMIT if declined.prevents_pass else _cost(world, self._notes),
            is_at_limit=is_at_limit,
            schedule=schedule,
            aims=[*notes_of(AimNote, self._notes)] if is_detailed else (),
            losses=[*notes_of(LossNote, self._notes)],
            events=events,
            records=records_of(ended) if is_detailed else (),
        )
        return JudgedRun(found, reasons, self._reached(), run)

    def _goals(self) -> list[str]:
        """Return the scenes whose goals the run shows. Decoded messages replace what the world has
        inferred of votes."""
        votes = self._messages.votes
        if votes is None or self._messages.obstacle:
            return self._world.goals
        lives = [*notes_of(LifeNote, self._notes)]
        shown = goals_shown(votes, lives, allows_power_losses=self._world.allows_power_losses)
        return [*(it for it in self._world.goals if it not in WHY_MISSED), *dict.fromkeys(shown)]

    def _missed(self, goals: Sequence[str]) -> dict[str, str]:
        scene, _ = scene_of(self._ended.spec.seed) or ("", 0)
        why = self._world.missed or WHY_MISSED.get(scene)
        return {scene: why} if why and scene not in goals else {}

    def _findings(self) -> Iterator[RunFinding]:
        # Unlike messages, states show whether a leader that lacks an entry is still there.
        # They also tell a second leader from a server that only sends entries without an election.
        is_unelected = any(it.rule in UNELECTED for it in self._messages.findings)
        superseded = {"LeaderCompleteness", *["ElectionSafety"] * is_unelected}
        superseded &= set() if self._world.doubts_states else {*self._states.properties}
        yield from (it for it in self._messages.findings if it.rule not in superseded)
        yield from () if self._world.doubts_states else self._states.findings
        yield from self._applied.findings
        clients = ClientJudge(
            notes=self._notes,
            orders=[*self._orders()],
            gapless=[*self._whole, self._all_applied],
            fate_of=self._states.fate_of,
        )
        answer = self._history and clients.wrong_answer(self._history, self._operations)
        effects = [*clients.lost_writes(), *held_findings(self._notes), *filter(None, [answer])]
        # If the servers disagree on what they apply, that says more.
        if not (self._applied.findings or self._skips_repetitions):
            effects += repeated_applications(self._repetitions, self._notes)
        if self._world.at_least_once:
            effects = [it for it in effects if it.signature.key != REPEATED_WRITE or it is answer]
        effects += () if self._world.doubts_states else self._findings_over_time()
        effects = [with_advice(it, self._kit) for it in effects]
        # Keep the earliest finding of each rule and key: it overwrites the later ones.
        latest_first = sorted(effects, key=lambda finding: -finding.time)
        yield from {(it.rule, it.signature.key): it for it in latest_first}.values()
        yield from failure_findings(self._notes, self._kit)

    def _findings_over_time(self) -> Iterator[RunFinding]:
        """Yield the findings that compare the samples of one server."""
        yield from applied_index_findings(self._notes, may_snapshot=self._may_snapshot)
        # After damage, a server may have lost what it had stored.
        conditions = {_decoded(text)["name"] for text in self._ended.notes.get("condition", ())}
        if conditions.isdisjoint(_DAMAGE):
            by_messages = {it.rule for it in self._messages.findings}
            restarts = restart_findings(
                self._notes, self._states.elections, is_polled=self._world.polls_states
            )
            forgotten = forgotten_votes(self._notes, self._messages.votes or ())
            yield from (it for it in chain(restarts, forgotten) if it.rule not in by_messages)

    @cached_property
    def _doubted(self) -> list[RunFinding]:
        """The violations that rest only on samples which may be inexact."""
        if not self._world.doubts_states:
            return []
        # Keep the first of each rule, since a wrong part shows in many samples.
        found = [*self._states.findings, *self._findings_over_time()]
        return [*{it.rule: it for it in reversed(found)}.values()][::-1]

    def _orders(self) -> Iterator[ValueOrder]:
        """Yield all orders in which lives have applied or committed values."""
        yield from (segment.values for segment in self._applied.segments)
        if not self._world.doubts_states:
            yield from (life.committed for life in self._states.lives.values())

    @property
    def _is_history_too_hard(self) -> bool:
        return self._history is not None and verdict_of(self._history) == "undecided"

    def _is_at_limit(self) -> bool:
        has_loop = any(note.kind == "unsure" for note in notes_of(FailureNote, self._notes))
        return "cut" in self._ended.notes or has_loop or self._is_history_too_hard

    def _reasons(self) -> Iterator[str]:
        yield from self._ended.notes.get("cut", ())
        if self._is_history_too_hard:
            yield "its history is too hard to check"
        yield from obstacles_of_kit(self._notes)
        for finding in self._doubted:
            yield (
                f"the states say that {finding.summary}, but a status may mix older and newer "
                "values. If the adapter's state is exact, set exact_states = True to see the "
                "finding; if not, let it return only the parts that are"
            )

    def _checks(self) -> frozenset[str]:
        shows_values = self._answers or self._all_applied or any(self._whole)
        shows_values = shows_values or any(notes_of(HeldNote, self._notes))
        checks = {
            "reads": self._reads,
            "acknowledged writes": self._acknowledged and shows_values,
            **dict.fromkeys(self._states.properties, True),
            "applied entries": self._all_applied,
            "applied index": any((it.applied or 0) > 0 for it in self._states.lives.values()),
            "state machines": "local" in (self._world.has or ())
            and "recovered" in self._ended.notes,
            "messages": not self._messages.obstacle,
        }
        return frozenset(name for name, applies in checks.items() if applies)

    def _milestones(self) -> frozenset[str]:
        reached = run_milestones(self._notes, self._states, self._messages, self._answers)
        if judged := self._history:
            reached |= history_milestones(judged.history.lines(), judged.model.initial)
        return frozenset(reached)

    def _shows_snapshot(self) -> bool:
        restores = any(note.restore for note in notes_of(AppliedNote, self._notes))
        return restores or self._states.has_compaction or self._messages.has_snapshots

    def _reached(self) -> dict[str, int]:
        committed = {value for order in self._orders() for value, _ in order}
        committed |= {it["result"] for it in self._operations if it["operation"] == "get"} - {None}
        lives = notes_of(LifeNote, self._notes)
        return {
            "leaders": len(self._states.elections or self._messages.leaders),
            "committed entries": len(committed | self._acknowledged)
            or max(self._messages.reached.get("committed entries", 0), 0)
            # Only the world sees the answers of Local, which have shown its last write.
            or int("state machines" in self._checks()),
            "acknowledged writes": len(self._acknowledged),
            "reads": self._reads,
            "faults": len(_schedule(self._ended, self._world).faults),
            "restarts": sum(it.event == "start" and it.life > 1 for it in lives),
            "runs with snapshots": int(self._shows_snapshot()),
        }


def check_of(finding: RunFinding) -> str:
    """Return the name of the check that has made a finding; empty for a failure or a stall. Each
    property of Figure 3 is a check, since each needs other parts of a state."""
    if isinstance(finding.evidence, Crash):
        return ""
    if finding.judge == "wire":
        return "messages"
    return _CHECKS_BY_KEY.get(finding.signature.key, finding.rule)


def _cost(world: WorldNote, notes: Sequence[Note]) -> int:
    if any(note.kind in (*LIMITS, "unsupported") for note in notes_of(FailureNote, notes)):
        return _COST_OF_LIMIT
    length = int(world.t / (world.election_timeout_ms or inf) / _USUAL_LENGTH)
    # `length` is in usual runs. Only a stall that the world has waited for costs extra.
    least = _COST_OF_STALL if any(notes_of(StallNote, notes)) and length > 2 else 1
    return max(length, world.work // _USUAL_PACKETS, world.loaded // _USUAL_LOAD, least)


def _decoded(text: str) -> Any:
    return msgspec.json.decode(text)


def _schedule(ended: EndedRun, world: WorldNote) -> RunSchedule:
    """Return the noted schedule. If a failure has ended the run early, its faults end there."""
    noted: list[Mapping[str, Any]] = [*map(_decoded, ended.notes.get("item", ()))]
    items = tuple(
        {name: value for name, value in item.items() if name not in ("t", "line", "skipped")}
        for item in noted
    )
    ends = [_decoded(text)["at"] for text in ended.notes.get("faults_end", ())]
    # One millisecond after the failure. ``t`` is in milliseconds, and a schedule in nanoseconds.
    ends += (int(_decoded(text)["t"] * 1e6) + 1_000_000 for text in ended.notes.get("failure", ()))
    return RunSchedule(ends[0] if ends else 0, items, settings=world.settings)
