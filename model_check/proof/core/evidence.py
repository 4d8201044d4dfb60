"""The evidence of a server, updated by the actions of `spec.proof` that its step consists of.

*Evidence* is the ghost variables by which the rules refer to a server's past, such as the votes
that have arrived. `spec.proof` splits a step into small *actions*, each with formulas for the new
evidence. `goals` needs their result for a symbolic step of the real core.

Nothing here says how evidence changes. This module only says when each action is taken: as
`spec.proof.decomposition` does, or whenever the action's side conditions hold.
"""

from collections.abc import Callable, Mapping
from functools import cache, partial
from typing import Any, NamedTuple

from model_check.proof.core.scope import READS
from model_check.proof.core.translation import Meanings, StepTranslation, constants, of_output
from model_check.proof.core.views import kinds_of, term
from model_check.proof.interpreter.binders import exists
from model_check.proof.interpreter.terms import (
    FALSE,
    SERVERS,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    SymRecurrence,
    domain_of,
    ite,
    term_of,
    variable,
)
from model_check.proof.interpreter.values import (
    SequencePart,
    Single,
    Stretch,
    SymObject,
    SymSequence,
)
from raft_ref.events import ReadLost, ReadReady, ReadRequest
from spec.proof.actions import ACTIONS
from spec.proof.actions.action import READ, SERVER, ProofAction
from spec.proof.decomposition import Substep, substeps
from spec.proof.extended import decomposition
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.actions.action import ExtendedAction
from spec.proof.extended.state import log_members
from spec.proof.extended.step import ANY_EXTENDED_STEP
from spec.proof.logic.formulas import And, Expr, constant, is_number, subexpressions
from spec.proof.state import INITIAL, PRE
from spec.proof.step import ANY_STEP, SymbolicServer

type OwnEvidence = Mapping[str, Callable[..., Sym]]
"""The acting server's part of some fields of `ClusterState`, by their names."""

_READS = "read"
_OF_FIGURE_2 = {
    "votes_granted": (SERVERS,),
    "acknowledged_index": (SERVERS,),
    "confirmed_index": (),
    "received_leader_commit": (),
    "ever_applied": (),
}
_OF_READS = {
    **dict.fromkeys(("last_applied", "sent_round", "received_round"), ()),
    **dict.fromkeys(("led_commit_index", "inherited_index"), ()),
    "acknowledged_round": (SERVERS,),
    "was_leader": ("term",),
    **dict.fromkeys(("read_is_pending", "read_round", "read_commit_index"), (_READS,)),
    **dict.fromkeys(("read_has_led", "read_inherited_index", "read_is_confirmed"), (_READS,)),
}
_DOMAINS: dict[str, tuple[str, ...]] = {**_OF_FIGURE_2, **_OF_READS}
"""By field: the domains of its arguments after the server."""

_FURTHER: dict[str, dict[str, tuple[bool, tuple[str, ...]]]] = {
    "lease_reads": {
        "expired_round": (False, ()),
        **dict.fromkeys(("has_transferred", "is_bound"), (True, ())),
    },
    "follower_reads": {
        **dict.fromkeys(("last_request", "asked_round"), (False, ())),
        **dict.fromkeys(("asked_is_pending", "asked_is_confirmed"), (True, ())),
        **dict.fromkeys(("read_request", "read_given"), (False, (_READS,))),
        **dict.fromkeys(("read_has_index", "read_began_at_leader"), (True, (_READS,))),
    },
}
"""By feature, the fields that `leases` and `forwarding` update: whether each is a truth value, and
its domains. All begin as 0 or false."""

_ENDING = ("answer-read", "drop-read")
"""The actions that only set ``read_is_pending`` of their read to false."""
_BY_OUTPUT = ("send", "apply", "restore", *_ENDING)
_OTHER = constant("other", "Int")


class _Action(NamedTuple):
    """An action of the basic proof or of the extended one."""

    own: ProofAction | ExtendedAction
    substep: Substep | None
    definitions: tuple[Expr, ...]
    posts: dict[str, Any]
    """By each field of the evidence that it changes: the new value."""

    def changed(self, evidence: OwnEvidence) -> list[str]:
        """The fields of ``evidence`` that it changes."""
        return [name for name in self.posts if name in evidence]


@cache
def _actions(*, with_changes: bool) -> list[_Action]:
    """The further actions of the extended proof are those of the disk. A synchronous disk needs no
    crash but a restart, and its writes change no evidence."""
    basic = {each.name: each for each in ACTIONS}
    actions: list[ProofAction | ExtendedAction] = [*(EXTENDED_ACTIONS if with_changes else ACTIONS)]
    parts = decomposition.substeps() if with_changes else substeps()
    return [
        _Action(
            each,
            next((it for it in parts if it.action == each.name), None),
            tuple(basic[each.name].definitions.values()),
            {it: _own(each.post, it) for it in _DOMAINS if _own(each.post, it) != _own(PRE, it)},
        )
        for each in actions
        if each.name in basic
    ]


def _names(features: frozenset[str]) -> list[str]:
    return [*_OF_FIGURE_2, *(() if features.isdisjoint(READS) else _OF_READS)]


def _further(features: frozenset[str]) -> dict[str, tuple[bool, tuple[str, ...]]]:
    return {name: it for own in _FURTHER if own in features for name, it in _FURTHER[own].items()}


def with_values(evidence: OwnEvidence, **values: Sym) -> OwnEvidence:
    """The evidence with other values in some fields, whatever their arguments."""
    return {**evidence, **{name: partial(_constant, it) for name, it in values.items()}}


def _constant(value: Sym, *_: Sym) -> Sym:
    return value


def any_evidence(features: frozenset[str]) -> OwnEvidence:
    """Unknown evidence: the fields that the rules for these features depend on."""
    own = {name: (getattr(PRE, name).sort == "Bool", _DOMAINS[name]) for name in _names(features)}
    own |= _further(features)
    return {name: SymFunction(name, *each, is_ghost=True) for name, each in own.items()}


def initial_evidence(features: frozenset[str], translation: StepTranslation) -> OwnEvidence:
    """The evidence in the initial state of the cluster."""
    own = {name: translation.function(_own(INITIAL, name)) for name in _names(features)}
    zeros = {name: FALSE if is_bool else ZERO for name, (is_bool, _) in _further(features).items()}
    return with_values(own, **zeros)


def _own(state: object, name: str) -> Expr:
    """A field of the acting server, for the argument `_OTHER` if it has one."""
    expr: Expr = getattr(state, name)(SERVER, *[_OTHER] * len(_DOMAINS[name]))
    return expr


def as_meanings(evidence: OwnEvidence, server: Sym) -> Meanings:
    """The meanings of the symbols of `PRE` for the acting ``server``."""

    def own(name: str, node: Sym, *others: Sym) -> Sym:
        assert node is server, f"{name} of another server"
        return evidence[name](*others)

    return {**constants({SERVER: server}), **{name: partial(own, name) for name in evidence}}


class StepEvidence:
    """The evidence during and after one step."""

    def __init__(
        self,
        step: StepTranslation,
        before: OwnEvidence,
        event: SymObject | None,
        outputs: SymSequence,
        at_start: Callable[[OwnEvidence], OwnEvidence],
    ) -> None:
        """``at_start`` takes further actions once a read has begun, before the server changes."""
        self._step = step
        self._event = event
        self.definitions: list[Sym] = []
        """The formulas that define values which the actions choose. Such values always exist."""
        evidence = before
        server = ANY_STEP.before
        self.for_guards = before
        """The evidence as `SymbolicEvidence` means it."""
        for action in _actions(with_changes=step.config.may_change):
            name = action.own.name
            substep = action.substep
            server = substep.step.before if substep else server
            # The actions come in the order of a step. This is the first that changes the server's
            # state.
            if name == "enter-term":
                self.at_start = evidence = at_start(evidence)
            # The rules see reads before they are answered, and what earlier steps have applied.
            if name == "answer-read":
                self.for_guards = {**evidence, "ever_applied": before["ever_applied"]}
            if action.changed(evidence):
                for part in outputs.parts if name in _BY_OUTPUT else [None]:
                    evidence = self._after(action, server, evidence, part)
            server = substep.step.after if substep else server
        self.after = evidence

    def _after(
        self,
        action: _Action,
        server: SymbolicServer,
        old: OwnEvidence,
        part: SequencePart | None,
    ) -> OwnEvidence:
        # ``part`` is None for an action that no output causes. A `Stretch` is any number of
        # outputs, and any other part is at most one.
        if part is None:
            return self._taken(action, server, old, TRUE, None)
        if isinstance(part, Stretch):
            return self._for_each(action, server, old, part.opened())
        for when, output in kinds_of(part.value):
            old = self._taken(action, server, old, part.when & when, output)
        return old

    def _for_each(
        self, action: _Action, server: SymbolicServer, old: OwnEvidence, part: Stretch
    ) -> OwnEvidence:
        """The action is taken for each of any number of outputs, as in a loop."""
        if action.own.name in _ENDING:
            return self._for_each_end(action, server, old, part)
        functions = {}
        for name in action.changed(old):
            domains = ("end", domain_of(part.key), *_DOMAINS[name])
            is_bool = getattr(PRE, name).sort == "Bool"
            functions[name] = SymFunction(f"{name} in {action.own.name}", is_bool, domains, True)
        # The first argument of such a function is 0 for its value before the output at a key, and 1
        # for its value after all outputs.
        current: OwnEvidence = {
            **old,
            **{name: partial(each, 0, part.key) for name, each in functions.items()},
        }
        following = self._after(action, server, current, Single(TRUE, part.value))
        new = dict(old)
        for name, function in functions.items():
            given = tuple(map(variable, _DOMAINS[name]))
            initial = old[name](*given)
            result = following[name](*given)
            function.recurrence = SymRecurrence(
                part.key, part.guard, part.rank, given, initial, result
            )
            if result is not current[name](*given):
                new[name] = partial(function, 1, 0)
        return new

    def _for_each_end(
        self, action: _Action, server: SymbolicServer, old: OwnEvidence, part: Stretch
    ) -> OwnEvidence:
        """A read stays pending unless one of the outputs ends it. That needs no recurrence."""
        (name,) = action.changed(old)
        pending = with_values(old, **{name: TRUE})
        stays = self._after(action, server, pending, Single(TRUE, part.value))[name]

        def is_pending(read: Sym) -> Sym:
            return old[name](read) & ~exists(part.key, part.guard & ~stays(read))

        return {**old, name: cache(is_pending)}

    def _taken(
        self,
        action: _Action,
        server: SymbolicServer,
        old: OwnEvidence,
        when: Sym,
        output: SymObject | None,
    ) -> OwnEvidence:
        """The evidence after an action, which changes it only where ``when`` and its own conditions
        hold.
        """
        step = self._step.extended(of_output(output))
        substep = action.substep
        when &= (
            step.of(substep.is_taken) if substep else self._is_called_for(action.own.name, output)
        )
        if when is FALSE:
            return old
        symbols = action.own.step
        any_step = ANY_EXTENDED_STEP
        is_old = server.log == any_step.before.log
        meanings = {
            **step.paired(symbols.output, ANY_STEP.output),
            **step.paired(symbols.after, substep.step.after if substep else server),
            **step.paired(symbols.before, server),
            **step.paired(symbols.event, ANY_STEP.event),
            log_members.name: step.function(
                any_step.members_before if is_old else any_step.members_after
            ),
            **as_meanings(old, step.config.id),
        }
        own = self._with_definitions(action, step.extended(meanings), when)
        about = output if output and output.kind in (ReadReady, ReadLost) else self._event
        has_read = about is not None and "id" in about.fields
        side_conditions: Callable[[Any], dict[str, Expr]] = action.own.side_conditions
        conditions = None if substep else And(*side_conditions(symbols).values())

        def value(name: str, *arguments: Sym) -> Sym:
            bound = dict(zip([_OTHER.head], arguments, strict=False))
            if action.own.name == "check-read":  # it is taken for every read at once
                bound[READ.head] = arguments[0]
            elif has_read:
                bound[READ.head] = term(about, "id")
            is_taken = when if conditions is None else when & own.of(conditions, bound)
            if is_taken is FALSE:
                return old[name](*arguments)
            return ite(is_taken, own.of(action.posts[name], bound), old[name](*arguments))

        return {**old, **{name: cache(partial(value, name)) for name in action.changed(old)}}

    def _is_called_for(self, action: str, output: SymObject | None) -> Sym:
        """Whether the step has the event or the output for an action on reads; the side conditions
        of such an action do not say that."""
        if action == "begin-read":
            return term_of(self._event is not None and self._event.kind is ReadRequest)
        return term_of(action != "drop-read" or (output and output.kind) is ReadLost)

    def _with_definitions(
        self, action: _Action, own: StepTranslation, when: Sym
    ) -> StepTranslation:
        """Add an unknown for each value that the action chooses, and record its definition."""
        for definition in action.definitions:
            parts = list(subexpressions(definition))
            known = {*own.meanings, *(each.head for it in parts for each in it.bound)}
            chosen = (it for it in parts if not (it.arguments or is_number(it) or it.head in known))
            own = own.extended({it.head: SymFunction(it.head, is_ghost=True) for it in chosen})
            self.definitions.append(when.implies(own.of(definition)))
        return own
