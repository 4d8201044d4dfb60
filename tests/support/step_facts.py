"""A step as plain numbers and dictionaries, for definitions that share no code with `spec`."""

from functools import cache, cached_property
from types import SimpleNamespace

from raft_ref import NodeState, role_name
from spec.property_forms import Step
from tests.support.arbitrary_steps import arbitrary_steps


class StateFacts:
    def __init__(self, state: NodeState) -> None:
        log = state.log
        self.state, self.term, self.vote = state, state.current_term, state.voted_for
        self.role, self.commit, self.base = (
            role_name(state.role),
            state.commit_index,
            log.snapshot_index,
        )
        self.leads = self.role == "leader"
        self.entries = dict(enumerate(log.entries, self.base + 1))
        self.last = self.base + len(self.entries)
        self.terms = {self.base: log.snapshot_term} | {i: e.term for i, e in self.entries.items()}
        self.changes = {i: entry.members for i, entry in self.entries.items() if entry.members}
        self.last_change = max(self.changes, default=0)
        self.writes = bool(getattr(state, "disk", None) and state.disk.writes)

    def members(self, index: int):
        earlier = [members for at, members in self.changes.items() if at <= index]
        return earlier[-1] if earlier else self.state.log.snapshot_members


class StepFacts:
    def __init__(self, step: Step) -> None:
        self.step, self.old, self.new = step, StateFacts(step.before), StateFacts(step.after)
        self.message = getattr(step.event, "message", SimpleNamespace())
        self.on = type(getattr(step.event, "message", step.event)).__name__
        self._outputs = [getattr(each, "message", each) for each in step.outputs]
        self.keeps_leading = self.old.leads and self.new.leads and self.old.term == self.new.term
        self.is_elected = self.new.leads and not self.keeps_leading
        self.commits = self.new.commit > self.old.commit

    def out(self, kind: str) -> list:
        """The outputs, or the messages sent, of this kind."""
        return [each for each in self._outputs if type(each).__name__ == kind]

    def on_current(self, kind: str) -> bool:
        """Whether a message of this kind arrives that is of the term after the step."""
        return self.on == kind and self.message.term == self.new.term

    def loses(self, until: int) -> bool:
        """Whether an index up to ``until``, after both snapshots, has another entry afterwards."""
        indexes = range(max(self.old.base, self.new.base) + 1, until + 1)
        return any(self.old.entries.get(i) != self.new.entries.get(i) for i in indexes)

    @cached_property
    def committed(self) -> dict:
        """The entries that the step commits and still holds."""
        return {i: e for i, e in self.new.entries.items() if self.old.commit < i <= self.new.commit}


@cache
def arbitrary_facts() -> list[StepFacts]:
    return list(map(StepFacts, arbitrary_steps()))
