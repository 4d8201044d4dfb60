"""The guards of the proof, in a form that can be compared with their rules."""

from dataclasses import replace
from functools import cache

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Output,
    RequestVote,
    RequestVoteReply,
    Send,
)
from spec.observation.observed_step import ObservedStep
from spec.proof.guards import GUARDS, Guard
from spec.proof.interpretation import Undefined
from spec.rule_forms import Rule
from spec.rules import SAFETY_RULES
from tests.support.finite_guards import FiniteGuard
from tests.support.random_steps import MAX_INDEX

GUARDED = [rule for rule in SAFETY_RULES if rule.id in GUARDS]
"""The rules that have a guard in the basic proof."""

APPEND = AppendEntries(
    source=2, destination=1, term=1, prev_log_index=0, prev_log_term=0,
    entries=(Entry(1, "a"), Entry(2, "a")), leader_commit=2,
)  # fmt: skip
VOTE = RequestVoteReply(source=2, destination=3, term=2, vote_granted=True)
ACKNOWLEDGEMENT = AppendEntriesReply(source=3, destination=2, term=0, success=True, match_index=2)
VOTE_REQUEST = RequestVote(source=3, destination=1, term=2, last_log_index=2, last_log_term=2)
UNDEFINED = (
    Undefined(server=1, entry=Entry(1, "a"), message=APPEND, number=1),
    Undefined(server=2, entry=Entry(2, "a"), message=VOTE, number=0),
    Undefined(server=3, entry=Entry(0, "c"), message=ACKNOWLEDGEMENT, number=2),
    Undefined(server=2, entry=Entry(9, "a"), message=VOTE_REQUEST, number=1),
)
"""A message of each kind; entries that occur in logs, and some that do not."""


@cache
def finite(guard: Guard, servers: frozenset[int], undefined: int) -> FiniteGuard:
    """A guard that can be evaluated on random steps. ``undefined`` is an index of `UNDEFINED`."""
    return FiniteGuard.of(guard, servers, MAX_INDEX, UNDEFINED[undefined])


def as_guarded(rule: Rule, step: ObservedStep) -> ObservedStep:
    """``step`` with term 1 in the refusals of term 0, all of which the guard on messages allows."""

    def raised(output: Output) -> Output:
        match output:
            case Send(AppendEntriesReply(term=0, success=False) as refusal):
                return Send(replace(refusal, term=1))
        return output

    if rule.id != "MESSAGE-WELL-FORMED":
        return step
    return replace(step, outputs=tuple(map(raised, step.outputs)))
