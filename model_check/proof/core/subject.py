"""Names and loads the code that ``raft-ref prove core`` is about, the *subject*.

That is raft-ref's own Raft (the *core*), the core with some functions replaced (a *mutant*, from
``--mutant``), or a user's step function (``--core``). A `ProofSubject` holds only these names, so
that it can be sent to a worker process. `ProofSubject.in_force` loads the code there.
"""

import sys
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import cache
from inspect import isfunction, unwrap

import raft_ref
from model_check.proof.core.module_names import LoadedModule, is_only_a_folder
from model_check.proof.core.scope import features_for, has_changes
from model_check.raft.additions import NO_ADDITIONS
from model_check.raft.mutants import Mutant
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.named_core import NamedCore
from model_check.raft.own_core import CORE_FUNCTIONS, core_named, globals_for, mutant_named
from model_check.raft.system import StepFunction
from model_check.raft.variants import additions_of
from raft_ref import (
    Config,
    Event,
    Message,
    NodeState,
    Receive,
    Transition,
    disk,
    node,
    reconfiguration,
)
from raft_ref.extensions import follower_reads, leases, membership
from raft_ref.wellformed import check_message
from spec import Variant
from spec.monitor.profiles import ON_APPLY
from spec.proof.stated import StatedRules
from spec.rule_forms import CoreFunction

_OF_READS = {"follower_reads": follower_reads.__name__, "lease_reads": leases.__name__}
_OF_CHANGES = {it.__name__ for it in (membership, reconfiguration)}


@dataclass(frozen=True, slots=True)
class ProofSubject:
    """The code under proof, named as for ``--mutant`` and ``--core``, so that a worker can load
    it."""

    mutant: str | None = None
    core: str | None = None
    has_own_quorums: bool = field(default=False, compare=False)
    """Whether the rules count by the `quorums` of this code, and not by majorities."""

    @property
    def title(self) -> str:
        """The subject's name in a verdict."""
        name = self.core or "raft_ref.step"
        return name if self.mutant is None else f"{name} with {self.mutant}"

    @property
    def named_core(self) -> NamedCore:
        """The same names, as ``raft-ref check`` has them."""
        return NamedCore(self.core, self.mutant)

    @property
    def variant(self) -> Variant:
        """What the user's file declares."""
        return additions_of(self.named_core).variant

    @property
    def declares_variant(self) -> bool:
        """Whether that is anything."""
        return self.variant != NO_ADDITIONS.variant

    @property
    def stated(self) -> StatedRules:
        """The rules, invariants and sizes that the user's file states."""
        return additions_of(self.named_core).stated

    @property
    def gets_all_events(self) -> bool:
        """Whether it must also handle the events of features that are off. The core's own step
        functions do. A user's may know only the events of its features."""
        if self.core is not None:
            return self.core == FIGURE_2.core
        originals = (each.original for each in (self.record.substitutions if self.record else ()))
        return not (self.named_core.is_own and CORE_FUNCTIONS["step"] in originals)

    def gets(self, event: type, features: Collection[str]) -> bool:
        """Whether it must handle events of this class at a server with these ``features``."""
        needed = features_for(event)
        return needed is None or any(name in features for name in needed) or self.gets_all_events

    @property
    def replacements(self) -> tuple[CoreFunction, ...]:
        """The functions that the mutant puts into the core."""
        substitutions = _mutant(self.mutant).substitutions if self.mutant else ()
        return tuple(each.replacement for each in substitutions)

    @property
    def record(self) -> Mutant | None:
        """The mutant, if there is one."""
        return _mutant(self.mutant) if self.mutant else None

    @property
    def modules(self) -> list[LoadedModule]:
        """The user's files or modules that it names, with the packages of these."""
        names = [self.core] if self.core else []
        if self.mutant and self.mutant not in ALL_MUTANTS:
            place, _, wanted = self.mutant.rpartition(":")
            names += (f"{place}:{each.rpartition('.')[2]}" for each in wanted.split(","))
        return [each for name in names for each in _loaded(name)]

    @property
    def needed_features(self) -> frozenset[str]:
        """The features without which a mutant of the catalogue has no effect."""
        return frozenset(self.record.bounds.needed_features if self.record else ())

    @property
    def is_of_disk(self) -> bool:
        """Whether the mutant shows only with an asynchronous disk."""
        own = self.record
        modules = (each.original.__module__ for each in (own.substitutions if own else ()))
        return own is not None and (own.is_of_disk or disk.__name__ in modules)

    @property
    def unreadable(self) -> str | None:
        """Why a mutant can be run, but not interpreted; None if it can be."""
        if (own := self.record) and (own.crash_leaves or own.after_write):
            return "it has a driver of its own, and the proof knows only raft_ref.disk"
        if own and type(own.initial) is not NodeState:
            return "it has a state of its own, and the proof knows only NodeState"
        for each in () if self.mutant in ALL_MUTANTS else self.replacements:
            if not isfunction(each):
                code = getattr(unwrap(each), "__code__", None)
                place = f"{code.co_filename}:{code.co_firstlineno}" if code else self.mutant
                return f"the prover cannot read {place}: it needs a def without such a decorator"
        return None

    def obstacle(self, features: frozenset[str], *, is_asynchronous: bool = False) -> str | None:
        """Why a proof with these features would say nothing about the subject; None if it would."""
        if absent := sorted(self.needed_features - features):
            return f"it needs {', '.join(absent)}, for which the core is not proved here"
        if self.is_of_disk and not is_asynchronous:
            return (
                "it needs an asynchronous disk, and the core is proved for a synchronous disk here"
            )
        if self.variant.timers or self.variant.initial not in (None, NodeState()):
            return "it has timers or a first state of its own; raft-ref prove proves its safety"
        return self.unreadable

    def is_of_other_features(self, features: frozenset[str]) -> bool:
        """Whether the mutant replaces a function that is there for a feature which is not among
        these. The core may call it, but only to learn that the feature is off."""
        modules = {module for name, module in _OF_READS.items() if name not in features}
        modules.update(() if has_changes(features) else _OF_CHANGES)
        originals = (each.original for each in (self.record.substitutions if self.record else ()))
        idle = None if ON_APPLY in features else membership.recover_commit_index
        return any(it.__module__ in modules or it is idle for it in originals)

    @contextmanager
    def in_force(self) -> Iterator[StepFunction]:
        """The step function, which is the subject's while the context lasts.

        Raises:
            ValueError: if there is no such mutant or function.
        """
        own = raft_ref.step if self.core is None else _given_valid_messages(core_named(self.core))
        additions_of(self.named_core)  # a mistake in the declaration is reported before any work
        if self.mutant is None:
            yield own
            return
        is_replaceable = self.core is None and own is node.step  # a mutant changes no export
        with _mutant(self.mutant).in_force():
            yield node.step if is_replaceable else own


FIGURE_2 = ProofSubject(core="raft_ref.figure_2:step")
"""The core's second step function. It is proved with the first, for servers without features."""


def _given_valid_messages(step: StepFunction) -> StepFunction:
    """``step`` behind a driver that refuses malformed messages, so that it need not look for them.

    No run has one: that a step sends only well-formed messages is among the goals.
    """

    def validating(config: Config, state: NodeState, event: Event) -> Transition:
        if isinstance(event, Receive) and isinstance(event.message, Message):
            check_message(event.message, receiver=config.id, known=config.known)
        return step(config, state, event)

    return validating


def _loaded(name: str) -> Iterator[LoadedModule]:
    namespace = globals_for(name)
    place = name.rpartition(":")[0]
    if place.endswith(".py"):
        yield LoadedModule("", place, namespace)
        return
    while place:
        if not is_only_a_folder(module := sys.modules[place]):
            yield LoadedModule.of(module)._replace(name=place)
        place = place.rpartition(".")[0]


@cache
def _mutant(name: str) -> Mutant:
    """Load a mutant, without the wrapper that records the calls of a user's function."""
    mutant = mutant_named(name)
    if name in ALL_MUTANTS:
        return mutant
    wrapped = mutant.substitutions
    own = (replace(it, replacement=vars(it.replacement)["__wrapped__"]) for it in wrapped)
    return replace(mutant, substitutions=tuple(own))
