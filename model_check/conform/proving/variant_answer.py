"""The `Answer` of ``raft-ref prove`` on a variant with fields, messages or timers of its own."""

from collections.abc import Sequence
from dataclasses import replace

from model_check.conform.proving.answer import proof_answer
from model_check.conform.proving.outcome import ProofOutcome
from model_check.output.answer import Answer
from model_check.proof.core.answer import own_property_rows
from model_check.proof.core.subject import ProofSubject
from model_check.proof.variants.additions import added_entry_classes

_RESTARTS = "A server restarts with the field `persistent` of its state, and loses all others."
_OF_A_FAILURE = "raft-ref check tests the properties themselves, which ask less than the rules"


def variant_answer(
    outcome: ProofOutcome, subject: ProofSubject, additions: Sequence[str]
) -> Answer:
    """Return the answer on ``outcome``, with what the ``additions`` of ``subject`` cost."""
    answer = proof_answer(outcome)
    why = (
        "variant",
        f"it adds {', '.join(additions)}, so its invariants are inferred, for one size of cluster "
        "at a time, with majorities, default settings and all features off",
    )
    if outcome.verdict != "proved":
        advice = "; ".join(filter(None, [answer.advice.partition("; ")[0], _OF_A_FAILURE]))
        return replace(answer, caveats=[why, *answer.caveats], advice=advice)
    entries = " and ".join(added_entry_classes(subject))
    own_fields = f"that servers agree on what {entries} adds to an entry"
    return replace(
        answer,
        headline=answer.headline + ", if only an entry's term and command count" * bool(entries),
        explanation=[*answer.explanation, ("assumed", _RESTARTS)],
        caveats=[
            *(row for row in answer.caveats if row[0] in ("controls", "only for")),
            why,
            ("not proved", "other sizes of cluster, any feature beyond Figure 2"),
            *[("not proved", own_fields)] * bool(entries),
            ("not proved", "progress, answers to clients"),
            *own_property_rows(subject),
        ],
        advice="raft-ref check tests what is not proved",
    )
