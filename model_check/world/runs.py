"""Makes one run of a harness, and checks its records.

A *harness* is a Go program that runs a whole cluster under the random faults of one seed. It is a
shipped library's own, or the *world*, which runs a user's Raft. Its records are the *wire* of all
messages, the clients' *history*, and its own *notes*.

`run_and_check` collects findings from the wire, the harness's notes, the servers' steps, a crash,
and the clients' history; for a run of the world, `world.judges` does. It tags each with the
conditions that the run had met by then, and sorts them by time and line.

The list ends at the first finding that *corrupts* the cluster, since even correct code may break
rules after that. The worst later finding becomes its *consequence*: a second vote and then two
leaders are reported as one finding. A lower `rank` is worse. A stall, a stale read or a broken
promise corrupts nothing.

A *stall* is a cluster that does not recover. A *promise* is a guarantee beyond Raft in a library's
documentation, and a *symptom* a violation that its harness recognises directly. A *condition* is an
event such as a failed write; the *unusual* ones identify known races. A finding's *signature* is
its identity across runs, whose ``needs`` are the conditions met before it.
"""

import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from math import inf
from pathlib import Path
from threading import Event
from typing import Any, NamedTuple

import msgspec

from model_check.building.errors import AdapterError, TargetError
from model_check.building.known_bugs import dependency_bugs
from model_check.findings.consequence import CONSEQUENCES, rank, risks_no_data
from model_check.findings.promises import is_promise
from model_check.findings.settings import SettingValue, changed_settings
from model_check.findings.stall import PROGRESS
from model_check.linearizability.judging import JudgedHistory, verdict_of
from model_check.support.garbage import without_garbage_collection
from model_check.wire.files import check_wire_file
from model_check.wire.report import WireVerdict
from model_check.world.harness import UPGRADE, Harness
from model_check.world.judges.dependency_bugs import with_dependency_bug
from model_check.world.judges.notes import RunSchedule, read_refusal
from model_check.world.judges.records import first_difference, records_of
from model_check.world.judges.run import WorldRun, excused_refusal, judge_run
from model_check.world.kits import FINISH_START
from model_check.world.runner.process import ClusterProgram, EndedRun, RunSpec, run_once
from model_check.world.runner.series import event_counts
from model_check.world.scenes import scene_of
from model_check.world.sources import (
    STALE_READ,
    FindingSource,
    RunFinding,
    checked_history,
    crash_findings,
    harness_findings,
    history_findings,
    step_finding,
    wire_finding,
)
from model_check.world.steps import broken_steps
from raft_ref.support.text import abridged, printable

_UNCONFIRMED = "READ-CONFIRMED"
_LATENT = STALE_READ, _UNCONFIRMED, "SNAPSHOT-KEEPS", "VOTE-STORED-WITH-TERM"
"""The violations that do not corrupt the cluster, so that later findings are bugs of their own."""
_FALSE_REQUESTS = "APPEND-TRUTHFUL", "APPEND-COMMIT"
"""The rules that a request breaks if it misstates its sender's log or commit index. From such a
request on, the wire suggests a consequence that may not exist."""
_OUTPUT_LINE = re.compile(r"(?m)^\[[\d.]+ ms server (?P<server>\d+)\] .*\S.*")
_LAST_LINES = 5
_SETTINGS_BITS = 40
"""The number of low bits of a seed from which a harness draws its settings."""


class RefusedSettings(TargetError):
    """The harness does not take the options of a run, or the world cannot run the adapter."""

    problem = ""
    """The world's message without its advice and details."""


class BadSchedule(RefusedSettings):
    """An item of the schedule is malformed."""


class RunManner(NamedTuple):
    """How the world makes a run."""

    schedule: RunSchedule | None = None
    """The faults and commands; by default, those that the seed chooses."""
    is_calm: bool = False
    """Whether the seed chooses no faults."""
    is_repeated: bool = False
    """Whether to make the run twice, and to compare the records."""
    is_detailed: bool = False
    """Whether to keep the servers' output, and the events even of a run without findings."""


_USUAL = RunManner()


@dataclass(frozen=True, kw_only=True)
class HarnessRun:
    """A run with its files."""

    seed: int
    findings: Sequence[RunFinding]
    """The findings that are no consequence of an earlier finding."""
    inconclusive_reason: str
    """The reason why the run could not be checked in full; empty if it could."""
    reached: Mapping[str, int]
    """The numbers of events such as elected leaders and client operations."""
    files: Mapping[FindingSource, Path]
    """The wire, the history if there is one, and what the harness has printed."""
    unusual: frozenset[str]
    """All unusual conditions of the target; see `model_check.findings.races`."""
    options: Mapping[str, str] = field(default_factory=dict)
    """The options that are needed, besides the seed, to repeat the run."""
    settings: Sequence[SettingValue] = ()
    world: WorldRun | None = None
    """The checks and the schedule, if the world has made the run."""
    milestones: frozenset[str] = frozenset()
    manner: RunManner = _USUAL

    @property
    def changed_options(self) -> frozenset[str]:
        """The options of the settings that are not at their defaults."""
        return frozenset(setting.option for setting in changed_settings(self.settings))

    def discard(self) -> None:
        """Delete its files."""
        for path in self.files.values():
            path.unlink(missing_ok=True)


def varied(seed: int, variation: int) -> int:
    """Return a seed with the settings and kinds of faults of ``seed``, but another schedule.

    >>> varied(7, 0), varied(7, 1) - 2**40
    (7, 7)
    """
    return seed ^ (variation << _SETTINGS_BITS)


def start_run(
    harness: Harness,
    spec: RunSpec,
    work_directory: Path,
    options: Mapping[str, str] | None = None,
    schedule: RunSchedule | None = None,
    settings: Mapping[str, object] | None = None,
) -> EndedRun:
    """Make a run without checking it. ``settings`` are further variables for the harness.

    Raises:
        RefusedSettings: if the harness does not take the options, or the world the adapter.
        AdapterError: if the adapter cannot set up the cluster.
    """
    binary, *arguments = harness.command
    program = ClusterProgram(
        binary=Path(binary),
        arguments=tuple(arguments),
        root=work_directory,
        is_virtual=True,
        has_own_limits=harness.is_world,
        directory=harness.directory,
        writable=harness.writable if harness.is_world else None,
        sharing=(harness.identity, harness.date, harness.disk_model),
    )
    variables = {"OPTIONS": msgspec.json.encode(options or {}).decode(), **(settings or {})}
    if harness.is_world:
        scene, way = scene_of(spec.seed) or ("", 0)
        variables |= {
            "SCENE": scene,
            "WAY": way,
            "SERVERS": harness.servers,
            "SNAPSHOTS": int(harness.may_snapshot),
            "SHORT_VALUES": int(not harness.takes_long_values),
            "ANY_WORK": int(harness.takes_any_work),
            "OUTLIVES_THREADS": int(harness.outlives_threads),
            "SCHEDULE": "",
            "CONTROL": variables.get("CONTROL", ""),
            "DATE": round(harness.date.timestamp() * 1e6),
            "DISK_MODEL": harness.disk_model,
            "LOG_FILES": msgspec.json.encode(harness.log_files).decode(),
            "BASE": msgspec.json.encode(harness.base_adapter).decode() * bool(harness.base_adapter),
        }
    file = work_directory / f"{spec.name}.schedule"
    if schedule:
        file.write_bytes(msgspec.json.encode(schedule._asdict()))
        variables["SCHEDULE"] = file
    ended = run_once(program, spec, variables, work_directory, Event())
    file.unlink(missing_ok=True)
    for text in ended.notes.get("bad_item", ()):
        raise BadSchedule(msgspec.json.decode(text))
    # A system call that is not modelled may explain the refusal. The run then has no verdict.
    if excused_refusal(ended, harness.kit):
        return ended
    for text in ended.notes.get("refused", ()):
        raise _refused(text, harness, ended)
    for text in ended.notes.get("set_up_failed", ()):
        if variables.get("OUTPUT") == 0:  # the same run fails again, and keeps the output
            start_run(harness, spec, work_directory, options, schedule, variables | {"OUTPUT": 1})
        problem = printable(" ".join(msgspec.json.decode(text).split()))
        reason = f"with seed {spec.seed}, the adapter's set_up_cluster {abridged(problem, 800)}"
        raise with_last_lines(AdapterError, reason, ended)
    return ended


def _refused(note: str, harness: Harness, ended: EndedRun) -> TargetError:
    """Return the error for a ``note`` of the kind ``refused``."""
    if not harness.is_world:
        return RefusedSettings(msgspec.json.decode(note) if note.startswith('"') else note)
    refusal = read_refusal(note)
    if harness.is_program and refusal.advice == FINISH_START:  # it has no stack that could tell why
        return with_last_lines(RefusedSettings, refusal.worded(harness.kit), ended)
    error = RefusedSettings(refusal.worded(harness.kit))
    error.problem = refusal.problem
    return error


def with_last_lines(kind: type[TargetError], reason: str, ended: EndedRun) -> TargetError:
    """Return an error for this ``reason``, whose notes are the last output of each server."""
    error = kind(f"{reason}. The servers' last output:")
    last = dict[str, list[str]]()
    for line in _OUTPUT_LINE.finditer(ended.output()):
        last.setdefault(line["server"], []).append(line[0])
    shown = [line for server in sorted(last, key=int) for line in last[server][-_LAST_LINES:]]
    for text in shown or ["none"]:
        error.add_note(f"  {abridged(printable(text), 300)}")
    return error


def run_and_check(
    harness: Harness,
    seed: int,
    work_directory: Path,
    unusual: frozenset[str],
    options: Mapping[str, str] | None = None,
    manner: RunManner = _USUAL,
) -> HarnessRun:
    """Make and check the run of this seed, with its files in ``work_directory``. The ``options``
    pin settings that the seed would otherwise choose.

    Raises:
        TargetError: if the harness cannot work.
    """
    spec = RunSpec(seed=seed, is_calm=manner.is_calm)
    settings = {}
    if harness.is_world:  # the servers' output shows the known bugs of a dependency
        settings["OUTPUT"] = int(manner.is_detailed or bool(dependency_bugs(harness.program)))
    start = partial(start_run, harness, spec, work_directory, options, manner.schedule, settings)
    first = records_of(start()) if manner.is_repeated else None
    ended = start()
    world = None
    history = ended.wire.with_suffix(".history.ndjson")
    if harness.is_world:
        with without_garbage_collection():
            judged = judge_run(ended, harness, history, is_detailed=manner.is_detailed)
        found, reasons, reached, world = judged
        milestones = judged.world.milestones
        found = [with_dependency_bug(it, ended.printed, harness.program) for it in found]
        if first is not None and not ended.stopped_by:
            difference = first_difference(seed, first, records_of(ended))
            world = replace(world, is_repeated=True, difference=difference)
    else:
        wire = check_wire_file(ended.wire)
        found, reasons, reached = _judge_library_run(ended, wire, history)
        milestones = frozenset(wire.milestones)
    files: dict[FindingSource, Path] = {"wire": ended.wire, "harness": ended.printed}
    if history.exists():
        files["history"] = history
    conditions = [msgspec.json.decode(text) for text in ended.notes.get("condition", ())]
    reached |= {f"runs with {condition['name']}": 1 for condition in conditions}
    reached["recoveries"] = int("recovered" in ended.notes)
    found = [_with_conditions(finding, conditions, unusual) for finding in found]
    findings = list(_independent_findings(found, unusual))
    inconclusive_reason = "" if any(map(_corrupts, findings)) else next(filter(None, reasons), "")
    if harness.upgrades(seed) and world and world.schedule:
        # Until the first upgrade, only the base, the build before the user's change, has run.
        # ``at`` is in nanoseconds, and a finding's time in milliseconds.
        times = (item["at"] / 1e6 for item in world.schedule.items if item["kind"] == UPGRADE)
        upgraded = min(times, default=inf)
        findings = [finding for finding in findings if finding.time >= upgraded]
    return HarnessRun(
        seed=seed,
        findings=findings,
        inconclusive_reason=inconclusive_reason,
        reached=reached,
        files=files,
        unusual=unusual,
        options=options or {},
        settings=msgspec.json.decode(
            ended.notes.get("settings", ["[]"])[0], type=list[SettingValue]
        ),
        world=world,
        milestones=milestones,
        manner=manner,
    )


def _judge_library_run(
    ended: EndedRun, wire: WireVerdict, history_file: Path
) -> tuple[list[RunFinding], list[str], dict[str, int]]:
    """Return all findings in the run of a library's own harness, the reasons why it could not be
    checked in full, and the counts of its events."""
    found = [
        *map(wire_finding, wire.findings),
        *harness_findings(ended),
        *map(step_finding, broken_steps(ended.notes.get("step", ()))),
        *crash_findings(ended, wire.lines),
    ]
    # `reading` lists the kinds of messages seen. A cluster of one member sends no requests.
    has_requests = any(reading.method for reading in wire.reading)
    # A membership change that the messages may hide leaves no doubt here, since the steps of the
    # servers show all quorums.
    reasons = [
        reason for reason in wire.reasons if has_requests and reason not in wire.hidden_changes
    ]
    reasons += [*ended.notes.get("cut", ()), ended.stopped_by]
    reached = event_counts(wire)
    if noted := ended.notes.get("history"):
        history = _checked_history(noted, history_file)
        found += history_findings(history)
        is_ordered = verdict_of(history) == "linearizable"
        if is_ordered and (reads := ended.notes.get("unconfirmed")):
            found = _with_stale_read(found, [noted[0], reads[0]], history_file)
        if verdict_of(history) == "undecided":
            reasons.append("its history is too hard to check")
        reached["operations"] = history.operations
    return found, reasons, reached


def _corrupts(finding: RunFinding) -> bool:
    """Return whether correct code may break further rules after this finding."""
    rule = finding.rule
    # A `limit` is a stall that the library does not promise to avoid.
    return not (risks_no_data(rule) or is_promise(rule) or rule in _LATENT or finding.limit)


def _time_order(finding: RunFinding) -> tuple[float, ...]:
    """Return the key that sorts findings by line, and within a line by how likely they came first.

    The order is `_FALSE_REQUESTS`, the wire's other findings by severity, and then the rest.
    """
    severity = rank(finding.rule) if finding.judge == "wire" else sys.maxsize
    return finding.time, finding.line, finding.rule not in _FALSE_REQUESTS, severity


def _may_be_consequence(later: RunFinding, unusual: frozenset[str], *, of: RunFinding) -> bool:
    """Return whether ``later`` can count as a consequence of the finding ``of``.

    The harness or a client must have observed ``later``, and it must be neither a broken promise
    nor a symptom, which have causes of their own. ``of`` must not be a stall. No unusual condition,
    such as a torn write, may lie between the two, since that may be the real cause. In a run of
    the world, which may have no other judge, the wire counts unless ``of`` is a false request.
    """
    # Only the findings of the world have `moments`.
    trusts_wire = bool(later.moments) and of.rule not in _FALSE_REQUESTS
    further = later.signature.needs - of.signature.needs
    is_seen = (
        later.rule in CONSEQUENCES
        and (trusts_wire or later.judge != "wire")
        and not (later.promise or later.symptom)
    )
    return is_seen and of.rule != PROGRESS and further.isdisjoint(unusual)


def _independent_findings(found: list[RunFinding], unusual: frozenset[str]) -> Iterator[RunFinding]:
    """Yield the findings up to the first that corrupts the run, which gets its worst consequence.

    For example, a second vote in a term and then two leaders make one finding: VOTE-ONCE, with the
    consequence ElectionSafety.
    """
    found = sorted(found, key=_time_order)
    for position, finding in enumerate(found):
        later = [
            other for other in found[position:] if _may_be_consequence(other, unusual, of=finding)
        ]
        worst = min(later, key=lambda other: rank(other.rule), default=None)
        if worst and _corrupts(finding) and rank(worst.rule) < rank(finding.rule):
            harm = worst if worst.moments else None
            finding = replace(finding, consequence=(worst.rule, worst.line), harm=harm)
        yield replace(finding, later_rules=frozenset(other.rule for other in later))
        if _corrupts(finding):
            return


def _with_conditions(
    finding: RunFinding, conditions: list[dict[str, Any]], unusual: frozenset[str]
) -> RunFinding:
    """Return the finding with the conditions that the run had met by its line."""
    met = frozenset(
        condition["name"] for condition in conditions if condition["line"] <= finding.line
    )
    if finding.symptom:
        met = met.difference(unusual)
    return replace(finding, signature=replace(finding.signature, needs=met))


def _with_stale_read(found: list[RunFinding], noted: list[str], path: Path) -> list[RunFinding]:
    """Return ``found``, with a stale read as the consequence of its READ-CONFIRMED finding, if any.

    The harness keeps reads that no majority confirmed out of the history. ``noted`` includes them,
    so if only this history is not linearizable, such a read was stale.
    """
    for stale in history_findings(_checked_history(noted, path)):
        causes = [
            finding
            for finding in found
            if finding.rule == _UNCONFIRMED and finding.line <= stale.line
        ]
        if len(causes) == 1:
            harmful = replace(causes[0], consequence=(stale.rule, stale.line))
            return [harmful if finding is causes[0] else finding for finding in found]
    return found


def _checked_history(noted: list[str], path: Path) -> JudgedHistory:
    """Write the operations in the ``noted`` JSON lists to ``path``, and check linearizability."""
    lists = (msgspec.json.decode(text, type=list[msgspec.Raw]) for text in noted)
    return checked_history((bytes(operation) for each in lists for operation in each), path)
