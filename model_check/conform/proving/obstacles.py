"""Words for what has kept one size of cluster from being proved, in the terms of the user's code.

An *obstacle* is code that the prover refuses, a goal that fails without a real run, or a failure of
the prover's process. Each has rows for the default output, and a section with all that is known.
"""

import linecache
import os
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import NamedTuple

from model_check.conform.proving.messages import WorkerFailure
from model_check.conform.proving.outcome import ProofOutcome
from model_check.explain.severity import rule_row
from model_check.output.answer import Row, Section
from model_check.output.rows import count
from model_check.proof.adapter.result import CodeLine, ExampleStep, FailedGoal, Refusal, SizeProof
from raft_ref.support.text import abridged, listed

MOST_FIELDS = 24
"""The fields of a state that the default output shows."""
MOST_SUSPECTS = 3
MOST_PLACES = 3
CANNOT_FOLLOW = "the prover cannot follow "


class Obstacle(NamedTuple):
    """One reason why a size is not proved."""

    summary: str
    rows: Sequence[Row]
    details: Section
    remedy: str = ""
    """That of a refusal."""


def obstacles_of(outcome: ProofOutcome) -> list[Obstacle]:
    """Return the obstacles of all sizes, each once, at the smallest size that has it. Refusals come
    first, since the proof cannot succeed before they are gone."""
    source = _Source(outcome.directory)
    by_kind: dict[str, dict[Refusal, None]] = {}
    for refusal in (each for proof in outcome.proofs for each in proof.refusals):
        by_kind.setdefault(refusal.what, {})[refusal] = None
    found = [_refused([*alike], source) for alike in by_kind.values()]
    found += (_worker_failed(failure, source) for failure in outcome.failures.values())
    found += (_failed(goal, proof, source) for proof in outcome.proofs for goal in proof.failed)
    distinct: dict[str, Obstacle] = {}
    for obstacle in found:
        distinct.setdefault(obstacle.summary, obstacle)
    return [*distinct.values()]


class _Source(NamedTuple):
    """Names and quotes the lines of a program that has run in ``directory``."""

    directory: str

    def place(self, line: CodeLine) -> str:
        return f"{self._name(line.file)}:{line.number}"

    def brief(self, line: CodeLine) -> str:
        return f"{line.function} ({self.place(line)})"

    def text(self, line: CodeLine) -> str:
        return linecache.getline(os.path.join(self.directory, line.file), line.number).strip()

    def listing(self, lines: Sequence[CodeLine]) -> list[str]:
        width = max((len(self.place(line)) for line in lines), default=0)
        return [f"    {self.place(line):{width}}  {self.text(line)}" for line in lines]

    def path(self, lines: Sequence[CodeLine]) -> str:
        """Return the lines by function, such as ``step (raft.py:60, 62) > vote (raft.py:91)``."""
        calls = []
        for (file, function), group in groupby(lines, lambda line: (line.file, line.function)):
            numbers = ", ".join(str(number) for number, _ in groupby(it.number for it in group))
            calls.append(f"{function} ({self._name(file)}:{numbers})")
        return " > ".join(calls)

    def traceback(self, stack: Sequence[CodeLine]) -> Iterator[Row]:
        for index, line in enumerate(stack):
            yield "" if index else "traceback", f"{self.brief(line)}: {self.text(line)}"

    def _name(self, file: str) -> str:
        path = os.path.normpath(os.path.join(self.directory, file))
        relative = os.path.relpath(path)
        return path if relative.startswith(os.pardir) else relative


def _refused(alike: Sequence[Refusal], source: _Source) -> Obstacle:
    """Return the obstacle of one kind of code, which may be in several lines."""
    refusal = alike[0]
    line = refusal.line
    places = [source.place(each.line) for each in alike if each.line]
    where = f" at {listed(places, MOST_PLACES)}" if places else ""
    rows = [
        ("refused", f"{refusal.what}, in {source.brief(line)}" if line else refusal.what),
        ("source", source.text(line) if line else ""),
        ("remedy", refusal.remedy),
    ]
    summary = f"{CANNOT_FOLLOW}{refusal.what}{where}"
    others = source.listing([each.line for each in alike[1:] if each.line])
    return Obstacle(
        summary, rows, Section(title="Refused", rows=rows, lines=others), refusal.remedy
    )


def _worker_failed(failure: WorkerFailure, source: _Source) -> Obstacle:
    rows = [*source.traceback(failure.stack), ("remedy", failure.remedy)]
    details = Section(title=failure.reason, rows=rows, lines=failure.output.splitlines())
    return Obstacle(abridged(failure.reason, 200), rows, details)


def _failed(goal: FailedGoal, proof: SizeProof, source: _Source) -> Obstacle:
    if goal.rule:
        summary = f"{goal.rule} is not proved"
    else:
        where = f" at {source.place(goal.traceback[-1])}" if goal.traceback else ""
        summary = f"an exception{where} is not excluded ({goal.error})"
    example = goal.example
    fields = _assignments(example.fields) if example else []
    step = (
        _step(example, proof.servers) if example else "the solver has given up, without an example"
    )
    before = [rule_row(goal.rule) if goal.rule else ("raises", goal.error or ""), ("step", step)]
    suspects = ", ".join(map(source.brief, proof.suspects[:MOST_SUSPECTS]))
    after = [*source.traceback(goal.traceback), ("look at", suspects)]
    rows = [("state", listed(fields, MOST_FIELDS)), ("path", abridged(source.path(goal.path), 400))]
    states = [
        ("state", ", ".join(fields)),
        ("reported", ", ".join(_assignments(example.state)) if example else ""),
    ]
    details = Section(
        title=f"With {count(proof.servers, 'server')}, {summary}",
        rows=[*before, *states, *after],
        lines=source.listing(goal.path),
    )
    return Obstacle(summary, [*before, *rows, *after], details)


def _step(example: ExampleStep, servers: int) -> str:
    text = f"{example.event} at S{example.server}, one of {count(servers, 'server')}"
    if example.kind is None:
        return text
    fields = ", ".join(_assignments(example.message))
    return f"{text}: {example.kind} from S{example.source}" + (f", with {fields}" if fields else "")


def _assignments(values: Mapping[str, object]) -> list[str]:
    return [f"{name} = {value}" for name, value in values.items()]
