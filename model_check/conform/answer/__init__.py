"""Turns the outcome of a check into its `Answer`. Nothing here changes a verdict.

`answer_of` first takes the answer of the driver, `stepped/` or `threads/`, which tells the causes
and the work. It then adds what is the same for both: known bugs and places in the `source`, the
violations that a base or a baseline has `excused`, and the limits of `availability`. An adapter
that breaks the protocol gets the answer of `failure`. `left_out` names what an adapter cannot do.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from model_check.conform.answer.availability import availability_caveats, availability_sections
from model_check.conform.answer.excused import with_base, with_baseline
from model_check.conform.answer.source import known_caveat, located_cause, source_notes
from model_check.conform.answer.stepped import stepped_answer
from model_check.conform.outcome import CheckOutcome
from model_check.conform.stepped import SteppedWork
from model_check.explain.notes import note_rows, notes_section
from model_check.output.answer import Answer
from model_check.plan.answer.words import tolerance_headline


def answer_of(outcome: CheckOutcome[Any, Any], saved: Mapping[str, str] | None = None) -> Answer:
    """Return the answer on ``outcome``. ``saved`` has the paths under which the user keeps runs of
    a stepped Raft, by `model_check.conform.answer.stepped.run_name`."""
    if isinstance(outcome.work, SteppedWork):
        answer = stepped_answer(outcome, saved or {})
    else:
        from model_check.conform.answer.threads import threaded_answer  # slow to load

        answer = threaded_answer(outcome)
    if outcome.verdict == "adapter-failed":
        return answer
    answer = with_baseline(with_base(answer, outcome), outcome)
    notes = [*source_notes(outcome)]
    causes = zip(answer.causes, outcome.causes, strict=True)
    answer = replace(
        answer,
        causes=[located_cause(cause, group, outcome.target) for cause, group in causes],
        caveats=[
            *note_rows(notes),  # first, since they concern the user's own change
            known_caveat(outcome.causes),
            ("coverage", str(outcome.reached_code.coverage or "")),
            *availability_caveats(outcome.availability_limits),
            *answer.caveats,
        ],
        sections=[*answer.sections, notes_section(notes), *availability_sections(outcome)],
    )
    if outcome.is_tolerated:
        why = "the adapter has failed" if outcome.failure else outcome.why_incomplete
        headline = tolerance_headline(outcome.causes, why)
        return replace(answer, verdict=outcome.status, headline=headline)
    if outcome.excused_by:
        return replace(answer, verdict="passed", has_excused=True)
    return answer
