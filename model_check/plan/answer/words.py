"""The headline, the caveats and the advice on the result of a plan, and its cases for JUnit.

The *plan* is the fixed list of searches that ``check`` and ``conform`` run. Both commands build
their answers from these functions. A *caveat* is a row that weakens the verdict, such as a search
that was cut short. A *cause* is one presumed bug, with its findings.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from model_check.explain.story import joined
from model_check.findings.grouping import ViolationGroup
from model_check.output.answer import Row, SearchCase
from model_check.output.rows import count
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.answer.figures import is_random, random_runs
from model_check.plan.search import DEPTHS, ExhaustiveSearch
from model_check.plan.verdict import PlanResult
from model_check.simulator.healing.exemptions import REMEDIES
from model_check.support.caller import for_caller


def reason_without_findings[CounterexampleT](result: PlanResult[CounterexampleT]) -> str:
    """Return the words that follow the verdict in the headline if there are no findings."""
    if result.inconclusive_reason:
        return result.inconclusive_reason
    runs = random_runs(result)
    work = [f"{runs:,} random runs"] if runs else []
    work += _other_searches(result)
    return f"no violation found in {joined(work)}"


def tolerance_headline(causes: Sequence[ViolationGroup[Any]], why_incomplete: str | None) -> str:
    """Return the headline if ``--fail-on`` tolerates all ``causes``."""
    consequence = causes[0].consequence
    assert consequence is not None  # only its consequence can make a cause tolerable
    words = f"no finding is bad enough for --fail-on {consequence.fail_on}"
    if why_incomplete:
        return f"{words}, but a worse one may have been missed: {why_incomplete}"
    return words


def consequence_row(cause: ViolationGroup[Any]) -> Row:
    """Return the row with all consequences that the runs of ``cause`` show."""
    return "leads to", str(cause.consequence or "")


def search_cases[CounterexampleT](result: PlanResult[CounterexampleT]) -> list[SearchCase]:
    """Return each planned search with its time and its causes, or why it was not completed."""
    cause_of = {id(it.counterexample): cause for cause in result.causes for it in cause.findings}
    cases = []
    for search in result.results:
        causes = (cause_of.get(id(finding.counterexample)) for finding in search.findings)
        numbers = sorted({cause.number for cause in causes if cause})
        skipped = str(search.incomplete or "")
        cases.append(SearchCase(search.search.name, search.seconds, numbers, skipped))
    not_begun = result.planned[len(result.results) :]
    return cases + [SearchCase(search.name, skipped="not begun") for search in not_begun]


def describe_effort[CounterexampleT](result: PlanResult[CounterexampleT]) -> str:
    """Return the end of the row "checked": the amount of work that the headline does not give."""
    parts = [f"{result.steps:,} random steps" if result.steps else ""]
    if result.simulated_steps:
        parts = [f"{result.steps:,} fully checked steps", f"{result.simulated_steps:,} simulated"]
    if result.outcome != "passed" or result.accepted:
        parts += _other_searches(result)
    return "".join(f", {part}" for part in parts if part)


def advice_after_pass[CounterexampleT](result: PlanResult[CounterexampleT]) -> str:
    """Return how to search more than this plan has."""
    deeper = DEPTHS[DEPTHS.index(result.depth) + 1 :]
    if deeper:
        return f"{for_caller('depth', deeper[0])} searches longer"
    return f"another {for_caller('seed')} tries other runs"


def limit_caveats[CounterexampleT](result: PlanResult[CounterexampleT]) -> Iterator[Row]:
    """Yield the rows that weaken the verdict: how many mutants such searches find, how large the
    runs were, and each way in which the searches fell short of the plan."""
    if result.subject.why_unsearchable:
        return
    if not result.search_findings:
        yield _detection_caveat(result)
        if result.steps:
            entries = count(result.extent.longest_log, "log entry", "log entries")
            sizes = f"at most {count(result.extent.voters, 'voter')} and {entries}"
            lag = result.extent.longest_lag
            missed = f"; a follower missed up to {count(lag, 'write')}" if lag else ""
            yield "limits", f"runs had {sizes}{missed}"
    elif result.unfinished_searches:
        is_broken = isinstance(result.subject, AdapterSubject) and result.subject.failure
        why = result.stopped_by or ("a failure of the adapter" if is_broken else "a finding")
        left = f"{len(result.unfinished_searches)} of {len(result.planned)}"
        yield "limits", f"{left} searches not finished: stopped by {why}"
    reasons = [it.incomplete if it.is_skipped else it.remark for it in result.results]
    # After a failing finding, it matters only whether a search may have dropped further findings.
    if result.search_findings and not result.is_tolerated:
        reasons = [it.inconclusive_reason for it in result.results if it.has_gone_on]
    for reason, number in Counter(filter(None, reasons)).items():
        yield "limits", f"{count(number, 'search', 'searches')}: {reason}"
    if result.missed_situations and not result.search_findings:
        kinds = count(len(result.missed_situations), "kind")
        yield "limits", f"{kinds} of step that the reference takes never occurred"
    for reason, number in result.healed.undecided.items():
        if reason in REMEDIES:
            yield "not judged", f"progress in {count(number, 'run')}: {reason}"


def _detection_caveat[CounterexampleT](result: PlanResult[CounterexampleT]) -> Row:
    """Return the row on how many mutants such searches find. Resized searches count for none."""
    found = len(result.detection.found)
    missed = len(result.detection.missed)
    is_resized = any(search.is_resized for search in result.planned)
    if is_resized and not found:
        return "limits", "not a proof, and detection was not measured at this size"
    share = f"{'at least ' if is_resized else ''}{found} of {found + missed}"
    caught = f"{share} bugs planted in the reference Raft"
    return "limits", f"not a proof: the same searches catch {caught}"


def _other_searches[CounterexampleT](result: PlanResult[CounterexampleT]) -> Iterator[str]:
    """Yield a phrase for the completed exhaustive searches of a core, and a phrase for all other
    completed searches that are not random runs."""
    searches = [search for search in result.completed if not is_random(search.search)]
    sizes = [
        search.size
        for search in searches
        if result.subject.kind == "core"
        and isinstance(search.search, ExhaustiveSearch)
        and not search.findings
    ]
    if sizes:
        exhaustive = count(len(sizes), "exhaustive search", "exhaustive searches")
        yield f"{exhaustive} of {sum(sizes):,} states"
    rest = len(searches) - len(sizes)
    if rest:
        yield count(rest, "scripted or bounded search", "scripted or bounded searches")
