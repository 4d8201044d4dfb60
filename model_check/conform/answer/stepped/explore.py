"""The summary of ``raft-ref conform explore``.

That command explores all states of a user's Raft within bounds. The *summary* is the part of its
answer that says what was explored, and why a result is inconclusive. A step that seems to break a
rule counts only once a run of the whole cluster leads to it. Until then the rule is *suspected*, or
*unresolved* if the search for that run was stopped.
"""

from collections.abc import Iterator

from model_check.conform.answer.stepped.summary import (
    CHECK_ADAPTER,
    SearchSummary,
    notes_on_setup,
    notes_on_stop,
    notes_on_unconfirmed,
    rules_row,
)
from model_check.explain.advice import advice_after_stop
from model_check.explain.bounds import bounds_caveat
from model_check.explain.exploration import (
    describe_engine,
    describe_figures,
    describe_stop,
    reached_rows,
    warnings,
)
from model_check.explain.notes import Note, notes_on_unsent
from model_check.stepped.coverage import Untested, describe_shortfalls
from model_check.stepped.describe import server_name
from model_check.stepped.exploring.exploration import Conformance
from model_check.support.stop_reason import limit_of


def explore_summary(result: Conformance) -> SearchSummary:
    """Return the bounds and the size of the exploration."""
    found = result.exploration
    setup = result.setup
    rules = rules_row(
        setup, result.unjudged, result.steps_judged, sent=result.sent, provided=result.provided
    )
    local_states = f"{result.local_states:,} local states"
    calls = f"{result.adapter_calls:,} steps asked of the adapter"
    has_disk = "disk" not in result.hidden
    return SearchSummary(
        reason=_reason_without_findings(result),
        checked=f"{found.states:,} states",
        rows=[
            ("explored", describe_figures(found)),
            ("by", describe_engine(result.engine, found, local_states, calls)),
            ("properties", ", ".join(result.judged)),
            rules,
            *reached_rows(found.reached, result.milestones),
        ],
        caveats=[bounds_caveat(setup.space, of_our_core=False, has_disk=has_disk)],
        notes=[*_notes(result), *notes_on_setup(setup)],
        advice="raise --max-term or --max-log; raft-ref conform tries long random runs",
        advice_if_undecided=_advice_if_inconclusive(result),
    )


def _advice_if_inconclusive(result: Conformance) -> str:
    stopped_by = result.exploration.stopped_by
    if result.growth is not None:
        return (
            "if that cannot influence the server, leave it out of the fingerprint and the "
            "payloads; otherwise limit the event, as with --max-heartbeats"
        )
    if stopped_by is None and result.unresolved:
        stopped_by = result.unresolved[0].stopped_by
    if stopped_by is None and any(isinstance(it, Untested) for it in result.shortfalls):
        return "raft-ref conform tries long random runs, and needs no bounds"
    if limit_of(stopped_by) in ("states", "memory", "beam"):
        return "let it explore every state, or choose smaller bounds"
    return advice_after_stop(
        stopped_by,
        "choose smaller bounds" if stopped_by and result.exploration.states else CHECK_ADAPTER,
    )


def _reason_without_findings(result: Conformance) -> str:
    """Return the words that follow the verdict in the headline if there are no findings."""
    if result.verdict == "inconclusive":
        return _inconclusive_reason(result)
    return "everything within the bounds was explored, and nothing is violated"


def _inconclusive_reason(result: Conformance) -> str:
    if result.unconfirmed is not None:
        return f"stopped by {result.exploration.stopped_by}, before a finding could be reproduced"
    if result.growth is not None and result.exploration.stopped_by is not None:
        return f"{result.growth}; no violation in what was explored"
    if result.exploration.stopped_by is not None:
        return describe_stop(result.exploration)
    if not (result.unresolved or result.suspected):
        return describe_shortfalls(result.shortfalls)
    if not result.unresolved:
        rules = ", ".join(result.suspected)
        return f"nothing else is violated, but {rules} may be broken, which was not looked into"
    unresolved = result.unresolved[0]
    potential = unresolved.potential_violation
    return (
        f"{server_name(potential.node)} would break {potential.rule.id} "
        f"({potential.broken}), if a run of the cluster can bring it there; "
        f"looking for one was stopped by {unresolved.stopped_by}"
    )


def _notes(result: Conformance) -> Iterator[Note]:
    if result.suspected and result.findings:
        yield Note(f"{', '.join(result.suspected)} may be broken, too; fix the others first")
    if result.findings:
        yield from notes_on_stop(result.exploration.stopped_by)
    if result.findings and result.growth is not None:
        yield Note(str(result.growth))
    yield from notes_on_unconfirmed(result.unconfirmed)
    if result.other_failures:
        yield Note(f"{result.other_failures} more kinds of failed steps are not shown")
    for shortfall in result.shortfalls:
        yield Note(str(shortfall))
    yield from warnings(result.exploration, result.vacuous)
    if result.verdict == "conforms":
        yield from notes_on_unsent(result.without_messages, result.vacuous, result.unjudged)
