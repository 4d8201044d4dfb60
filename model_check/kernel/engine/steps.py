"""Calls a node's step function for the compiled search, and caches each result as numbers.

Millions of global states have only thousands of distinct *local steps*: one node's state, and an
event or a message. Each is computed once, and becomes an `Effect`: the numbers of the next state,
of the messages sent, and of the *fact* that the properties must remember. `base_columns` copies
these into arrays.

Symmetry reduction is sound only if a step is the same under every renaming of the nodes. That is
verified here, by also computing the renamed steps, its *images*.
"""

from collections.abc import Callable, Hashable, Iterator
from graphlib import CycleError, TopologicalSorter
from typing import NamedTuple

import numpy as np

from model_check.kernel.contracts import REPEATED_CALLS, impure_step, sample
from model_check.kernel.engine.compiled import Int32s
from model_check.kernel.engine.layout import NO_VIOLATION
from model_check.kernel.engine.values import Alternatives, Number, Values
from model_check.kernel.explore import AsymmetryError, UnsoundReductionError
from model_check.kernel.forgetting import Claim, DropPolicy, Forgetting
from model_check.kernel.interning import Memo
from model_check.kernel.system import LocalStep
from spec.property_forms import NodeNumber

SOME_FACT = -1
"""A placeholder for any fact, so that effects can be compared regardless of their facts."""


class Effect(NamedTuple):
    """The result of a local step, as numbers: the columns of `BaseTables.effects`."""

    after: Number
    """The local state after the step."""
    sent: Number
    """One of `Values.sent`."""
    fact: Number
    """One of `Values.step_facts`; `Values.no_fact` for none."""
    rank: int
    """The rank of the violation by the step itself."""
    restarts: bool
    """Whether the step breaks connections: it is a restart, on a network where that matters."""
    reached: int
    """A bit for each milestone."""
    is_limited: bool
    """See `layout.LIMITED`."""
    is_eager: bool
    """Whether the step may be taken first: see `layout.EAGER`."""


type Effects = tuple[Effect, ...]
"""The effects of all outcomes of an event. Equal ones are kept, since each is a transition of its
own. They are sorted, since the order in which a node lists its outcomes has no meaning."""


class Steps[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """The effects of local steps on the numbered ``values``, computed when they are looked up.

    Raises:
        AsymmetryError: on a lookup, if a step is not the same under every renaming.
    """

    def __init__(self, values: Values[S, E, O, M, Q, H]) -> None:
        self._values = values
        self._node = values.system.node
        self.delivered = Memo(self._compute_delivered)
        """By local state and message: the effects of the delivery."""
        self.environment = Memo(self._compute_environment)
        """By local state: the effects of each event that the environment may cause."""
        self.calls = 0
        """The number of calls of the node's step function."""

    def _effects_of(self, before: Number, event: E) -> Effects:
        self.calls += 1
        local_steps = self._values.system.local_steps(*self._values.locals[before], event)
        effects = [self._effect(before, step) for step in local_steps]
        if all(step.fact is None for step in local_steps):
            return tuple(sorted(effects))
        facts = [self._values.facts.number(step.fact) for step in local_steps]
        # Outcomes that differ only in their facts are *alternatives*; see `values.Alternatives`.
        alternatives: dict[Effect, list[Number]] = {}
        for effect, fact in zip(effects, facts, strict=True):
            alternatives.setdefault(effect, []).append(fact)
        return tuple(
            sorted(
                self._with_fact(effect, fact, alternatives[effect])
                for effect, fact in zip(effects, facts, strict=True)
            )
        )

    def _with_fact(self, effect: Effect, fact: Number, alternatives: list[Number]) -> Effect:
        """``effect`` with ``fact`` in the place of `SOME_FACT`."""
        values = self._values
        if effect.fact == values.no_fact:
            return effect
        known = tuple(sorted(alternatives)) if values.is_symmetric else ()
        return effect._replace(fact=values.step_fact(fact, known))

    def _effect(self, before: Number, local: LocalStep[S, M]) -> Effect:
        """The effect of a step, with `SOME_FACT` if it leaves a fact."""
        values = self._values
        node, state = values.locals[before]
        after = before if local.state is state else values.local(node, local.state)
        restarts = local.is_restart and values.network.breaks_on_restart
        is_eager = (
            local.fact is None
            and local.violation is None
            and not restarts
            and (after == before or self._strictly_simulates(local.state, state))
        )
        return Effect(
            after,
            values.messages_sent(local.messages),
            values.no_fact if local.fact is None else SOME_FACT,
            values.rank(local.violation),
            restarts,
            values.milestones_reached(local.reached),
            local.fact is not None and values.system.monitor.is_limited(local.fact),
            is_eager,
        )

    def _strictly_simulates(self, after: S, before: S) -> bool:
        """Whether ``after`` simulates ``before``, but not the other way round.

        Two different states that simulate each other do not count. Otherwise, a node could switch
        between them for ever, and all its other steps would be postponed.
        """
        simulates = self._node.simulates
        return simulates(after, before) and not simulates(before, after)

    def _delivery_effects(self, local: Number, message: Number) -> Effects:
        _, event = self._node.arrival(self._values.messages[message])
        effects = self._effects_of(local, event)
        if self._values.network.keeps_delivered:
            return effects
        # The delivery consumes a message that might have another effect later, so it is not eager.
        return tuple(effect._replace(is_eager=False) for effect in effects)

    def _environment_effects(self, local: Number) -> dict[E, Effects]:
        node, state = self._values.locals[local]
        events = self._node.events(node, state)
        return {event: self._effects_of(local, event) for event in events}

    # --- symmetry ----------------------------------------------------------------------------

    def _compute_delivered(self, key: tuple[Number, Number]) -> Effects:
        effects = self.delivered[key] = self._delivery_effects(*key)
        if self._values.is_symmetric:
            for image in self.images(key):
                if image not in self.delivered:
                    self.delivered[image] = self._delivery_effects(*image)
            values = self._values
            (local, message) = key
            self._require_symmetric(
                values.messages[message],
                values.local_images[local],
                values.message_images[message],
                lambda *image: self.delivered[image],
            )
        return effects

    def _compute_environment(self, local: Number) -> dict[E, Effects]:
        values = self._values
        effects = self.environment[local] = self._environment_effects(local)
        if values.is_symmetric:
            images = values.local_images[local]
            for image in dict.fromkeys(images.tolist()):
                if image not in self.environment:
                    self.environment[image] = self._environment_effects(image)
            events = {event: values.event_images[values.events.number(event)] for event in effects}
            for renaming in values.group.representatives(images, *events.values()):
                renamed = {values.events[each[renaming]] for each in events.values()}
                if renamed != self.environment[int(images[renaming])].keys():
                    _, state = values.locals[local]
                    raise AsymmetryError(f"the events enabled in {state} change under a renaming")
            for event, its_images in events.items():
                self._require_symmetric(
                    event,
                    images,
                    its_images,
                    lambda image, number: self.environment[image][values.events[number]],
                )
        return effects

    def images(self, key: tuple[Number, Number]) -> list[tuple[Number, Number]]:
        """The distinct images of a local state and a message."""
        locals_ = self._values.local_images[key[0]]
        messages = self._values.message_images[key[1]]
        chosen = self._values.group.representatives(locals_, messages)
        return list(zip(locals_[chosen].tolist(), messages[chosen].tolist(), strict=True))

    def _require_symmetric(
        self,
        event: object,
        locals_: Int32s,
        events: Int32s,
        effects_of: Callable[[Number, Number], Effects],
    ) -> None:
        """Refuse an event whose effects under a renaming are not the renamed effects.

        ``locals_`` and ``events`` are the images of a local state and of the event or message.
        """
        values = self._values
        original = self._by_kind(effects_of(int(locals_[0]), int(events[0])))
        afters = {kind.after: values.local_images[kind.after] for kind in original}
        sents = {kind.sent: values.sent_images[kind.sent] for kind in original}
        # Check one renaming of each class that renames these values alike. Its effects must be the
        # renamed ones, and their facts are recorded as the images of the original facts.
        chosen, classes = values.group.classes(locals_, events, *afters.values(), *sents.values())
        images: dict[Effect, list[Number]] = {kind: [] for kind in original}
        for number in chosen:
            renamed = self._by_kind(effects_of(int(locals_[number]), int(events[number])))
            is_same = len(renamed) == len(original)
            for kind, facts in original.items():
                after = int(afters[kind.after][number])
                sent = int(sents[kind.sent][number])
                image = renamed.get(kind._replace(after=after, sent=sent), ())
                is_same &= len(image) == len(facts)
                images[kind].append(values.alternatives.number(image))
            if not is_same:
                node, state = values.locals[locals_[0]]
                raise AsymmetryError(
                    f"node {node} in {state} does something else on {event} if the nodes are "
                    f"renamed to {values.group[number].nodes}"
                )
        for kind, numbers in images.items():
            if kind.fact != values.no_fact:
                values.alternative_images.enter(np.array(numbers, np.int32)[classes])

    def _by_kind(self, effects: Effects) -> dict[Effect, Alternatives]:
        """The facts of all effects that differ in nothing else, by the effect with `SOME_FACT`."""
        kinds: dict[Effect, list[Number]] = {}
        for effect in effects:
            fact, _ = self._values.step_facts[effect.fact]
            has_fact = effect.fact != self._values.no_fact
            kind = effect._replace(fact=SOME_FACT) if has_fact else effect
            kinds.setdefault(kind, []).append(fact)
        return {kind: tuple(sorted(facts)) for kind, facts in kinds.items()}

    # --- checks at the end of a search -------------------------------------------------------

    def check_pure(self, check_deadline: Callable[[], None]) -> None:
        """Repeat some steps, and compare their effects.

        Raises:
            ContractError: if they differ.
        """
        calls = self.calls
        for local in sample(tuple(self.environment), REPEATED_CALLS):
            check_deadline()
            known = self.environment[local]
            again = self._environment_effects(local)
            if known != again:
                node, state = self._values.locals[local]
                raise impure_step(node, state, _differing(known, again))
        for local, message in sample(tuple(self.delivered), REPEATED_CALLS):
            check_deadline()
            if self._delivery_effects(local, message) != self.delivered[local, message]:
                raise impure_step(*self._values.locals[local], self._values.messages[message])
        self.calls = calls

    def check_simulations(self) -> None:
        """Check that no cycle of eager steps leads through several states of a node.

        Since such a step leads to a state that strictly simulates the one before, there can only be
        a cycle if `Node.simulates` is not transitive.

        Raises:
            UnsoundReductionError: if there is one.
        """
        above: dict[Number, set[Number]] = {}
        for local, effects in self._all_effects():
            higher = {effect.after for effect in effects if effect.is_eager}
            above.setdefault(local, set()).update(higher - {local})
        try:
            TopologicalSorter(above).prepare()
        except CycleError as error:
            states = [str(self._values.locals[number][1]) for number in error.args[1]]
            raise UnsoundReductionError(
                f"the relation simulates must be transitive, but in the cycle {', '.join(states)} "
                "not all states simulate each other"
            ) from None

    def next_states(self) -> dict[Number, set[Number]]:
        """By local state: the other states that the steps computed so far lead to."""
        found: dict[Number, set[Number]] = {}
        for local, effects in self._all_effects():
            found.setdefault(local, set()).update({effect.after for effect in effects} - {local})
        return found

    def _all_effects(self) -> Iterator[tuple[Number, Effects]]:
        """All effects computed so far, each with the local state before the step."""
        for (local, _), effects in self.delivered.items():
            yield local, effects
        for local, by_event in self.environment.items():
            for effects in by_event.values():
                yield local, effects


class CompiledForgetting[S: Hashable, M: Hashable](Forgetting[Number, S, M]):
    """`Forgetting` over the numbers of the compiled engine."""

    def __init__[E: Hashable, O: Hashable, Q: Hashable, H: Hashable](
        self, values: Values[S, E, O, M, Q, H], steps: Steps[S, E, O, M, Q, H], policy: DropPolicy
    ) -> None:
        super().__init__(values.system, policy)
        self._values = values
        self._steps = steps

    def receiver(self, local: Number) -> tuple[NodeNumber, S]:
        """The node and the state of a local state."""
        return self._values.locals[local]

    def message(self, number: Number) -> M:
        """The message with this number."""
        return self._values.messages[number]

    def effects(self, local: Number, message: Number) -> Effects:
        """The effects of the delivery."""
        return self._steps.delivered[local, message]

    def has_effect(self, local: Number, message: Number) -> bool:
        """Whether any effect changes something. A delivery without outcomes has no effects."""
        nothing = local, self._values.nothing_sent, self._values.no_fact, NO_VIOLATION, False
        return any(
            (each.after, each.sent, each.fact, each.rank, each.restarts) != nothing
            for each in self.effects(local, message)
        )

    def _checked_claim(self, local: Number, message: Number) -> Claim:
        claim = self.claim(local, message)
        images = self._steps.images((local, message)) if self._values.is_symmetric else []
        for local_image, message_image in images:
            if self.claim(local_image, message_image) != claim:
                node, state = self.receiver(local)
                raise AsymmetryError(
                    f"{self.message(message)}, to node {node} in {state}, is declared dead or "
                    "equivalent under some renamings only"
                )
            self._claims[local_image][message_image] = claim
        return claim


def _differing[E: Hashable](known: dict[E, Effects], again: dict[E, Effects]) -> object:
    """An event that only one of the two has, or that has different effects in them."""
    return next(event for event in (*known, *again) if known.get(event) != again.get(event))
