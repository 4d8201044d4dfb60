"""The `Answer` of ``raft-ref prove`` on a variant with fields, messages or timers of its own."""

import re
from collections.abc import Sequence
from dataclasses import replace

from model_check.conform.proving.answer import proof_answer
from model_check.conform.proving.outcome import ProofOutcome
from model_check.output.answer import Answer
from model_check.proof.core.answer import own_property_rows
from model_check.proof.core.subject import ProofSubject
from model_check.proof.variants.entries import ChangedEntry

_OF_A_FAILURE = "raft-ref check tests the properties themselves, which ask less than the rules"


def variant_answer(
    outcome: ProofOutcome, subject: ProofSubject, additions: Sequence[str]
) -> Answer:
    """Return the answer on ``outcome``, with what the ``additions`` of ``subject`` cost."""
    answer = proof_answer(outcome)
    why = (
        "variant",
        f"it adds {', '.join(additions)}, so its invariants are inferred, for one size of cluster "
        "at a time, with majorities, any size of batches, and all features off",
    )
    if change := _change_of_entry(outcome):
        return Answer(
            verdict="unknown",
            headline=f"{subject.title} is neither proved nor refuted: {change}",
            caveats=[why],
            advice=f"the proof needs each step to copy entries with all fields; {_OF_A_FAILURE}",
        )
    if outcome.verdict != "proved":
        advice = "; ".join(filter(None, [answer.advice.partition("; ")[0], _OF_A_FAILURE]))
        return replace(answer, caveats=[why, *answer.caveats], advice=advice)
    return replace(
        answer,
        caveats=[
            *(row for row in answer.caveats if row[0] in ("controls", "only for")),
            why,
            ("not proved", "other sizes of cluster, any feature beyond Figure 2"),
            ("not proved", "progress, answers to clients"),
            *own_property_rows(subject),
        ],
        advice="raft-ref check tests what is not proved",
    )


def _change_of_entry(outcome: ProofOutcome) -> str:
    """How a real run has changed an entry; empty if none has. That alone is no bug of Raft."""
    causes = outcome.search.causes if outcome.search else ()
    violation = causes[0].worst.run.violation if causes else None
    found = violation and re.search(rf"{ChangedEntry.__name__}: ([\w ,]+)", violation.explanation)
    return found[1] if found else ""
