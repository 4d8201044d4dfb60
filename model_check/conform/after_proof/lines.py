"""Ranks the lines of a Python Raft at which to look for the bug that a run has shown.

Each executed statement begins with its score from `statements`. That is multiplied

- if it is a *suspect* of the proof: a line that is particular to the failing paths;
- if the `experiments` show that the violation depends on it, and much more if a small change of it
  avoids the violation and alters few passing steps.

Two kinds of statements then inherit a score, since no small change may correct them: one that
computes a variable for a suspicious statement, and the last write of what a restart has lost.

The site of a crash comes first. The places of `model_check.locating` fill up the list.
"""

import math
from collections.abc import Mapping, Sequence
from contextlib import closing
from pathlib import Path

from msgspec import structs

from model_check.building.probed import ProbedBuild
from model_check.conform.after_proof.changes import Statement
from model_check.conform.after_proof.experiments import Observations, observations_of
from model_check.conform.after_proof.histories import FailingHistory, passing_requests
from model_check.conform.after_proof.statements import statement_scores
from model_check.findings.location import CauseLocation, CodePlace
from model_check.locating.locator import MOST_FUNCTIONS, Evidence, Locator
from model_check.proof.adapter.result import CodeLine
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.support.deadline import Deadline

EXPERIMENT_SECONDS = 8.0
"""The time limit on the experiments; at most half of the remaining budget."""
SUSPECT = 0.5
"""The proof's first suspect gains this share of its score, the second half as much, and so on."""
CAUSE = 1.5
"""The factor for a statement on which the violation depends."""
LATENT = 3.0
"""That for one in an earlier step, whose effect stays hidden until the failing step."""
IDLE = 0.3
"""That for one in the failing step that has no effect."""
HARM_EXPONENT = 0.4
HARMLESS = 4.0
"""The score of a statement with a rescuing variant is divided by ``harm ** HARM_EXPONENT``, and
gets this factor if the variant alters no passing step."""
FEEDS = 0.5
"""The share that a statement inherits from one that reads its variable."""
LONGEST_REASON = 60
"""The characters of a change that a place may quote."""
_LOST_FIELDS = {"RESTART-TERM": "current_term", "RESTART-VOTE": "voted_for", "RESTART-LOG": "log"}


def combined_location(
    locator: Locator,
    evidence: Evidence,
    result: ReplayResult,
    suspects: Sequence[CodeLine],
    deadline: Deadline,
) -> CauseLocation:
    """Return the places for the ``evidence`` of ``result``, given the proof's ``suspects``."""
    location = locator.location(evidence)
    if evidence.run is None:
        return location
    build = locator.build
    code = build.suspect_code(frozenset[int]().union(*evidence.run.steps))
    scores = {
        it: score * _suspicion(it, build.root, suspects)
        for it, score in statement_scores(build.table, evidence, result.findings[0]).items()
        if code(it.place.file, it.place.name) and not build.only_drives_the_raft(it.place.file)
    }
    observed = _observations(_ranked(scores), build, result, deadline)
    for statement, observations in observed.items():
        scores[statement] *= _factor(observations)
    scores = _inherited(scores, observed)
    places = {it: _place_of(it, observed.get(it)) for it in scores}
    ranked = _ranked(scores)
    if result.breach and (writer := _lost_write(result.breach.rule.id, observed, scores)):
        ranked.insert(1, writer)
        places[writer] = structs.replace(writer.place, reason="writes what the restart loses")
    distinct: dict[tuple[str, int], CodePlace] = {}
    for place in (*location.stack[:1], *(places[it] for it in ranked), *location.functions):
        distinct.setdefault((place.file, place.line), place)
    return structs.replace(location, functions=[*distinct.values()][:MOST_FUNCTIONS])


def _ranked(scores: Mapping[Statement, float]) -> list[Statement]:
    return sorted(scores, key=lambda it: -scores[it])


def _suspicion(statement: Statement, root: Path, suspects: Sequence[CodeLine]) -> float:
    """Return the factor for the rank of ``statement`` among the ``suspects``."""
    for rank, line in enumerate(suspects, start=1):
        path = root / statement.place.file
        if line.number in statement.lines and Path(line.file).resolve() == path.resolve():
            return 1 + SUSPECT / rank
    return 1


def _observations(
    statements: Sequence[Statement], build: ProbedBuild, result: ReplayResult, deadline: Deadline
) -> dict[Statement, Observations]:
    """Return the results of the experiments; none if the adapter does not lend itself to them."""
    setup, left = result.setup, deadline.left
    end = Deadline(EXPERIMENT_SECONDS if left is None else min(EXPERIMENT_SECONDS, left / 2))
    if not end.left:
        return {}
    try:
        with closing(AdapterServers(setup)) as servers:
            failing = FailingHistory(result.findings[0], setup, servers.reader)
            histories = failing, passing_requests(servers)
        return observations_of(statements, build.root, setup.adapter, histories, end)
    except AdapterFailed:
        return {}


def _factor(observations: Observations) -> float:
    factor: float = LATENT if observations.step and observations.is_latent else 1
    if rescue := observations.rescue:
        factor *= CAUSE / math.pow(rescue.harm, HARM_EXPONENT)
        return factor * (HARMLESS if rescue.is_harmless and not rescue.change.is_removal else 1)
    if observations.is_idle and not observations.step:
        return IDLE
    return factor * (CAUSE if observations.is_cause else 1)


def _inherited(
    scores: Mapping[Statement, float], observed: Mapping[Statement, Observations]
) -> dict[Statement, float]:
    """Return the ``scores`` after the likeliest statements have passed theirs on. One that nearly
    has a correction passes nothing on."""
    corrected = {it for it, seen in observed.items() if seen.rescue and seen.rescue.is_harmless}
    new = {**scores}
    for caller in _ranked(new)[:MOST_FUNCTIONS]:
        if caller not in corrected and (returns := [it for it in new if it.decides(caller)]):
            new |= {it: max(new[it], scores[caller]) for it in returns}
            new[caller] *= FEEDS**2
    for reader in _ranked(new)[:MOST_FUNCTIONS]:
        if reader not in corrected:
            new |= {it: max(new[it], FEEDS * new[reader]) for it in new if it.feeds(reader)}
    return new


def _lost_write(
    rule: str, observed: Mapping[Statement, Observations], scores: Mapping[Statement, float]
) -> Statement | None:
    """Return the statement that has last written the field whose loss breaks ``rule``, if any."""
    field = _LOST_FIELDS.get(rule)
    writers = [it for it, seen in observed.items() if seen.step and field in seen.writes]
    return min(
        writers,
        key=lambda it: (observed[it].step, it.is_condition, not it.stores, -scores[it]),
        default=None,
    )


def _place_of(statement: Statement, observations: Observations | None) -> CodePlace:
    """Return the place of ``statement``, or of its part whose change is nearly a correction."""
    rescue = observations.rescue if observations else None
    if not (rescue and rescue.is_harmless):
        return statement.place
    change = str(rescue.change)
    reason = f"the step passes {change if len(change) <= LONGEST_REASON else 'with a small change'}"
    return structs.replace(statement.place, line=rescue.change.old.lineno, reason=reason)
