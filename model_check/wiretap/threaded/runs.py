"""One run of a harness, and its findings."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from threading import Event
from typing import Any, Literal, TypeAlias

import msgspec

from model_check.findings.cost import CONSEQUENCES, rank, risks_no_data
from model_check.findings.signature import Signature
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.libraries.catalogue import LibraryError
from model_check.linearizability.check import SearchBudget
from model_check.linearizability.files import HistoryFile, read_history
from model_check.linearizability.history import Completed
from model_check.linearizability.judging import JudgedHistory, judge_history, verdict_of
from model_check.linearizability.stores.check import RefutedLines
from model_check.present.text.answer import AnswerCause, KeyStep
from model_check.present.text.linearizable_answer import history_causes
from model_check.present.text.severity import rule_row, severity_of
from model_check.wiretap.answer import wire_causes
from model_check.wiretap.files import judge_file
from model_check.wiretap.lab.edits import BuildKind
from model_check.wiretap.lab.process import CLOCK_STANDS, EndedRun, RunOrder, run_once
from model_check.wiretap.lab.program import LabProgram
from model_check.wiretap.report import WireFinding
from raft_ref.files.text import abridged

FindingSource: TypeAlias = Literal["wire", "history", "harness"]

_STALE, _UNCONFIRMED = "LinearizableReads", "READ-CONFIRMED"
_LATENT = _STALE, _UNCONFIRMED, "SNAPSHOT-KEEPS", "VOTE-STORED-WITH-TERM"
"""A run goes on correctly after these, unless a further finding shows their harm."""
_MISSTATES = "APPEND-TRUTHFUL", "APPEND-COMMIT"
"""From such a request on, the wire suggests harm that may not exist. Only the harness sees harm."""
_HISTORY_BUDGET = SearchBudget(max_states=200_000)
_PANIC = re.compile(r"^(?:panic|fatal error): (.*)", re.MULTILINE)
_FRAME = re.compile(r"^(\S+)\(.*\)\n\t(?!runtime/|harness/)\S*/(\w+\.go):(\d+)", re.MULTILINE)
_MOST_FRAMES = 5
_GOAL = "After the faults have ended, each member catches up, and each voter can commit as leader."


@dataclass(frozen=True, kw_only=True)
class RunFinding:
    """A violation in one run."""

    signature: Signature
    """It needs all the conditions that the run had met by then."""
    judge: FindingSource
    line: int
    """That of the wire at which it is proved."""
    cause: AnswerCause
    harm: tuple[str, int] | None = None
    """The worst consequence in the run from there on, with its line."""
    symptom: str = ""
    """A short name, if its key identifies it even after an unusual condition."""

    @property
    def rule(self) -> str:
        """The rule or property."""
        return self.signature.violates


@dataclass(frozen=True, kw_only=True)
class HarnessRun:
    """A run with its files."""

    seed: int
    findings: Sequence[RunFinding]
    """Those that are no consequence of an earlier one."""
    doubt: str
    """Why it was not judged in full."""
    reached: Mapping[str, int]
    files: Mapping[FindingSource, Path]
    """The wire, the history if there is one, and what the harness has printed."""
    unusual: frozenset[str]
    """All unusual conditions of the library; see `model_check.findings.races`."""

    def discard(self) -> None:
        """Delete its files."""
        for each in self.files.values():
            each.unlink(missing_ok=True)


class _NotedStep(msgspec.Struct):
    line: int
    text: str


class _NotedFinding(msgspec.Struct):
    rule: str
    key: str
    line: int
    summary: str
    format: str
    steps: list[_NotedStep]
    symptom: str


def judged_run(harness: Path, seed: int, place: Path, unusual: frozenset[str]) -> HarnessRun:
    """Make the run of this seed, with its files in ``place``.

    Raises:
        LibraryError: if the harness cannot work.
    """
    kind = BuildKind(is_test=False, is_virtual=True)
    program = LabProgram(binary=harness, root=place, folders=(), kind=kind, solution=frozenset())
    ended = run_once(program, RunOrder(seed=seed), {}, place, Event())
    files: dict[FindingSource, Path] = {"wire": ended.wire, "harness": ended.printed}
    wire = judge_file(ended.wire)
    found = [*map(_of_wire, wire.findings), *_of_harness(ended), *_of_failure(ended, wire.lines)]
    has_requests = any(each.method for each in wire.reading)  # a sole member sends none
    # Messages cannot always tell the members, but the harness checks all quorums by the disks.
    doubts = [each for each in wire.reasons if has_requests and each not in wire.hidden_changes]
    doubts += [*ended.notes.get("cut", ()), ended.stopped_by]
    reached = {name: n for name, n in wire.reached.items() if name != "servers"}
    if noted := ended.notes.get("history"):
        files["history"] = ended.wire.with_suffix(".history.ndjson")
        history = _judged_history(noted, files["history"])
        found += _of_history(history)
        if verdict_of(history) == "linearizable" and (reads := ended.notes.get("unconfirmed")):
            found = _with_stale_read(found, [noted[0], reads[0]], files["history"])
        doubts += ["its history is too hard to check"] * (verdict_of(history) == "undecided")
        reached["operations"] = history.operations
    conditions = [msgspec.json.decode(each) for each in ended.notes.get("condition", ())]
    reached |= {f"runs with {each['name']}": 1 for each in conditions}
    reached["recoveries"] = int("recovered" in ended.notes)
    findings = [
        *_independent([_with_conditions(each, conditions, unusual) for each in found], unusual)
    ]
    doubt = "" if any(map(_corrupts, findings)) else next(filter(None, doubts), "")
    return HarnessRun(
        seed=seed, findings=findings, doubt=doubt, reached=reached, files=files, unusual=unusual
    )


def _corrupts(finding: RunFinding) -> bool:
    return not (risks_no_data(finding.rule) or finding.rule in _LATENT)


def _moment(finding: RunFinding) -> tuple[int, ...]:
    """Within a line, the findings of the harness keep their order."""
    place = rank(finding.rule) if finding.judge == "wire" else sys.maxsize
    return finding.line, finding.rule not in _MISSTATES, place


def _may_be_harm(later: RunFinding, unusual: frozenset[str], *, of: RunFinding) -> bool:
    """A stall has no harm but itself, and a further unusual condition may be the real cause."""
    further = later.signature.needs - of.signature.needs
    is_seen = later.rule in CONSEQUENCES and later.judge != "wire"
    return is_seen and of.rule != PROGRESS and further.isdisjoint(unusual)


def _independent(found: list[RunFinding], unusual: frozenset[str]) -> Iterator[RunFinding]:
    """The findings up to the first that corrupts the run. After it, correct code breaks rules."""
    found = sorted(found, key=_moment)
    for at, each in enumerate(found):
        later = [it for it in found[at:] if _may_be_harm(it, unusual, of=each)]
        worst = min(later, key=lambda it: rank(it.rule), default=None)
        if worst and _corrupts(each) and rank(worst.rule) < rank(each.rule):
            yield replace(each, harm=(worst.rule, worst.line))
        else:
            yield each
        if _corrupts(each):
            return


def _with_conditions(
    finding: RunFinding, conditions: list[dict[str, Any]], unusual: frozenset[str]
) -> RunFinding:
    met = frozenset(each["name"] for each in conditions if each["line"] <= finding.line)
    if finding.symptom:
        met = met.difference(unusual)
    return replace(finding, signature=replace(finding.signature, needs=met))


def _detail(text: str) -> str:
    """A diagnosis that fits other runs, too.

    >>> _detail("server 2 commits index 31, which only servers 0, 2 and 4 hold")
    'server # commits index #, which only servers # hold'
    """
    return re.sub(r"0x[0-9a-f]+|\d+((, | and )\d+)*|%[dvq]", "#", text)


def _of_wire(finding: WireFinding) -> RunFinding:
    (cause,) = wire_causes([finding], {})
    return RunFinding(
        signature=Signature(finding.rule, finding.key, detail=_detail(finding.summary)),
        judge="wire",
        line=max([finding.line, *(each.line for each in finding.messages)]),
        cause=replace(cause, rows=[each for each in cause.rows if each[0] == "rule"]),
    )


def _of_harness(ended: EndedRun) -> Iterator[RunFinding]:
    for text in ended.notes.get("finding", ()):
        noted = msgspec.json.decode(text, type=_NotedFinding)
        steps = [KeyStep(f"line {it.line}", it.text, weight=it.line) for it in noted.steps]
        if noted.rule != PROGRESS:
            steps.append(KeyStep(f"line {noted.line}", noted.summary, f"breaks {noted.rule}"))
        rule = ("goal", _GOAL) if noted.rule == PROGRESS else rule_row(noted.rule)
        yield RunFinding(
            signature=Signature(noted.rule, _detail(noted.key), detail=_detail(noted.format)),
            judge="harness",
            line=noted.line,
            symptom=noted.symptom,
            cause=AnswerCause(
                severity=severity_of([noted.rule]), title=noted.summary, rows=[rule], steps=steps
            ),
        )


def _of_failure(ended: EndedRun, lines: int) -> Iterator[RunFinding]:
    if "done" in ended.notes or ended.stopped_by not in ("", CLOCK_STANDS):
        return
    output = ended.output()
    if ended.stopped_by:
        title, stack = "a goroutine runs without end", output.partition("[running")[2]
        key = "endless-loop"
    elif panic := _PANIC.search(output):
        title, stack = f"panic: {abridged(panic[1], 200)}", output[panic.end() :]
        key = _detail(f"panic: {abridged(panic[1], 200)}")  # stays if the title is reworded
    else:
        last = abridged("".join(output.strip().splitlines()[-1:]), 200) or "no message"
        raise LibraryError(
            f"the harness has ended with code {ended.exit_code} ({last}): check the free memory "
            "and disk space, and run the command again"
        )
    frames = _FRAME.findall(stack.partition("\n\ngoroutine")[2] or stack)[:_MOST_FRAMES]
    steps = [
        KeyStep(f"{file}:{line}", f"in {function.rpartition('.')[2]}", weight=-at)
        for at, (function, file, line) in enumerate(frames)
    ]
    place = f" in {frames[0][0].rpartition('.')[2]}" if frames else ""
    yield RunFinding(
        signature=Signature(TOTALITY, key + place, detail=_detail(title) + place),
        judge="harness",
        line=lines + 1,
        cause=AnswerCause(severity="CRASH", title=title, steps=steps),
    )


def _with_stale_read(found: list[RunFinding], noted: list[str], path: Path) -> list[RunFinding]:
    """The reads that break READ-CONFIRMED are judged apart, so a stale one is its harm."""
    for stale in _of_history(_judged_history(noted, path)):
        causes = [it for it in found if it.rule == _UNCONFIRMED and it.line <= stale.line]
        if len(causes) == 1:
            harmful = replace(causes[0], harm=(stale.rule, stale.line))
            return [harmful if each is causes[0] else each for each in found]
    return found


def _judged_history(noted: list[str], path: Path) -> JudgedHistory:
    operations = [it for each in noted for it in msgspec.json.decode(each, type=list[msgspec.Raw])]
    path.write_bytes(b"".join(bytes(each) + b"\n" for each in operations))
    return judge_history(read_history([HistoryFile(path)]), _HISTORY_BUDGET)


def _of_history(history: JudgedHistory) -> Iterator[RunFinding]:
    """The harness counts the clients' time in lines of the wire, and names them by their method."""
    if isinstance(history.found, RefutedLines):
        (cause,), refused = history_causes([history]), history.found.found.impasse.refusals[0]
        assert isinstance(refused.operation, Completed)
        method = _detail(str(refused.operation.client).rpartition(" ")[2])
        title = f"a read at {refused.operation.client} returns a wrong value"
        yield RunFinding(
            signature=Signature(_STALE, f"wrong-value/{method}", detail=_detail(title)),
            judge="history",
            line=int(refused.operation.responded),
            cause=replace(cause, title=title, summary=""),
        )
