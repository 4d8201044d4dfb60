"""Along random runs with snapshots and reads, the proof's actions remember what a monitor does: the
evidence, and the history of LinearizableReads."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache
from typing import Any

import pytest

from model_check.proof.replay import DEFAULTS, UNDEFINED, action_named, after, initial_state
from raft_ref import Apply, Leader, Output, Receive, Send
from raft_ref.events import ReadLost, ReadReady, ReadRequest, Restore
from spec.observation.extensions.reads import PendingRead
from spec.observation.monitor_state import taken_part
from spec.observation.observed_step import ObservedStep
from spec.proof.actions import ACTIONS
from spec.proof.interpretation import majorities
from spec.proof.logic.evaluation import compiled
from spec.proof.logic.formulas import And
from spec.properties import LinearizableReads
from spec.properties.reads import ReadHistory
from spec.property_forms import Step
from tests.proof.test_proof_evidence import is_same
from tests.support.random_steps import MAX_INDEX, READ_IDS, random_run

pytestmark = pytest.mark.expensive


@cache
def condition(name: str, servers: frozenset[int]) -> Any:
    """All hypotheses of an action but the rules and the network, which these runs do not obey."""
    action = action_named(name)
    axioms = (each.axiom for each in action.skolem_constants.values())
    formula = And(
        *action.side_conditions(action.step).values(), *action.definitions.values(), *axioms
    )
    return compiled(
        formula, {"Node": sorted(servers), "Quorum": majorities(servers), "Int": range(MAX_INDEX)}
    )


@dataclass
class ProofRun:
    """The state of the proof, while server 1 takes the actions of its steps."""

    servers: frozenset[int]
    left_out: str
    symbols: dict[str, Any] = field(
        default_factory=lambda: {**initial_state(), **DEFAULTS, "server": 1}
    )

    def take(self, action: str, **constants: object) -> None:
        if action != self.left_out:
            self.symbols = after(action_named(action), self.symbols | constants, MAX_INDEX)

    def take_if_possible(self, action: str, *choices: dict[str, object]) -> None:
        for constants in choices:
            if condition(action, self.servers)(self.symbols | constants):
                self.take(action, **constants)
                return

    def step(self, step: ObservedStep) -> None:
        state, log, quorums = step.after.state, step.after.state.log, majorities(self.servers)
        self.take_if_possible("forget", {"restarted": step.is_restart})
        if isinstance(step.event, ReadRequest):
            self.take_if_possible("begin-read", {"read": step.event.id})
        self.take_if_possible("enter-term", {"new_term": state.current_term})
        if not isinstance(state.role, Leader):
            self.take("change-role")
        self.take(  # it stands for any change of the log
            "replace-log",
            new_entry=lambda index: log.entry_at(index) or UNDEFINED.entry,
            new_length=log.last_index,
            new_base=log.snapshot_index,
            new_base_term=log.snapshot_term,
        )
        if isinstance(event := taken_part(step.event, log), Receive):
            self.take_if_possible("receive", {"received": True, "message": event.message})
        if step.becomes_leader:
            indexes = range(log.last_index + 1)
            self.take_if_possible(
                "win-election",
                *({"voters": q, "last_inherited": i} for q in quorums for i in indexes),
            )
        self.take("commit", new_commit_index=state.commit_index)
        for read in READ_IDS:
            self.take_if_possible("check-read", *({"read": read, "confirmers": q} for q in quorums))
        for output in step.outputs:
            self.output(output)

    def output(self, output: Output) -> None:
        match output:
            case Send(message):
                self.take("send", sent_message=message)
            case Apply(index, entry):
                self.take("apply", applied_index=index, applied_entry=entry)
            case Restore(index):
                self.take("restore", applied_index=index)
            case ReadReady(read, index):
                self.take("answer-read", read=read, answered_index=index)
            case ReadLost(read):
                self.take("drop-read", read=read)
            case _:
                raise AssertionError(output)

    @property
    def pending(self) -> Iterator[PendingRead]:
        for read in READ_IDS:
            if self.symbols["read_is_pending"](1, read):
                number, commit, inherited, has_led, is_confirmed = (
                    self.symbols[f"read_{name}"](1, read)
                    for name in (
                        "round",
                        "commit_index",
                        "inherited_index",
                        "has_led",
                        "is_confirmed",
                    )
                )
                yield PendingRead(
                    read, number, commit, inherited if has_led else None, is_confirmed
                )

    def agrees_with(self, step: ObservedStep, history: ReadHistory) -> bool:
        evidence, symbols = step.after.evidence, self.symbols
        assert evidence.reads is not None
        required = {(1, each.id, symbols["required_index"](1, each.id)) for each in self.pending}
        return (
            is_same(evidence, symbols)
            and evidence.last_applied == symbols["last_applied"](1)
            and evidence.reads.received == symbols["received_round"](1)
            and set(evidence.reads.pending) == set(self.pending)
            and history.committed == symbols["highest_commit"]
            and history.pending == required
        )


def disagreement(seeds: range, left_out: str = "") -> ObservedStep | None:
    """A step after which the monitor and the actions remember different things, if there is one."""
    reads = LinearizableReads()
    for seed in seeds:
        servers = range(1, 2 + seed % 4)
        run, history = ProofRun(frozenset(servers), left_out), reads.initial()
        for step in random_run(seed, servers, 20):
            run.step(step)
            event: Any = step.event
            fact = reads.fact(Step(1, step.before.state, event, step.after.state, step.outputs))
            history = reads.remember(history, fact) if fact else history
            if not run.agrees_with(step, history):
                return step
    return None


def test_actions_remember_what_a_monitor_does() -> None:
    assert disagreement(range(20)) is None


@pytest.mark.parametrize(
    "action",
    [each.name for each in ACTIONS if each.name not in ("vote", "append", "propose", "compact")],
)
def test_an_action_without_effect_is_found(action: str) -> None:
    assert disagreement(range(100), action) is not None
