"""Keeps a check from reporting a Raft that deviates from a rule in a way that is known to be safe.

Such a deviation is a *fallback* (`spec.monitor.fallbacks`): it is allowed only once a run needs it.
So if a check ends with a broken rule, and a fallback makes that run legal (*clears* it), the check
is repeated with that fallback allowed.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from model_check.raft.check import CheckResult, Setup
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.named_core import NamedCore
from spec.monitor.fallbacks import (
    FallbackChoice,
    Fallbacks,
    ViolatingRun,
    fallbacks_for,
    rules_behind,
)
from spec.monitor.profiles import Profile, profile_named
from spec.monitor.run import rule_violations


def core_fallbacks(named: NamedCore, given: Profile | None) -> Fallbacks:
    """The deviations that may be added to the user's profile for a core. A mutant of the catalogue
    that is meant to break a rule gets none."""
    mutant = ALL_MUTANTS.get(named.mutant or "")
    return () if mutant and mutant.breaks else fallbacks_for(given)


def is_cleared(finding: CheckResult, profile: Profile) -> bool:
    """Whether ``profile`` tolerates the counterexample, as to the rule that it violates."""
    run = finding.counterexample
    checker = finding.setup.checker
    if run is None or run.violation is None or not profile.covers(checker.features):
        return False
    rules = rules_behind(run.violation.property, profile)
    steps = core_steps(run.moments)
    broken = rule_violations(run.initial, steps, replace(checker, profile=profile))
    return not any(each.rule.id in rules for each in broken)


def check_with_fallbacks(
    check: Callable[[Setup], CheckResult], setup: Setup, fallbacks: Fallbacks
) -> CheckResult:
    """The result of ``check``, which is repeated as long as another fallback clears its finding."""
    choice = FallbackChoice(profile_named(setup.profile), fallbacks)
    setup = replace(setup, has_fallbacks=bool(fallbacks))
    while True:
        profile = choice.profile
        result = check(setup)
        if setup.rules and (violation := result.exploration.violation):
            choice.clears(ViolatingRun(violation.property, partial(is_cleared, result)))
        if choice.profile == profile:
            return result
        setup = replace(setup, profile=choice.profile.name)
