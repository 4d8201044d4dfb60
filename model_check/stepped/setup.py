"""The setup for checking a stepped Raft, and the properties and rules that its adapter can show.

An `AdapterSetup` pairs the command that starts an adapter with the bounds and checks. It is first
built from the user's options. `declaring` completes it once the adapter has named its features, and
`configured_like` adjusts it to the settings of one run.

A field is *hidden* if the adapter does not report it. `judgeable` and `unjudged` say which
properties and rules can be checked without the hidden fields. `judged_vacuously` lists those that
were checked, although no run got far enough to break them.

A *profile* says which deviations from the paper the rules allow. A *milestone* is a kind of step
that a run may reach, such as a commit. A *stall* is a lack of progress in the fault-free phase that
ends a run.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal, cast

from msgspec import UNSET

from model_check.findings.signature import Baseline
from model_check.findings.stall import Stall
from model_check.raft.age import ClusterAge, age_of
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.feature_bounds import DECLARED_BOUNDS, settings_for
from model_check.raft.vacuity import unexercised
from model_check.simulator.against.comparison import BaseComparison
from model_check.simulator.configurations import voters_at_start
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.declarations import WIDE_LIMITS
from model_check.stepped.protocol.observed import AdapterReplay, ObservedState
from model_check.stepped.protocol.schedule import HealPart, NetworkPart, Schedule
from raft_ref import NodeState
from spec.describe import DISCARDED
from spec.monitor.checker import RuleChecker
from spec.monitor.fallbacks import FallbackChoice
from spec.monitor.profiles import PAPER, Profile
from spec.observation.key_value import KEY_VALUE
from spec.properties import RUN_PROPERTIES, WITHOUT_REDIRECTS
from spec.property_forms import Property
from spec.rule_forms import Rule
from spec.rules import rules_of

type ConformanceVerdict = Literal["conforms", "violates", "failed-step", "inconclusive"]
"""The verdict on an implementation; see ``spec/formats/adapter_protocol.md``."""

JUDGED_AS_RULES = frozenset({"StateMachineOrder"})
"""Properties that are checked as rules instead: an adapter reports what its servers apply, but not
their lastApplied."""


@dataclass(frozen=True, kw_only=True)
class AdapterSetup:
    """An implementation, and what to check of it."""

    adapter: Adapter
    space: Setup
    """The bounds, network and checks. The bounds' features are the adapter's (see `declaring`),
    while their voters and age override the adapter's. ``max_entries`` has no effect: the
    implementation decides how many entries a message has."""
    profile: Profile = PAPER
    escalates: bool = True
    """Whether to look for a run in which a broken rule also violates a property."""
    fallbacks: FallbackChoice | None = field(default=None, compare=False, repr=False)
    """The deviations that the caller enables when a finding needs them, and then checks again."""
    confirmed_walks: int = 20
    """How many random runs are repeated, each on a new process, if an exploration found nothing."""
    baseline: Baseline = ()
    """The accepted findings, which played and guided runs pass over."""
    base: BaseComparison | None = None
    """The comparison with an earlier build, whose violations such runs pass over, too."""
    allow_untested: frozenset[str] = frozenset()
    """The main properties that the user does not require to be tested."""
    has_default_terms: bool = False
    """Whether the bound on terms is the default, and so no choice to leave a property untested."""

    def __post_init__(self) -> None:
        if self.space.rules:
            self.profile.require(self.features)
        # Drop the properties that rules check in their place, and add those that the profile needs.
        as_rules = JUDGED_AS_RULES.union(
            self.profile.replaced_properties if self.space.rules else ()
        )
        names = tuple(name for name in self.space.properties if name not in as_rules)
        if self.space.properties == WITHOUT_REDIRECTS:  # see `Setup.run_properties`
            names += tuple(each.name for each in RUN_PROPERTIES)
        if self.space.rules:
            names += tuple(sorted(self.profile.needed_properties.difference(names)))
        object.__setattr__(self, "space", replace(self.space, properties=names))
        adapter = replace(self.adapter, voters=self.space.bounds.voters, age=self.space.age)
        object.__setattr__(self, "adapter", adapter)

    def aged(self, age: ClusterAge | None) -> AdapterSetup:
        """Return this setup for runs that begin at the term and index of ``age``."""
        return replace(self, space=replace(self.space, age=age))

    def widened(self, is_wide: bool) -> AdapterSetup:
        """This setup with large batches and windows if ``is_wide``, unless the user has chosen."""
        if not is_wide or WIDE_LIMITS in dict(self.adapter.options):
            return self
        options = *self.adapter.options, (WIDE_LIMITS, "true")
        return replace(self, adapter=replace(self.adapter, options=options))

    def configured_like(self, initial: Sequence[NodeState]) -> AdapterSetup:
        """Return this setup with the limits, settings and features of the run that begins in these
        states."""
        first = cast(ObservedState, initial[0])
        setup = self.widened(first.has_wide_limits)
        if first.settings is None:
            return setup
        adapter = replace(setup.adapter, settings=first.settings.chosen)
        return replace(setup, adapter=adapter).declaring(first.settings.features)

    def declaring(self, features: Collection[str]) -> AdapterSetup:
        """The setup once the adapter has started, and has declared these features."""
        bounds = with_features(self.space.bounds, features)
        space = replace(self.space, bounds=bounds, key_value=KEY_VALUE in features)
        return replace(self, space=space)

    @property
    def features(self) -> frozenset[str]:
        """The declared features."""
        return self.space.bounds.features

    def checker(self, hidden: frozenset[str]) -> RuleChecker:
        """Return the checker of the binding rules that need no ``hidden`` field."""
        return adapter_checker(self.space, self.profile, hidden)

    def checker_of(self, run: AdapterReplay, hidden: frozenset[str]) -> RuleChecker:
        """Return the rule checker for ``run``, whose own settings may change the rules."""
        if (settings := run.initial[0].settings) is None:
            return self.checker(hidden)
        return self.declaring(settings.features).checker(settings.hidden)


def adapter_checker(space: Setup, profile: Profile, hidden: frozenset[str]) -> RuleChecker:
    """See `AdapterSetup.checker`."""
    features = space.bounds.features
    # A rule that no report counts is ignored if its fields are hidden, not left undecided.
    unreported = {*rules_of(features)} - {*reported_rules(features, key_value=space.key_value)}
    ignored = space.ignored.union(each.id for each in unreported if each.observes & hidden)
    return RuleChecker(profile, hidden | {DISCARDED}, ignored=ignored, features=features)


def reported_rules(features: frozenset[str], *, key_value: bool = False) -> list[Rule]:
    """Return the rules that a report counts, and names if they are unobservable or not exercised.
    The rules on snapshots are omitted if the Raft takes no snapshots. For a ``key_value`` store,
    properties replace the rules on reading and applying."""
    return [
        each
        for each in rules_of(features)
        if each.group != "snapshot" or "snapshots" in features
        if not (key_value and (each.group == "read" or "applied" in each.observes))
    ]


def with_features(bounds: Bounds, features: Collection[str]) -> Bounds:
    """``bounds`` with exactly these of the features that an adapter can declare."""
    settings = settings_for(features)
    return replace(bounds, **{name: settings[name] for name in DECLARED_BOUNDS})


def schedule_of(setup: AdapterSetup, run: AdapterReplay) -> Schedule:
    """``run`` as a schedule to replay."""
    space = setup.space
    violation = run.violation
    stall = violation if isinstance(violation, Stall) else None
    return Schedule(
        servers=len(run.initial),
        voters=voters_at_start(run.initial),
        age=space.age or age_of(run.initial),
        options=setup.configured_like(run.initial).adapter.all_options,
        network=NetworkPart(name=space.network, max_in_flight=space.max_in_flight, loss=space.loss),
        finding="" if violation is None else f"{violation.property}: {violation.explanation}",
        actions=tuple(moment.action for moment in run.moments[: stall.begins if stall else None]),
        heal=HealPart(
            without=tuple(sorted(stall.down)), workload=stall.workload, despite=stall.fault or UNSET
        )
        if stall
        else None,
    )


def judgeable(
    properties: Iterable[Property], hidden: frozenset[str]
) -> tuple[tuple[Property, ...], dict[str, tuple[str, ...]]]:
    """Return the ``properties`` that can be checked despite the ``hidden`` fields, and the names of
    the other properties, each with the hidden fields that it needs."""
    lacking = {item: tuple(sorted(_hidden_fields(item, hidden))) for item in properties}
    judged = tuple(item for item, fields in lacking.items() if not fields)
    return judged, {item.name: fields for item, fields in lacking.items() if fields}


def _hidden_fields(item: Property, hidden: frozenset[str]) -> frozenset[str]:
    """The hidden fields that a property needs; none if it can use other fields instead."""
    has_substitute = item.observes_instead and not item.observes_instead & hidden
    return frozenset() if has_substitute else item.observes & hidden


def unjudged(space: Setup, hidden: frozenset[str]) -> dict[str, tuple[str, ...]]:
    """The properties and rules that cannot be checked, each with the ``hidden`` fields it needs."""
    _, properties = judgeable(space.run_properties, hidden)
    rules = reported_rules(space.bounds.features, key_value=space.key_value) if space.rules else ()
    lacking = {rule.id: tuple(sorted(rule.observes & hidden)) for rule in rules}
    return properties | {rule_id: fields for rule_id, fields in lacking.items() if fields}


def judged_vacuously(
    space: Setup, hidden: frozenset[str], reached: Collection[str]
) -> dict[str, tuple[str, ...]]:
    """The properties and rules that were checked, but could not have been violated.

    Each comes with the milestones that it needs and that were not reached.
    """
    items = {item.name: item.exercised_by for item in space.chosen_properties}
    if space.rules:
        # Without a disk, the state that an adapter reports counts as durable. Losing any of it
        # breaks a rule on restarts.
        binding = reported_rules(space.bounds.features, key_value=space.key_value)
        rules = (each for each in binding if each.group != "disk" or "disk" not in hidden)
        items |= {rule.id: (rule.exercised_by,) for rule in rules if rule.exercised_by}
    lacking = unexercised(items, reached)
    skipped = unjudged(space, hidden)
    return {name: milestones for name, milestones in lacking.items() if name not in skipped}
