"""The `Answer` of ``raft-ref prove`` on a variant with fields, messages or timers of its own."""

import re
from collections.abc import Sequence
from dataclasses import replace

from model_check.conform.proving.answer import proof_answer
from model_check.conform.proving.outcome import ProofOutcome
from model_check.kernel.monitor import TOTALITY, Violation
from model_check.output.answer import Answer
from model_check.proof.core.answer import own_property_rows
from model_check.proof.core.module_state import ModuleRefusal
from model_check.proof.core.subject import ProofSubject
from model_check.proof.variants.entries import ChangedEntry
from model_check.proof.variants.other_ids import id_of
from model_check.proof.variants.outputs import UnprovableOutput

_OF_A_FAILURE = "raft-ref check tests the properties themselves, which ask less than the rules"


def variant_answer(
    outcome: ProofOutcome, subject: ProofSubject, additions: Sequence[str]
) -> Answer:
    """Return the answer on ``outcome``, with what the ``additions`` of ``subject`` cost."""
    answer = proof_answer(outcome)
    why = (
        "variant",
        f"it adds {', '.join(additions)}, so its invariants are inferred, for one size of cluster "
        "at a time, with majorities. Config has any max_entries_per_append, no "
        "max_size_per_append, and all features off",
    )
    if change := _unmet_condition(outcome):
        return Answer(
            verdict="unknown",
            headline=f"{subject.title} is neither proved nor refuted: {change}",
            caveats=[why],
            advice=f"change that, since the proof does not cover such a step; {_OF_A_FAILURE}",
        )
    if outcome.verdict != "proved":
        advice = "; ".join(filter(None, [answer.advice.partition("; ")[0], _OF_A_FAILURE]))
        return replace(answer, caveats=[why, *answer.caveats], advice=advice)
    ids = f"the ids 1 to {outcome.sizes[0] if len(outcome.sizes) == 1 else 'n'}"
    return replace(
        answer,
        headline=f"{answer.headline}, if the servers have {ids}",
        caveats=[
            *(row for row in answer.caveats if row[0] in ("controls", "only for")),
            why,
            ("not proved", "other sizes of cluster, other ids, any feature beyond Figure 2"),
            ("not proved", "progress, answers to clients"),
            *own_property_rows(subject),
        ],
        advice="raft-ref check tests what is not proved",
    )


def other_ids_answer(outcome: ProofOutcome) -> Answer | None:
    """Return the answer on a search with the ids of `id_of`, if a run has violated safety.

    Code that raises an exception with these ids may be meant only for those of the theorem.
    """
    violation = _violation(outcome)
    if violation is None or violation.property == TOTALITY:
        return None
    answer = proof_answer(outcome)
    ids = ", ".join(f"S{n} has the id {id_of(n)}" for n in range(1, outcome.sizes[0] + 1))
    return replace(
        answer,
        caveats=[("ids", f"in this run, {ids}; Config allows any ids from 0")],
        advice="let the code treat all ids alike, such as by `is None` in place of `not`",
    )


def refusal_answer(subject: ProofSubject, refusal: ModuleRefusal) -> Answer:
    """Return the answer on a variant whose source has this ``refusal``."""
    headline = f"{subject.title} is neither proved nor refuted: {refusal.reason}"
    return Answer(verdict="unknown", headline=headline, advice="raft-ref check tests it as it is")


def _violation(outcome: ProofOutcome) -> Violation | None:
    causes = outcome.search.causes if outcome.search else ()
    return causes[0].worst.run.violation if causes else None


def _unmet_condition(outcome: ProofOutcome) -> str:
    """How a real run has left the proof's scope; empty if none has. That is no bug of Raft yet."""
    violation = _violation(outcome)
    errors = f"{ChangedEntry.__name__}|{UnprovableOutput.__name__}"
    found = violation and re.search(rf"(?:{errors}): ([\w ,]+)", violation.explanation)
    return found[1] if found else ""
