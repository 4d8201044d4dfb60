"""Runs `raft_ref.step` symbolically, so that a solver can reason about all its inputs at once.

The proof is split into *cases*, each a role and a kind of event, such as "a leader receives a
RequestVote". The configuration, the rest of the state, and the event's fields are unknowns
(`shapes`). `interpreted` returns the new state and the outputs as formulas over these, and `goals`
states what must hold of them.

With membership changes, a step is too large for that. It is cut into a *head*, which handles the
event, and *stages*, the functions that follow it; see `stages`.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from model_check.proof.core.calls import valuation_of
from model_check.proof.core.contracts import contract_summaries
from model_check.proof.core.quorums import quorums_of
from model_check.proof.core.scope import ProofCase, features_for
from model_check.proof.core.shapes import ArbitraryValues, TypeCheck
from model_check.proof.core.stages import (
    HEAD,
    STAGES,
    StageChain,
    opaque_outputs,
    own_outputs,
    parts_of,
)
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.views import ConfigView, ServerView, is_a, items, part, term
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.interpreter import new_machine
from model_check.proof.interpreter.machine import Mishap, SymbolicMachine
from model_check.proof.interpreter.objects import construct
from model_check.proof.interpreter.terms import FALSE, TRUE, ZERO, Sym, conjunction
from model_check.proof.interpreter.values import (
    SymArguments,
    SymObject,
    SymSequence,
    SymValue,
    lifted,
)
from raft_ref import (
    Config,
    Event,
    MalformedEvent,
    Message,
    NodeState,
    Receive,
    Restart,
    Transition,
    schema,
)
from raft_ref.messages import AppendEntries
from raft_ref.schema import members_of
from raft_ref.types import Leader, Log
from spec.monitor.profiles import ON_APPLY
from spec.proof.stated import StatedRules


@dataclass(frozen=True, slots=True)
class InterpretedCase:
    """All executions of the step in one case."""

    case: ProofCase
    config: ConfigView
    before: ServerView
    event: SymObject
    is_input: Sym
    """Whether the unknowns describe a valid configuration, state and event."""
    lengths: tuple[Sym, ...]
    """The lengths of the tuples among the inputs."""
    ids: tuple[Sym, ...]
    """The inputs that name a server."""
    machine: SymbolicMachine
    returns: Sym
    """Whether the step returns, and raises no `MalformedEvent`."""
    is_typed: Sym
    """Whether its result is a `Transition` with values that occur with these features."""
    result: SymValue
    after: ServerView
    outputs: SymSequence
    promises: Mapping[str, Sym]
    """The further conditions, by name, under which the head and the stages make a whole step."""
    earlier: SymValue = None
    """The state before the whole step, if this is a stage that is given it."""
    start: ServerView | None = None
    """The state before the whole step, for the head and for every stage."""
    first_event: SymValue = None
    """The event of the whole step, if this is a stage that is given it."""
    gets_event: Sym = TRUE
    """Whether the server's features are such that the subject must handle the event."""
    stated: StatedRules = field(default_factory=StatedRules)
    """The rules that the subject states in place of Raft's."""

    @property
    def message(self) -> SymObject | None:
        """The message that the step receives, if any."""
        message = self.event.fields.get("message")
        return message if isinstance(message, SymObject) else None

    def valuation(self, config: Config, state: NodeState, event: Event) -> Valuation:
        """Return the values of the unknowns in a concrete step from ``state``."""
        return valuation_of((*self.inputs, self.earlier), (config, state, event, state))

    @property
    def inputs(self) -> tuple[SymValue, SymValue, SymValue]:
        """The arguments of the step."""
        return self.config.value, self.before.value, self.event

    @property
    def all_inputs(self) -> tuple[SymValue, ...]:
        """The `inputs`, and the earlier state and event if this is a stage that is given them."""
        return *self.inputs, *filter(None, [self.earlier, self.first_event])


class AnyConfig(NamedTuple):
    """An arbitrary configuration."""

    view: ConfigView
    is_accepted: Sym
    """Whether the constructor of `Config` accepts the configuration."""
    refusals: list[Mishap]
    """The unsupported Python constructs in that constructor. Such a construct might change a field
    after it was checked, so the proof must show that none is reached."""


def any_config(arbitrary: ArbitraryValues, **given: SymValue) -> AnyConfig:
    """Any configuration with the features of ``arbitrary``, and the ``given`` fields."""
    config = arbitrary.record(Config, "config", **given)
    machine = new_machine(expected=(ValueError,))

    def made(value: SymValue) -> SymValue:
        if isinstance(value, SymObject):
            construct(machine, value.kind, SymArguments((), value.fields))
        return None

    for value in (config, *config.fields.values()):
        # The constructors of the configuration and its fields are run for their checks. What is
        # left of the path condition is that they all accept.
        entry = machine.condition
        if machine.attempt(partial(machine.cases, value, made)) is None:
            machine.condition = entry
    refusals = [each for each in machine.mishaps if each.is_refusal]
    is_read = conjunction(~each.when for each in refusals)
    return AnyConfig(ConfigView(config), is_read.implies(machine.condition), refusals)


def interpreted(
    case: ProofCase,
    subject: ProofSubject,
    *,
    aligns: bool = True,
    traces: bool = False,
    contracts: Iterable[str] = (),
) -> InterpretedCase:
    """Interpret a case. For ``aligns``, see `TypeCheck`. With ``traces``, the machine records its
    statements. The ``contracts`` must have been proved."""
    arbitrary = ArbitraryValues(case.features)
    config, is_config, _ = any_config(arbitrary, **({ON_APPLY: TRUE} if case.is_on_apply else {}))
    if subject.has_own_quorums:
        config = ConfigView(config.value, quorums_of(subject))
    if sizes := subject.stated.sizes:
        is_config &= ~conjunction(~config.count(config.is_server).equals(it) for it in sizes)
    before = ServerView(
        arbitrary.record(NodeState, "state", role=arbitrary.record(case.role, "role"))
    )
    event = arbitrary.record(case.event, "event")
    # No loop of a step needs to count beyond the end of the log and of the entries received.
    previous = term(event, "prev_log_index") if case.event is AppendEntries else ZERO
    horizon = sum(arbitrary.lengths, before.base + previous + 2)
    if case.event in members_of(Message):
        event = SymObject(Receive, {"message": event})
    # ``case.stage`` is empty for a whole step, or `HEAD`, or the name of a stage.
    parameters = STAGES[case.stage].parameters if case.stage in STAGES else ()
    # The lengths of a state that the stage is not given are no inputs.
    owner = arbitrary if "earlier" in parameters else ArbitraryValues(case.features)
    start = ServerView(owner.record(NodeState, "earlier")) if parameters else before
    earlier = start.value if "earlier" in parameters else None
    others = schema.Sum(tuple(each for each in members_of(Event) if each is not Restart))
    first_event = arbitrary.of(others, "first event") if "event" in parameters else None
    # The head is interpreted as if every stage returned, so a stage may raise nothing at all.
    machine = new_machine(() if case.stage in STAGES else (MalformedEvent,), horizon)
    machine.held = sum(arbitrary.lengths, ZERO)
    machine.statements = [] if traces else None
    machine.condition = changes = config.changes if case.stage else TRUE
    call = _CaseCall(case, machine, config, before.value)
    with subject.in_force() as step:
        machine.summaries.update(contract_summaries(contracts, config, partial(call.is_a, Log)))
        run = (
            partial(call.stage, earlier, first_event)
            if case.stage in STAGES
            else partial(call.step, step, event)
        )
        end = machine.attempt(run)
    result = None if end is None else end.value
    is_typed, typed = TypeCheck(case.features, aligns=aligns).of(result, schema.Record(Transition))
    after = ServerView(part(typed, "state"))
    if case.stage in STAGES and STAGES[case.stage].keeps_leader:
        call.promises["this stage leaves a leader in its role"] = is_a(after.role, Leader)
    needed = None if case.stage in STAGES or subject.gets_all_events else features_for(case.event)
    return InterpretedCase(
        case,
        config,
        before,
        event,
        conjunction((is_config, changes, *(each >= 0 for each in arbitrary.lengths))),
        tuple(arbitrary.lengths),
        tuple(arbitrary.ids),
        machine,
        FALSE if end is None else end.when,
        is_typed,
        result,
        after,
        items(typed, "outputs"),
        call.promises,
        earlier,
        start if case.stage else None,
        first_event,
        TRUE if needed is None else config.has(*needed),
        subject.stated,
    )


class _CaseCall:
    """Calls the part of the step that a case is about."""

    def __init__(
        self, case: ProofCase, machine: SymbolicMachine, config: ConfigView, state: SymValue
    ) -> None:
        self._case = case
        self._machine = machine
        self._config = config
        self._given = {"config": config.value, "state": state}
        self.promises: dict[str, Sym] = {}

    def is_a(self, kind: type, value: SymValue) -> Sym:
        """Whether a value is a well-typed instance of a dataclass."""
        return TypeCheck(self._case.features).of(value, schema.Record(kind))[0]

    def step(self, function: object, event: SymObject) -> SymValue:
        """The result of the whole step, or of its head."""
        machine = self._machine
        config = self._given["config"]
        state = self._given["state"]
        if self._case.stage != HEAD:
            return machine.call(lifted(function), config, state, event)
        chain = StageChain(machine, self._config, state, event)
        machine.summaries.update(chain.summaries)
        is_chain, result = chain.head(machine.call(lifted(function), config, state, event))
        self.promises["the step passes on the results of its stages"] = is_chain
        return result

    def stage(self, earlier: SymValue, event: SymValue) -> SymValue:
        """The result of a stage, without the outputs that it was given."""
        stage = STAGES[self._case.stage]
        made = opaque_outputs("an earlier output of the step")
        fields = {"state": self._given["state"], "outputs": SymSequence((made,))}
        given = {**self._given, "earlier": earlier, "event": event}
        given["transition"] = SymObject(Transition, fields)
        function = lifted(getattr(stage.module, self._case.stage))
        result = self._machine.call(function, *(given[name] for name in stage.parameters))
        if "transition" not in stage.parameters:
            return result
        state, parts = parts_of(result)
        are_kept, outputs = own_outputs(SymSequence(parts), [(TRUE, made)], are_first=False)
        self.promises["this stage keeps the earlier outputs"] = are_kept
        return SymObject(Transition, {"state": state, "outputs": outputs})
