"""The proof of progress as text: its default answer, its details, and its row in ``prove``."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import groupby

from model_check.explain.advice import advice_after_stop
from model_check.output.rows import as_rows, count
from model_check.present.text.answer import AnswerCause, AnswerRow, KeyStep, ShortAnswer
from model_check.proof.core.text import core_lines
from model_check.proof.progress.prove import LEMMAS, OpenLemma, ProgressProof
from model_check.proof.progress.runs import MOST_ELECTIONS, StuckRun
from model_check.stepped.describe import describe_event, describe_log, listed
from raft_ref import Leader, NodeState

ASSUMPTIONS = (
    "a majority stays up",
    "its messages arrive within some time d",
    "leaders send heartbeats every h",
    "election timers run longer than h + d, and then fire",
    "elections begin more than h + 3d apart",
)
OF_MINORITY = (
    "no more of its messages reach the majority, as if it were down or cut off. So a server that "
    "can send but not receive, and keeps starting elections, is not covered"
)
IN_PROSE = (
    "no solver checks the argument that joins these lemmas on single steps into the theorem, with "
    "all its timing: docs/explanation/progress.md"
)
_THEOREM = "a leader is elected, its followers catch up, and a new command is applied"


def progress_headline(proof: ProgressProof) -> str:
    """The verdict, with the theorem or the reason against it."""
    title = proof.subject.title
    if proof.stuck is not None:
        return f"violated: {title} gets stuck: {proof.stuck.lack}"
    if proof.verdict == "proved":
        return f"proved: {title} makes progress from any reachable state, without bounds"
    return f"unknown: the progress of {title} is neither proved nor refuted: {_reason(proof)}"


def _reason(proof: ProgressProof) -> str:
    if proof.open_lemmas:
        return f"the lemma {proof.open_lemmas[0].name} is not proved"
    return proof.obstacle or "it rests on the proof of safety, which fails"


def with_progress(safety: ShortAnswer, proof: ProgressProof) -> ShortAnswer:
    """The answer of ``raft-ref prove``, with a row on progress."""
    text = f"{proof.verdict}: {proof.stuck.lack if proof.stuck else _reason(proof)}"
    if proof.verdict == "proved":
        text = (
            "proved for Figure 2, by lemmas that prose joins, once timers stop competing and the "
            "minority is silent"
        )
    others = [each for each in safety.caveats if each != ("not proved", "liveness")]
    return replace(safety, caveats=[("progress", f"{text}; see prove progress"), *others])


def progress_answer(proof: ProgressProof, stopped_by: str | None = None) -> ShortAnswer:
    """The verdict, with its assumptions, or with a stuck state and the lemmas that fail."""
    solvers, is_proved = " and ".join(proof.solvers), proof.verdict == "proved"
    checked = f"{len(LEMMAS)} lemmas on the Python source, with {solvers}; " * bool(proof.goals)
    advice = "raft-ref liveness explores other features, and failed links"
    if proof.open_lemmas:
        advice = "the details state each lemma that fails"
    elif proof.safety and not is_proved and not proof.obstacle:
        advice = "the same options for raft-ref prove core --figure-2 say why safety is not proved"
    return ShortAnswer(
        headline=progress_headline(proof),
        is_pass=is_proved,
        causes=[_cause(proof.stuck)] if proof.stuck else [],
        checked=f"{checked}progress in {count(proof.runs, 'concrete run')}",
        caveats=[*_rows(proof, lemmas=1)],
        is_abridged=True,
        advice=advice_after_stop(stopped_by, advice),
    )


def progress_lines(proof: ProgressProof) -> Iterator[str]:
    """The verdict with all lemmas that fail, and all steps of a cycle."""
    yield progress_headline(proof)
    if proof.stuck is not None:
        cause = _cause(proof.stuck)
        yield from as_rows([*cause.rows, *((it.place, it.text) for it in cause.steps)])
    yield from as_rows([*_rows(proof, lemmas=len(LEMMAS))])
    if proof.safety is not None:
        yield "\nthe proof of safety, on which it rests:"
        yield from core_lines(proof.safety)


def _rows(proof: ProgressProof, lemmas: int) -> Iterator[AnswerRow]:
    if proof.verdict == "proved":
        features = ", ".join(sorted(proof.features))
        yield "theorem", _THEOREM + f"; for Figure 2, also with {features}" * bool(features)
        yield "assumed", "from some time on: " + "; ".join(ASSUMPTIONS)
        yield "minority", f"assumed: {OF_MINORITY}"
        yield "in prose", IN_PROSE
        return
    for lemma in proof.open_lemmas[:lemmas]:
        yield "not proved", f"{lemma.name} ({lemma.case}): {lemma.statement}"
        yield from _example_rows(proof, lemma)
    if others := proof.open_lemmas[lemmas:]:
        yield "nor", ", ".join(each.name for each in others)
    if proof.goals and not (proof.open_lemmas or proof.safety):
        yield "safety", "not tried; the lemmas hold, but assume it"
    if proof.safety and proof.safety.verdict != "proved" and not proof.obstacle:
        yield "safety", next(core_lines(proof.safety))


def _example_rows(proof: ProgressProof, lemma: OpenLemma) -> Iterator[AnswerRow]:
    if lemma.example is not None and proof.stuck is None:
        config, state, event = lemma.example
        peers = ", ".join(f"S{each}" for each in config.peers) or "none"
        yield "perhaps if", f"S{config.id} (peers: {peers}) is a {describe_server(state)}"
        yield "entries", describe_log(state.log) * bool(state.log.entries)
        yield "and", describe_event(config.id, event)
        yield "reachable", "not known: no concrete run has got stuck"


def describe_server(state: NodeState) -> str:
    """A server's role, term and indexes, and the terms of its entries."""
    runs = [(term, len([*own])) for term, own in groupby(it.term for it in state.log.entries)]
    terms = listed(
        runs, lambda it: f"{it[0]} ({it[1]:,} times)" if it[1] > 3 else f"{it[0]} " * it[1]
    )
    text = f"{type(state.role).__name__.lower()} in term {state.current_term:,}"
    text += f", log [{' '.join(map(str.strip, terms))}], commit index {state.commit_index:,}"
    if isinstance(role := state.role, Leader):
        for name, indexes in ("nextIndex", role.next_index), ("matchIndex", role.match_index):
            text += f", {name} " + " ".join(f"S{peer}={index}" for peer, index in indexes.items())
    return text


def _cause(stuck: StuckRun) -> AnswerCause:
    rows = [("config", ", ".join(f"{name}={value}" for name, value in stuck.settings.items()))]
    for server, state in stuck.states.items():
        is_timed = server in stuck.timed or isinstance(state.role, Leader)
        text = describe_server(state) + ("" if is_timed else "; its election timer is not running")
        rows.append((f"S{server}", text if server in stuck.majority else "is down"))
    then = "these steps repeat for ever" if stuck.following else "no timer runs, so nothing happens"
    if not stuck.is_cycle:
        then = f"{MOST_ELECTIONS} terms have passed since the faults ended; these steps are next"
    return AnswerCause(
        severity="PROGRESS BUG",
        title=f"a real run reaches this state in {stuck.steps:,} steps",
        rows=[*rows, ("then", then)],
        steps=[
            KeyStep(str(number), describe_event(*each), weight=-number)
            for number, each in enumerate(stuck.following, start=1)
        ],
    )
