"""The answer of ``raft-ref adapter test`` for a Raft with threads, from a few runs without faults.

The test is about the adapter, so a finding makes it inconclusive, and does not fail it.
"""

from dataclasses import replace

from model_check.conform.threads import ThreadedOutcome
from model_check.explain.advice import advice_after_stop
from model_check.output.answer import Answer

_ADVICE = "correct the adapter or the Raft; raft-ref conform replay 0 shows a whole run"
_ADVICE_ON_FINDING = (
    "if the adapter reports the Raft truly, this is a bug of the Raft; raft-ref conform locates it"
)


def self_test_answer(outcome: ThreadedOutcome, of_runs: Answer) -> Answer:
    """Return the answer on the adapter, given the answer ``of_runs`` on the same ``outcome``."""
    if outcome.status == "passed":
        headline = "the adapter runs the Raft, which commits commands"
        advice = "raft-ref conform adds faults"
        return replace(of_runs, verdict="passed", headline=headline, advice=advice)
    result = outcome.work.result
    # Control runs have faults, and a stop is not the fault of the runs.
    is_of_calm_runs = not (result.controls or result.stopped_by)
    headline = f"even without faults, {of_runs.headline}" if is_of_calm_runs else of_runs.headline
    return replace(
        of_runs,
        verdict="inconclusive",
        headline=headline,
        advice=_ADVICE_ON_FINDING
        if outcome.causes
        else advice_after_stop(result.stopped_by, _ADVICE),
    )
