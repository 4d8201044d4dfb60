"""`Setup`: everything that defines one exhaustive search of a Raft cluster by ``raft-ref check``.

It names the *core*, the step function that the servers run, with the bounds, the network and the
properties. From these it builds the system that the model checker explores. Reports store it, so
that a search can be repeated.

A new bound is a field of ``Bounds`` in `model_check.raft.bounds`; its option follows. A new engine
needs a row in `model_check.kernel.means`. To add a network:

1. Subclass ``Network`` in `model_check.kernel.network`. Reductions rely on
   ``has_independent_links`` and ``is_monotonic``.
2. Name it in this module.
3. Add the name where no test asks: ``model_check/stepped/protocol/schedule.py``,
   ``raft_ref/testing/conformance.py`` and ``spec/tla/raft.tla``.
"""

from collections.abc import Iterable
from dataclasses import asdict, dataclass, fields, replace
from functools import partial
from typing import Literal, cast, get_args

from model_check.kernel.network import Fifo, Once, Replayable
from model_check.kernel.option import check_least, option, options_of
from model_check.raft.additions import NO_ADDITIONS, Additions
from model_check.raft.age import ClusterAge
from model_check.raft.bounds import Bounds
from model_check.raft.checked_step import checked_step
from model_check.raft.disk import disk_system
from model_check.raft.identity import code_identity
from model_check.raft.monitored import monitored_system, rule_properties
from model_check.raft.named_core import NamedCore
from model_check.raft.own_properties import OwnProperty
from model_check.raft.system import RaftNetwork, RaftNode, RaftSystem, StepFunction
from model_check.raft.variants import additions_of, with_rules_of
from raft_ref import Config, Event, NodeState, Transition
from raft_ref import node as reference
from raft_ref.features import all_events_of
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import PAPER, Profile, profile_named, with_defaults
from spec.properties import PROPERTY_NAMES, RUN_PROPERTIES, WITHOUT_REDIRECTS, properties_of
from spec.properties.key_value.history import ANSWERS, ORDER, READS
from spec.properties.key_value.properties import store_properties
from spec.property_forms import Property
from spec.rules import RULES_BY_ID

NetworkName = Literal["replayable", "once", "fifo"]


NETWORK_NAMES: tuple[NetworkName, ...] = get_args(NetworkName)


@dataclass(frozen=True, slots=True, kw_only=True)
class Setup:
    """Everything that defines a check, so that it can be repeated.

    Raises:
        ValueError: if there is no such property, profile, core or mutant, if a core and a mutant
            are given, or if ``max_in_flight`` is below 1.
    """

    bounds: Bounds
    network: NetworkName = option(
        "replayable",
        choices=NETWORK_NAMES,
        help="How messages travel. replayable: any number of times, in any order, or never. once: "
        "at most once, in any order. fifo: in order, over links that hold a few messages, and "
        "lose them in a restart.",
    )
    max_in_flight: int = option(
        2,
        least=1,
        help="Most messages that wait on a link; further ones are lost.",
        needs=("network fifo",),
    )
    loss: bool = option(True, help="Links may lose messages.", needs=("network fifo",))
    properties: tuple[str, ...] = option(
        WITHOUT_REDIRECTS,
        choices=PROPERTY_NAMES,
        help=f"Check only this property; may be repeated. By default, all that apply: "
        f"{', '.join(PROPERTY_NAMES)}. ClientAnswers is only for runs. ClientRedirection needs "
        "--redirects, SnapshotsAreCommitted --snapshots, and LinearizableReads --reads. A "
        "variant's own property has the name of its function.",
    )
    rules: bool = option(False, help="Check every step against the rules of raft-ref rules, too.")
    """See `model_check.raft.monitored`."""
    ignored: frozenset[str] = frozenset()
    """Properties and rules to leave out, so that a known violation does not hide the next."""
    profile: str = PAPER.name
    """The deviations from ``rules`` that the core is allowed; see `profile_named`."""
    core: str | None = None
    """The function that takes the place of `raft_ref.step`; see `model_check.raft.own_core`."""
    mutant: str | None = None
    """The mutant of the reference core that takes its place; see `model_check.raft.own_core`."""
    any_events: bool = False
    """Whether a run that is replayed may have any timeout, request and restart at any server, as a
    guided run does. An exploration still has only those within ``bounds``."""
    has_fallbacks: bool = False
    """Whether the caller adds a default deviation to ``profile`` once a run needs it, so as to name
    it in a note. Otherwise these are in force from the start."""
    age: ClusterAge | None = None
    """That of the cluster at the start; by default, it is new. ``bounds`` still count from 0."""
    key_value: bool = False
    """Whether the servers are observed as a key-value store; see `spec.properties.key_value`."""

    def __post_init__(self) -> None:
        check_least(self)
        if self.network not in (networks := get_args(NetworkName)):
            raise ValueError(f"no network {self.network!r}; there are {', '.join(networks)}")
        if self.core is not None and self.mutant is not None:
            raise ValueError("choose a core or a mutant: mutants change the reference core")
        self.node()
        self.additions.require_support(self.bounds.features)
        known = self.property_names
        if unknown := [name for name in self.properties if name not in known]:
            raise ValueError(f"no property {unknown[0]!r}; there are {', '.join(known)}")
        profile_named(self.profile)

    @property
    def named_core(self) -> NamedCore:
        """The code that the servers run."""
        return NamedCore(self.core, self.mutant)

    @property
    def additions(self) -> Additions:
        """What that code declares as its variant of Raft."""
        return additions_of(self.named_core)

    @property
    def property_names(self) -> tuple[str, ...]:
        """The names of all properties that there are, with those of the variant."""
        return (*PROPERTY_NAMES, *(each.name for each in self.additions.new_properties))

    @property
    def applicable_properties(self) -> tuple[str, ...]:
        """Those of ``properties`` that do not belong to a feature which is off."""
        names = {item.name for item in properties_of(self.bounds.features)}
        names.update(item.name for item in RUN_PROPERTIES if self.any_events)
        names.update(item.name for item in self.additions.new_properties)
        return tuple(name for name in self.properties if name in names)

    @property
    def chosen_properties(self) -> tuple[Property, ...]:
        """The properties to check, in the order of the specification."""
        names = {*self.properties} - self.ignored
        if self.rules:
            profile = profile_named(self.profile)
            names = (names | profile.needed_properties) - profile.replaced_properties - self.ignored
        # A key-value store's reads are checked by their values, in `run_properties`.
        if self.key_value:
            names -= {READS}
        chosen = (item for item in properties_of(self.bounds.features) if item.name in names)
        # A user who names some properties wants no others.
        has_all = {*self.properties}.issuperset(WITHOUT_REDIRECTS)
        new = (it for it in self.additions.new_properties if it.name not in self.ignored)
        return (*self.as_replaced(chosen), *(it for it in new if has_all or it.name in names))

    def as_replaced(self, properties: Iterable[Property]) -> tuple[Property, ...]:
        """``properties``, with the variant's own in place of those that it replaces."""
        return tuple(self.additions.properties.get(item.name, item) for item in properties)

    @property
    def run_properties(self) -> tuple[Property, ...]:
        """The `chosen_properties`, and those that no exploration can check. The default choice
        includes these."""
        named = PROPERTY_NAMES if self.properties == WITHOUT_REDIRECTS else self.properties
        names = {*named}
        of_runs = RUN_PROPERTIES
        if self.key_value:
            # An adapter's setup never names ORDER, for which it usually has rules.
            names |= {ORDER} if ANSWERS in names else set()
            names -= set() if "read" in all_events_of(self.bounds.features) else {READS}
            of_runs = store_properties(self.bounds.servers)
        names -= self.ignored
        return (
            *self.chosen_properties,
            *self.as_replaced(it for it in of_runs if it.name in names),
        )

    @property
    def own_properties(self) -> tuple[OwnProperty, ...]:
        """The checked properties that the variant states."""
        chosen = self.run_properties if self.any_events else self.chosen_properties
        return tuple(item for item in chosen if isinstance(item, OwnProperty))

    @property
    def checker(self) -> RuleChecker:
        """The checker of the rules that bind the servers, without deviations."""
        return with_rules_of(self.additions.stated, self.bounds.checker)

    @property
    def tolerated(self) -> Profile:
        """The deviations that are in force."""
        named = profile_named(self.profile)
        is_as_named = self.has_fallbacks or not self.rules
        return named if is_as_named else with_defaults(named, self.bounds.features)

    def network_object(self) -> RaftNetwork:
        """The network of that name."""
        networks: dict[NetworkName, object] = {
            "replayable": Replayable(),
            "once": Once(),
            "fifo": Fifo(self.max_in_flight, self.loss),
        }
        # Each has its own type of what is in flight, which only the network itself looks into.
        return cast(RaftNetwork, networks[self.network])

    def system(self, *, is_searched: bool = False, has_variant_bound: bool = True) -> RaftSystem:
        """The closed system to explore. The arguments are attributes of its `RaftNode`."""
        node = self.node()
        node.is_searched = is_searched
        node.has_variant_bound = has_variant_bound
        chosen = self.run_properties if self.any_events else self.chosen_properties
        if not self.rules:
            return disk_system(node, self.network_object(), chosen)
        checker = replace(self.checker, profile=self.tolerated)
        rules = (
            each
            for each in rule_properties(self.bounds.servers, checker)
            if each.name not in self.ignored
        )
        properties = (*chosen, *rules)
        return monitored_system(node, self.network_object(), properties, checker)

    def node(self) -> RaftNode:
        """The servers, without disks and monitors."""
        step = self.own_step()
        has_rules = self.rules and not self.ignored.issuperset(RULES_BY_ID)
        additions = self.additions
        checked = step and partial(checked_step, step, additions, has_rules=has_rules)
        if checked and additions.stored:
            checked = partial(additions.stored.take, checked)
        node = RaftNode(self.bounds, checked)
        if self.mutant is not None:
            from model_check.raft.mutants.node import MutantNode
            from model_check.raft.own_core import mutant_named

            own = node.core if step else None
            node = MutantNode(self.bounds, mutant_named(self.mutant), own)
        node.any_events = self.any_events
        node.age = self.age
        node.additions = additions
        return node

    def own_step(self) -> StepFunction | None:
        """The step function, if it runs code of the user's."""
        if self.core is not None:
            # Imported here, so that a check of the reference core loads no mutant.
            from model_check.raft.own_core import core_named

            return core_named(self.core)
        return _reference_step if self.named_core.is_own else None

    def identity(self) -> dict[str, object]:
        """All that must be the same to resume a check: see `Checkpoints.subject`."""
        named = asdict(self)
        named["ignored"] = sorted(self.ignored)
        named["profile"] = self.tolerated.name
        del named["any_events"], named["has_fallbacks"], named["key_value"]
        if self.age is None:
            del named["age"]
        bounds = named.pop("bounds")
        return {**bounds, **named, **code_identity(self.core or self.mutant)}

    def described_bounds(self) -> dict[str, int | bool | list[int] | list[str] | None]:
        """The bounds by name, with those of a fifo network."""
        values = ((name, getattr(self.bounds, name)) for name in options_of(Bounds))
        named = {name: list(each) if isinstance(each, tuple) else each for name, each in values}
        if self.network == "fifo":
            named |= {"max_in_flight": self.max_in_flight, "loss": self.loss}
        return named


@dataclass(frozen=True, slots=True, kw_only=True)
class StepSetup(Setup):
    """A setup that holds the step function itself, instead of its name."""

    step: StepFunction
    declared: Additions = NO_ADDITIONS

    @classmethod
    def like(
        cls, setup: Setup, step: StepFunction, declared: Additions = NO_ADDITIONS
    ) -> StepSetup:
        """Return ``setup`` with ``step`` in place of its core or mutant."""
        given = {each.name: getattr(setup, each.name) for each in fields(Setup)}
        del given["core"], given["mutant"]
        return cls(**given, step=step, declared=declared)

    @property
    def additions(self) -> Additions:
        """The variant that was given with the step function."""
        return self.declared

    def own_step(self) -> StepFunction:
        """The step function that was given."""
        return self.step


def _reference_step(config: Config, state: NodeState, event: Event) -> Transition:
    """The step of the reference core, as the mutant that is in force has changed it."""
    return reference.step(config, state, event)
