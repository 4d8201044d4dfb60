"""Ranks the lines of a Python Raft at which to look for a bug that a proof and a run have shown.

Four sources are combined, the first three by the weighted sum of their reciprocal ranks:

- the ranking of the run's `statements`;
- the proof's *suspects*, the lines that are most particular to its failing paths;
- the places of `model_check.locating`, which say what the server has done;
- the lines with a constant that the shortened run has needed, such as ``term > 100`` for a run that
  ends in term 101.

A line counts only if the run has executed it. The site of a crash comes first, and the Raft's lines
come before those of its adapter.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from math import sqrt
from pathlib import Path

from msgspec import structs

from model_check.building.probed import ProbedBuild
from model_check.conform.after_proof.aims import quantities_of
from model_check.conform.after_proof.constants import DECISIVE, CodeConstant
from model_check.conform.after_proof.statements import blocks_by_line, ranked_statements
from model_check.encoding.messages import understood
from model_check.findings.location import CauseLocation, CodePlace
from model_check.kernel.actions import Deliver, Occur
from model_check.locating.locator import MOST_FUNCTIONS, Evidence, Locator
from model_check.proof.adapter.result import CodeLine
from model_check.simulator.aimed.aim import Quantity
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.observed import AdapterReplay
from raft_ref import AppendEntries, ClientRequest, HeartbeatTimeout, Restart

LEAST_NEEDED = 8
"""A run may reach a smaller size without any need for it."""
MOST_ABOVE = 4
EXCESS_SHARE = 0.05
"""A shortened run may pass a size that it needs by this distance, and this share of the size. A
long run is not shortened completely."""
NEEDED_SCORE = 2.5
"""The score of a line with a needed constant."""
STATEMENT_SCORE = 1.0
SUSPECT_SCORE = 0.25
FUNCTION_SCORE = 0.1
"""The scores of the first place of each ranking. The second gets half, and so on."""


def combined_location(
    locator: Locator,
    evidence: Evidence,
    finding: ReplayedViolation,
    suspects: Sequence[CodeLine],
    constants: Sequence[CodeConstant],
) -> CauseLocation:
    """Return the places for the ``evidence`` of ``finding``, given the ``suspects`` and the
    ``constants`` of the proof."""
    location = locator.location(evidence)
    if evidence.run is None:
        return location
    executed = _ExecutedLines(locator.build, frozenset[int]().union(*evidence.run.steps))
    statements = ranked_statements(locator.build.table, evidence, finding)
    needed = _needed_places(_needs(constants, finding.run), executed, statements)
    rankings = (
        (FUNCTION_SCORE, location.functions),
        (SUSPECT_SCORE, [*filter(None, map(executed.place_of, suspects))]),
        (STATEMENT_SCORE, [*filter(executed.is_of_raft, statements)]),
    )
    ranked = [
        (place, score / rank)
        for score, ranking in rankings
        for rank, place in enumerate(ranking, start=1)
    ]
    places: dict[tuple[str, int], CodePlace] = {}
    scores = defaultdict[tuple[str, int], float](float)
    for place, score in (*needed, *ranked):
        places.setdefault((place.file, place.line), place)
        scores[place.file, place.line] += score
    site = [(frame.file, frame.line) for frame in location.stack[:1]]

    def order(key: tuple[str, int]) -> tuple[bool, bool, float]:
        return key not in site, not executed.is_of_raft(places[key]), -scores[key]

    best = sorted(places, key=order)[:MOST_FUNCTIONS]
    return structs.replace(location, functions=[places[key] for key in best])


def _needed_places(
    needs: Iterable[tuple[CodeConstant, float]],
    executed: _ExecutedLines,
    statements: Sequence[CodePlace],
) -> list[tuple[CodePlace, float]]:
    """Return the lines of the needed constants with their scores. A batch size may stand in many
    correct lines, so only the likeliest gets its full score."""
    ranks = {place: rank for rank, place in enumerate(statements)}
    scored = [
        (place, constant, NEEDED_SCORE * sqrt(certainty * constant.weight / DECISIVE))
        for constant, certainty in needs
        if (place := executed.place_of(constant.line))
    ]
    scored.sort(key=lambda it: (-it[2], ranks.get(it[0], len(ranks))))
    return [
        (structs.replace(place, reason=_reason(constant)), score / rank)
        for rank, (place, constant, score) in enumerate(scored, start=1)
    ]


class _ExecutedLines:
    """The lines of ``build`` that are in the executed ``blocks``."""

    def __init__(self, build: ProbedBuild, blocks: frozenset[int]) -> None:
        self._build = build
        self._names = {(build.root / name).resolve(): name for name in build.table.sources}
        self._code = build.suspect_code(blocks)
        owners = blocks_by_line(build.table)
        self._lines = {line for line, block in owners.items() if block in blocks}

    def place_of(self, line: CodeLine) -> CodePlace | None:
        """Return ``line`` with the names that the locator uses; None if it was not executed."""
        file = self._names.get(Path(line.file).resolve(), "")
        if (file, line.number) not in self._lines:
            return None
        function = self._build.table.function_at(file, line.number)
        return CodePlace(name=function.name, file=file, line=line.number) if function else None

    def is_of_raft(self, place: CodePlace) -> bool:
        """Return whether ``place`` is in the Raft itself, and not in its adapter."""
        is_adapter = self._build.only_drives_the_raft(place.file)
        return self._code(place.file, place.name) and not is_adapter


def _reason(constant: CodeConstant) -> str:
    if isinstance(constant.value, str):
        return "tests for a command of the run"
    return f"uses {constant.value}, which the run reaches"


def _needs(
    constants: Sequence[CodeConstant], run: AdapterReplay
) -> Iterator[tuple[CodeConstant, float]]:
    """Yield each constant that ``run`` seems to need, with a certainty of at most 1."""
    sizes = _sizes_of(run)
    events = (moment.action.event for moment in run.moments if isinstance(moment.action, Occur))
    commands = {event.command for event in events if isinstance(event, ClientRequest)}
    for constant in constants:
        value = constant.value
        if value in commands:
            yield constant, 1
        elif isinstance(value, int) and value >= LEAST_NEEDED:
            factors = quantities_of(constant)
            largest = value * (1 + EXCESS_SHARE) + MOST_ABOVE
            reached = [it for it in factors if value - 1 <= sizes[it] <= largest]
            if reached:
                yield constant, max(factors[quantity] for quantity in reached)


def _sizes_of(run: AdapterReplay) -> dict[Quantity, int]:
    """Return the greatest value of each quantity in ``run``."""
    states = [moment.outcome.state for moment in run.moments if moment.outcome]
    actions = [moment.action for moment in run.moments]
    events = Counter((it.node, type(it.event)) for it in actions if isinstance(it, Occur))
    delivered = [action.message for action in actions if isinstance(action, Deliver)]
    appends = (it for it in map(understood, delivered) if isinstance(it, AppendEntries))
    deliveries = Counter((message.destination, message.kind) for message in delivered)

    def most_of(kind: type) -> int:
        return max((count for (_, it), count in events.items() if it is kind), default=0)

    return {
        "term": max((state.current_term for state in states), default=0),
        "index": max((state.log.last_index for state in states), default=0),
        "batch": max((len(message.entries) for message in appends), default=0),
        "heartbeats": most_of(HeartbeatTimeout),
        "restarts": most_of(Restart),
        "deliveries": max(deliveries.values(), default=0),
    }
