"""Checks a rule that a variant states as a formula on the steps of real servers.

The monitor calls this in place of the rule's Python function (`RuleChecker.replaced`).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property, partial

from raft_ref import AppendEntries, Entry, Receive, RequestVoteReply, Send
from spec.observation.observed_step import ObservedStep
from spec.proof.interpretation import (
    Undefined,
    majorities,
    message_symbols,
    output_symbols,
    step_symbols,
)
from spec.proof.logic.evaluation import evaluated, python_of
from spec.proof.logic.formulas import Sort, subexpressions
from spec.proof.stated import StatedRule
from spec.proof.vocabulary import SCALARS
from spec.rule_forms import STATED, Mismatch

_UNDEFINED = Undefined(
    server=0,
    entry=Entry(0, "undefined"),
    message=RequestVoteReply(source=0, destination=0, term=0, vote_granted=False),
    number=0,
)


@dataclass(frozen=True)
class ObservedRule:
    """A stated rule as a predicate on observed steps."""

    rule: StatedRule

    def __call__(self, step: ObservedStep) -> Mismatch | None:
        """How ``step`` breaks the rule; None if the formula holds with each of its outputs."""
        holds = partial(evaluated, self._source, self._domains(step))
        symbols = step_symbols(step, _UNDEFINED)
        symbols |= message_symbols(_UNDEFINED, step.after.members.voters)
        outputs = (None, *step.outputs)
        if all(holds(symbols | output_symbols(step, each, _UNDEFINED)) for each in outputs):
            return None
        expected = f'"{self.rule.statement}"' if self.rule.statement else "that it holds"
        return Mismatch("the variant's own rule", expected, "a step that breaks it", key=STATED)

    @cached_property
    def _source(self) -> str:
        return python_of(self.rule.formula)

    @cached_property
    def _sorts(self) -> set[Sort]:
        """The sorts over which the formula quantifies."""
        return {each.sort for part in subexpressions(self.rule.formula) for each in part.bound}

    def _domains(self, step: ObservedStep) -> dict[Sort, Sequence[object]]:
        """The values of quantified variables."""
        servers = step.after.members.voters
        domains: dict[Sort, Sequence[object]] = {"Node": sorted(servers)}
        if "Quorum" in self._sorts:
            domains["Quorum"] = majorities(servers)
        if "Int" in self._sorts:
            domains["Int"] = sorted({it + by for it in _numbers_in(step) for by in (-1, 0, 1)})
        return domains


def _numbers_in(step: ObservedStep) -> Iterator[int]:
    """Yield the terms and indexes of a step. A formula compares a quantified number with these."""
    yield from (1, step.after.evidence.leader_commit, *step.after.evidence.match_index.values())
    for state in (step.before.state, step.after.state):
        log = state.log
        yield from (state.current_term, state.commit_index, log.snapshot_term)
        yield from range(log.snapshot_index, log.last_index + 1)
        yield from (entry.term for entry in log.entries)
    messages = [it.message for it in (step.event, *step.outputs) if isinstance(it, Receive | Send)]
    for message in messages:
        yield from (it for name in SCALARS if type(it := getattr(message, name, None)) is int)
        if isinstance(message, AppendEntries):
            for index, entry in enumerate(message.entries, start=message.prev_log_index + 1):
                yield from (index, entry.term)
