"""The goals of a case, and what is assumed for them.

A *case* of ``raft-ref prove core`` is all steps of the Raft core with one role and one kind of
event, run symbolically. Its *goals* are formulas for a solver: the step obeys each rule, raises
nothing unexpected, and keeps the *local invariant* of one server (`invariant`). Rules also read the
*evidence*, which are ghost variables such as the votes that have arrived. With membership changes,
a step is cut into a head and the *stages* that follow it (`stages`).

Three things are assumed of a step, besides the local invariant:

- A message that arrives was sent to this server by another one, which runs the core. So it has all
  that is proved of messages that are sent (`_of_every_message`).
- It has the properties of `spec.proof.received` and `spec.proof.on_apply`, which are proved there.
- The id of a new read is not that of a pending one.

None of them is assumed for the goal that nothing but `MalformedEvent` is raised.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache, cached_property, partial
from types import FunctionType
from typing import Literal, NamedTuple

from model_check.proof.core import forwarding, leases
from model_check.proof.core.calls import InterpretedCall
from model_check.proof.core.cases import InterpretedCase, any_config
from model_check.proof.core.changes import COUNTS_AS_BEFORE, step_translation
from model_check.proof.core.clients import client_goals
from model_check.proof.core.configurations import are_servers
from model_check.proof.core.evidence import (
    OwnEvidence,
    StepEvidence,
    any_evidence,
    as_meanings,
    initial_evidence,
)
from model_check.proof.core.further_rules import (
    applies_in_order,
    has_well_formed_hint,
    redirects_to_leader,
)
from model_check.proof.core.invariant import NO_QUORUM, keeps_pre_votes, local_invariant
from model_check.proof.core.scope import CHANGE_FEATURES, features_for
from model_check.proof.core.shapes import ArbitraryValues, TypeCheck
from model_check.proof.core.stages import STAGES, has_old_lease
from model_check.proof.core.translation import StepTranslation, constants, of_output
from model_check.proof.core.views import (
    ServerView,
    StepView,
    for_outputs,
    if_a,
    is_a,
    items,
    kinds_of,
    part,
    term,
    with_fields,
)
from model_check.proof.interpreter.binders import exists
from model_check.proof.interpreter.interpreter import new_machine
from model_check.proof.interpreter.machine import SourceLine, SymbolicMachine
from model_check.proof.interpreter.sequences import for_each
from model_check.proof.interpreter.terms import FALSE, TRUE, ZERO, Sym, conjunction, term_of
from model_check.proof.interpreter.values import (
    EMPTY,
    Stretch,
    SymArguments,
    SymObject,
    SymSequence,
    SymValue,
    lifted,
    tuple_of,
)
from raft_ref import MalformedEvent, events, schema
from raft_ref.messages import (
    AppendEntries,
    InstallSnapshot,
    PreVoteReply,
    ReadIndexReply,
    ReadMessage,
    TimeoutNow,
)
from raft_ref.types import Follower, Leader, Log, Members, NodeState, PreCandidate
from raft_ref.wellformed import check_message
from spec.proof import on_apply
from spec.proof.actions.action import READ, SERVER
from spec.proof.decomposition import step_hypotheses
from spec.proof.extended import decomposition
from spec.proof.extended.vocabulary import AXIOMS
from spec.proof.guards import DERIVED, GUARDS, READ_GUARDS
from spec.proof.leases import EARLIER_MESSAGE, HAS_RECEIVED, lease_guards
from spec.proof.logic.formulas import Expr, Implies, constant, subexpressions
from spec.proof.received import of_own_term, of_received
from spec.proof.state import PRE
from spec.proof.stated import StatedRule
from spec.proof.step import ANY_STEP
from spec.proof.vocabulary import ASSUMPTIONS

type GoalKind = Literal["rule", "invariant", "contract", "exception", "subset", "comparison"]

TYPES = "types"
"""The part of the local invariant which says that all values are such as `shapes` models."""

_DEFINITIONS = ("discarded-are-kept", "definitions", "first-unwritten")
"""The hypotheses of a step that only define ghost variables, and constants like `first_removed`."""
_OF_EARLIER_STEPS = ("members-followed-entries", "leader-might-count")
"""The hypotheses that the step before has established."""
_OF_LOG_AFTER = "members-follow-entries"
"""The hypothesis that shows `configurations.members_in` to be the members of the rules."""
_OF_ANSWERS = "only-pending-reads-are-answered"
"""The rules on reads say nothing of other answers."""
_AT_LEADER = ("READ-LEADER", "READ-OWN-TERM", "READ-INDEX", "READ-CONFIRMED")
"""The rules that do not bind the answer to a read that `forwarding.is_forwarded`."""
_OF_CAMPAIGNS = (events.ElectionTimeout, PreVoteReply, TimeoutNow)
_IS_BOUND = constant("was_bound", "Bool")
_HAS_LED = constant("has_led_new_term", "Bool")
_OF_LEASES = lease_guards(ANY_STEP, _IS_BOUND, _HAS_LED)


@dataclass(frozen=True, eq=False, slots=True)
class CoreGoal:
    """A formula that must follow from some others."""

    kind: GoalKind
    name: str
    """A rule or another hypothesis of the proof of the rules, a part of the local invariant or
    of a contract, an exception that must not be raised, or a construct that must not be reached."""
    assumed: Sym
    formula: Sym
    line: SourceLine | None = None


class SideGoals(NamedTuple):
    """The goals of a case that is no step, and the functions that were interpreted for them."""

    goals: list[CoreGoal]
    called: set[FunctionType]
    call: InterpretedCall | None = None
    """The call that they are about, if there is one; for `paths`."""


def mishap_goals(machine: SymbolicMachine, assumed: Sym) -> list[CoreGoal]:
    """That an interpretation raises no unexpected exception, and stays within the subset."""
    return [
        CoreGoal("subset" if it.is_refusal else "exception", it.what, assumed, ~it.when, it.line)
        for it in machine.mishaps
    ]


@cache
def _hypotheses(
    replaced: tuple[StatedRule, ...] = (), *, with_changes: bool = False
) -> dict[str, tuple[Expr, bool]]:
    """All that the proof of the rules assumes of a step; each with whether it is on an output."""
    assumed = decomposition.step_hypotheses() if with_changes else step_hypotheses()
    formulas = {**assumed, DERIVED: GUARDS[DERIVED](ANY_STEP), **_OF_LEASES}
    formulas |= {each.id: each.for_any_vote for each in replaced}
    formulas[_OF_ANSWERS] = Implies(ANY_STEP.output.is_answer, ANY_STEP.evidence.read.is_pending)
    if with_changes:
        formulas[on_apply.GUARD] = on_apply.of_sent_request(ANY_STEP)
        formulas["a-leader-counts-as-before-its-step"] = COUNTS_AS_BEFORE
    on_output = of_output(None).keys()
    return {
        name: (formula, any(each.head in on_output for each in subexpressions(formula)))
        for name, formula in formulas.items()
        if name not in (*ASSUMPTIONS, *AXIOMS, *_DEFINITIONS, *_OF_EARLIER_STEPS)
    }


def initial_goals(features: frozenset[str]) -> list[CoreGoal]:
    """That each configuration is that of some cases, and that a new server has the local
    invariant. If members change, its log may name the first."""
    arbitrary = ArbitraryValues(features)
    new = lifted(NodeState())
    config, is_config, refusals = any_config(arbitrary)
    of_config = [CoreGoal("subset", it.what, TRUE, ~it.when, it.line) for it in refusals]
    has_cases = config.has(*CHANGE_FEATURES).implies(config.changes)
    of_config.append(
        CoreGoal("contract", "auto_leave and members_on_apply need changes", is_config, has_cases)
    )
    if config.may_change:
        first = part(arbitrary.record(Log, "log"), "snapshot_members")
        log = with_fields(part(new, "persistent", "log"), snapshot_members=first)
        new = with_fields(new, persistent=with_fields(part(new, "persistent"), log=log))
        is_config &= config.changes & are_servers(config, first)
    is_typed, state = TypeCheck(features).of(new, schema.Record(NodeState))
    server = ServerView(state)
    evidence = initial_evidence(features, StepTranslation(config, constants({SERVER: config.id})))
    is_new = server.term.equals(0) & ~server.has_voted & is_a(server.role, Follower)
    is_empty = server.last.equals(0) & server.commit.equals(0)
    parts = {TYPES: is_typed & is_new & is_empty, **local_invariant(config, server, evidence)}
    return of_config + [CoreGoal("invariant", name, is_config, it) for name, it in parts.items()]


class CaseGoals:
    """The goals of one interpreted case."""

    def __init__(self, step: InterpretedCase, *, is_exact: bool = False) -> None:
        """For ``is_exact``, see `step_translation`."""
        self._translation = partial(step_translation, step.config, is_exact=is_exact)
        self.step = step
        self.evidence = any_evidence(step.case.features)
        invariant = self._invariant(step.before, self.evidence, is_after=False)
        self.is_state = conjunction((step.is_input, step.gets_event, *invariant.values()))
        # The evidence has the fields of a feature only if the case has that feature: "last_request"
        # for follower reads, "expired_round" for leases, "read_is_pending" for any reads.
        self.is_state &= (
            forwarding.is_normal(step.before) if "last_request" in self.evidence else TRUE
        )
        """Whether the inputs are a configuration, an event, and a state with the invariant."""
        self.is_event = self._of_event()
        """Whether the event is one that may happen in a cluster."""
        self.is_possible = self.is_state & self.is_event
        self.of_types = CoreGoal("invariant", TYPES, self.is_possible & step.returns, step.is_typed)
        """All other goals are about the result as `TypeCheck` gives it."""

    def _voters(self, server: ServerView, *, is_after: bool) -> ServerView:
        """The state on whose members a lease rests, before the step or after it."""
        start = self.step.start
        return start if start and has_old_lease(self.step.case.stage)[is_after] else server

    def _invariant(
        self, server: ServerView, evidence: OwnEvidence, *, is_after: bool
    ) -> dict[str, Sym]:
        """The local invariant, as it holds between steps or between their stages."""
        start = self.step.start
        parts = local_invariant(
            self.step.config, server, evidence, self._voters(server, is_after=is_after)
        )
        if start and "last_request" in evidence:
            parts.update(forwarding.within_step(start, server, evidence))
        return parts

    def _of_event(self) -> Sym:
        """The three assumptions of this module's docstring, for the event of the case."""
        step = self.step
        message = self.step.message
        if step.event.kind is events.ReadRequest and "read_is_pending" in self.evidence:
            return ~self.evidence["read_is_pending"](term(step.event, "id"))
        if message is None:
            return TRUE
        own = self._translation(step.before, step.event, step.before)
        source = term(message, "source")
        sender = {
            **constants({ANY_STEP.server: source}),
            **of_output(SymObject(events.Send, {"message": message})),
        }
        facts = [*of_received(ANY_STEP.before, ANY_STEP.event).values()]
        if step.stated:
            facts += of_own_term(ANY_STEP.before, ANY_STEP.event).values()
        if step.config.may_change:
            facts.append(on_apply.of_received_request(ANY_STEP.before, ANY_STEP.event))
        return conjunction(
            (
                step.config.is_server(source) & term(message, "destination").equals(step.config.id),
                own.extended(sender).of(_hypotheses()["MESSAGE-WELL-FORMED"][0]),
                self._of_every_message(message),
                *map(own.of, facts),
            )
        )

    def _of_every_message(self, message: SymObject) -> Sym:
        """Besides this, it is well-formed, and its types are right."""
        entries = items(message, "entries") if message.kind is AppendEntries else EMPTY
        have_terms = for_each(entries, lambda each: term(each, "term") >= 1)
        config = self.step.config
        is_snapshot = message.kind is InstallSnapshot
        needs_members = config.changes if is_snapshot else FALSE
        has_members = needs_members.implies(is_a(message.fields.get("members"), Members))
        is_numbered = term(message, "id") >= 1 if issubclass(message.kind, ReadMessage) else TRUE
        is_numbered &= term(message, "index") >= 0 if message.kind is ReadIndexReply else TRUE
        is_routed = config.is_server(term(message, "destination"))
        return have_terms & has_members & is_numbered & is_routed

    def all(self) -> list[CoreGoal]:
        """All goals, even those that hold as they are written."""
        step = self.step
        goals = mishap_goals(step.machine, self.is_state)
        assumed = self.of_types.assumed
        goals += [self.of_types, self._of_refusals()]
        goals += [CoreGoal(kind, name, assumed, each) for kind, name, each in self._of_results()]
        # A leader that is elected and appends its no-op takes two steps of the rules.
        # A sole voter may even be elected again, if a server without a vote tells it to stand.
        stays = is_a(step.before.role, Leader)
        if step.config.may_change and step.case.event is TimeoutNow:
            stays &= step.before.term.equals(step.after.term)
        is_elected = is_a(step.after.role, Leader) & ~stays
        elected = ServerView(_as_elected(step.before, step.after))
        after = step.after
        if step.case.is_on_apply and step.case.event in _OF_CAMPAIGNS:
            # Solvers see that the members stay only if ``last_applied`` is the same term.
            is_same = after.applied.equals(step.before.applied)
            goals.append(
                CoreGoal("contract", "a campaign applies nothing", assumed & ~is_elected, is_same)
            )
            after = ServerView(with_fields(after.value, last_applied=step.before.applied))
        for when, servers in ((~is_elected, (after,)), (is_elected, (elected, step.after))):
            if assumed & when is not FALSE:
                goals += self._of_steps(assumed & when, step.before, *servers)
        return goals + [CoreGoal("contract", name, assumed, it) for name, it in client_goals(step)]

    def _of_refusals(self) -> CoreGoal:
        """The goal that `MalformedEvent` is raised only for a message that is malformed, or for an
        event of a feature that is off. No other goal says anything of a step that raises it."""
        step = self.step
        needed = None if step.case.stage in STAGES else features_for(step.case.event)
        is_valid = TRUE if needed is None else step.config.has(*needed)
        if step.message is not None and step.returns is not TRUE:
            machine = new_machine((MalformedEvent,), step.machine.horizon)
            machine.held = step.machine.held
            given = {"receiver": step.config.id, "known": part(step.config.value, "servers")}
            arguments = SymArguments(tuple_of([step.message]).parts, given)
            end = machine.attempt(partial(machine.apply, lifted(check_message), arguments))
            is_valid = FALSE if end is None else end.when
        line = next((each.line for each in reversed(step.machine.exits)), None)
        name = MalformedEvent.__name__
        return CoreGoal("exception", name, self.is_possible, is_valid.implies(step.returns), line)

    def _of_steps(self, assumed: Sym, *servers: ServerView) -> Iterator[CoreGoal]:
        """The goals of steps from each state to the next. The first has the event, the last the
        outputs."""
        step = self.step
        evidence = self.evidence
        for number, after in enumerate(servers[1:]):
            event = step.event if number == 0 else None
            outputs = step.outputs if after is servers[-1] else EMPTY
            translation = self._translation(servers[number], event, after)
            view = StepView(step.config, servers[number], event, after, outputs)
            updated = StepEvidence(translation, evidence, event, outputs, partial(_at_start, view))
            assumed = conjunction((assumed, *updated.definitions))
            evidence = forwarding.at_end(view, leases.at_end(view, updated.after))
            if "expired_round" in evidence:
                first = updated.at_start
                given = {_IS_BOUND: first["is_bound"](), _HAS_LED: first["was_leader"](after.term)}
                received = {
                    HAS_RECEIVED: term_of(bool(step.message)),
                    EARLIER_MESSAGE: step.message,
                }
                translation = translation.extended(constants({**given, **received}))
                yield from (
                    CoreGoal("contract", name, assumed, it) for name, it in leases.lease_goals(view)
                )
            for name, formula in _guards(
                translation, updated.for_guards, outputs, step.stated.rules
            ):
                # If the log is unchanged, an earlier step has proved this of the same log.
                if name != _OF_LOG_AFTER or formula is not self._of_log_before:
                    yield CoreGoal("rule", name, assumed, formula)
            if "last_request" in evidence:
                yield CoreGoal(
                    "rule", "READ-REPLY", assumed, forwarding.replies_as_it_reads(view, evidence)
                )
        for name, formula in self._invariant_after(servers[-1], evidence).items():
            yield CoreGoal("invariant", name, assumed, formula)

    def _invariant_after(self, after: ServerView, evidence: OwnEvidence) -> dict[str, Sym]:
        """The local invariant after the step, with two laws on quorums that solvers miss."""
        step = self.step
        invariant = self._invariant(after, evidence, is_after=True)
        if step.case.stage and step.case.role is PreCandidate:
            invariant[NO_QUORUM] |= keeps_pre_votes(step.config, step.before, after)
        if leases.HAS_QUORUM in invariant:
            old = leases.LeaseGivers(
                step.before, self.evidence, self._voters(step.before, is_after=False)
            )
            new = leases.LeaseGivers(step.after, evidence, self._voters(step.after, is_after=True))
            law = leases.more_are_a_quorum(step.config, old, new)
            invariant[leases.HAS_QUORUM] = law.implies(invariant[leases.HAS_QUORUM])
        return invariant

    @cached_property
    def _of_log_before(self) -> Sym:
        """`_OF_LOG_AFTER`, as the step that made this log has proved it."""
        step = self._translation(self.step.before, None, self.step.before)
        formula: Sym = step.of(_hypotheses(with_changes=True)[_OF_LOG_AFTER][0])
        return formula

    def _of_results(self) -> Iterator[tuple[GoalKind, str, Sym]]:
        step = self.step
        are_sendable = for_outputs(
            step.outputs,
            lambda it: if_a(it, events.Send, lambda send: self._of_every_message(_message(send))),
        )
        yield "invariant", "messages go to servers, and have their terms and members", are_sendable
        yield from (("contract", name, each) for name, each in step.promises.items())
        yield "rule", "MESSAGE-WELL-FORMED", for_outputs(step.outputs, has_well_formed_hint)
        yield "rule", "APPLY-ORDER", applies_in_order(step)
        yield "rule", "REDIRECT-LEADER", redirects_to_leader(step)


def _at_start(step: StepView, evidence: OwnEvidence) -> OwnEvidence:
    return forwarding.at_start(step, leases.at_start(step, evidence))


def _message(send: SymObject) -> SymObject:
    message = part(send, "message")
    assert isinstance(message, SymObject)
    return message


def _as_elected(before: ServerView, after: ServerView) -> SymValue:
    """The state of a new leader before it appends or commits anything."""
    persistent = with_fields(part(after.value, "persistent"), log=before.log)
    return with_fields(
        after.value, persistent=persistent, commit_index=before.commit, last_applied=before.applied
    )


def _guards(
    step: StepTranslation,
    evidence: OwnEvidence,
    outputs: SymSequence,
    replaced: tuple[StatedRule, ...],
) -> Iterator[tuple[str, Sym]]:
    """Yield the name and the formula of each rule that the proof of the rules assumes of a step. A
    rule about an output must hold for each of the ``outputs``.
    """
    own = step.extended(as_meanings(evidence, step.config.id))

    @cache
    def with_output(output: SymObject | None) -> StepTranslation:
        read = output.fields.get("id", ZERO) if output else ZERO
        shown = own.extended(constants({READ: read}))
        of_evidence = shown.paired(ANY_STEP.evidence, PRE.evidence(SERVER, READ))
        return step.extended({**of_evidence, **of_output(output)})

    parts = [each.opened() if isinstance(each, Stretch) else each for each in outputs.parts]
    kinds = [(each, when, output) for each in parts for when, output in kinds_of(each.value)]
    for name, (formula, is_on_output) in _hypotheses(
        replaced, with_changes=step.config.may_change
    ).items():
        if name in (*READ_GUARDS, _OF_ANSWERS) and "read_is_pending" not in evidence:
            continue
        if (binds := step.config.has("lease_reads") if name in _OF_LEASES else TRUE) is FALSE:
            continue
        holds = [with_output(None).of(formula)]
        for each, when, output in kinds if is_on_output else ():
            fails = when & ~with_output(output).of(formula)
            fails &= ~forwarding.is_forwarded(output, evidence) if name in _AT_LEADER else TRUE
            is_many = isinstance(each, Stretch)
            holds.append(~(exists(each.key, each.guard & fails) if is_many else each.when & fails))  # type: ignore[union-attr]
        yield name, binds.implies(conjunction(holds))
