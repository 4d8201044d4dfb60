"""Which variant of membership changes needs which rule (§6; dissertation §4).

A variant changes voters one at a time or through a joint configuration, and lets a configuration
take effect on append or on apply. For each variant, the *most general server*, which does anything
that the rules allow, is explored without each rule in turn. ``raft-ref rules membership`` prints
the table of the results.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace

from model_check.kernel.explore import UNLIMITED, Budget, Figures, ignore
from model_check.rules.necessity import HANDOVER, NECESSITY, RuleRun, find_need, in_variant
from spec.extensions.membership.rules import members_one, members_own_term
from spec.rule_forms import Rule
from spec.rules import SAFETY_RULES


@dataclass(frozen=True, slots=True)
class Variant:
    """A protocol for changes of the members."""

    joint: bool
    on_apply: bool
    used_by: str

    def __str__(self) -> str:
        return f"{'joint' if self.joint else 'single'}, on {'apply' if self.on_apply else 'append'}"


VARIANTS = (
    Variant(joint=False, on_apply=False, used_by="dissertation, hashicorp/raft, ra, OVSDB"),
    Variant(joint=True, on_apply=False, used_by="paper, openraft"),
    Variant(joint=False, on_apply=True, used_by="etcd, raft-rs"),
    Variant(joint=True, on_apply=True, used_by="etcd, raft-rs"),
)

MEMBERSHIP_RULES = tuple(rule for rule in SAFETY_RULES if rule.group == "membership")


@dataclass(frozen=True, slots=True)
class VariantCase:
    """A variant without one rule."""

    variant: Variant
    rule: Rule

    @property
    def is_needed(self) -> bool:
        """Whether a property is expected to break."""
        return self.rule is not members_own_term or self.variant == VARIANTS[0]

    def __str__(self) -> str:
        return f"{self.variant}, without {self.rule.id}"


CASES = tuple(
    VariantCase(variant, rule)
    for rule in MEMBERSHIP_RULES
    for variant in VARIANTS
    if variant.on_apply or not NECESSITY[rule.id].searches[0].on_apply
)
"""All pairs but those in which a rule about applying configurations says nothing."""


def explore_case(
    case: VariantCase, budget: Budget = UNLIMITED, on_progress: Callable[[Figures], None] = ignore
) -> RuleRun:
    """Search for a run of a variant that violates a property without the rule."""
    (scope,) = NECESSITY[case.rule.id].searches
    variant = case.variant
    if case.rule is members_one and variant.on_apply:  # the leader must give up its own vote
        scope = replace(HANDOVER, max_log=3, candidates=(1, 2))
    if not case.is_needed:  # room for both leaders to complete their changes
        scope = replace(scope, max_log=2)
    scope = in_variant(scope, joint=variant.joint, on_apply=variant.on_apply)
    if scope.snapshots:  # a command is committed sooner than a configuration
        scope = replace(scope, values=1)
    return find_need(case.rule, budget, on_progress, (scope,))
