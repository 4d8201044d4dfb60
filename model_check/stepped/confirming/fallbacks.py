"""Repeats a check with each built-in deviation that explains one of its findings.

Such a deviation is a *fallback*: it is allowed only once a run needs it. A fallback *clears* a
finding if the finding's run is legal with it. See `spec.monitor.fallbacks`.
"""

from collections.abc import Callable
from copy import copy
from dataclasses import replace
from functools import partial

from model_check.stepped.confirming.finding import ReplayedViolation, cut_after, monitored_steps
from model_check.stepped.confirming.result import AdapterResult
from model_check.stepped.setup import AdapterSetup, adapter_checker
from spec.monitor.fallbacks import FallbackChoice, Fallbacks, ViolatingRun, fits, rules_behind
from spec.monitor.profiles import REPLACING, Profile
from spec.monitor.run import rule_violations
from spec.rules import RULES_BY_ID


def first_breach(finding: ReplayedViolation) -> ReplayedViolation | None:
    """The run of ``finding`` up to the first rule that it breaks."""
    breach = finding.breach
    return None if breach is None else ReplayedViolation(cut_after(finding.run, breach), breach)


def is_cleared(
    finding: ReplayedViolation, setup: AdapterSetup, hidden: frozenset[str], profile: Profile
) -> bool:
    """Whether the run of ``finding`` keeps the violated rule once ``profile`` is allowed."""
    if not fits(profile, setup.features, hidden):
        return False
    others = frozenset(RULES_BY_ID) - rules_behind(finding.violation.property, profile)
    run = finding.run
    space = setup.configured_like(finding.run.initial).space
    unobserved = settings.hidden if (settings := run.initial[0].settings) else hidden
    checker = adapter_checker(replace(space, ignored=others), profile, unobserved)
    return not any(rule_violations(run.initial, monitored_steps(run), checker))


def clear(
    choice: FallbackChoice, finding: ReplayedViolation, setup: AdapterSetup, hidden: frozenset[str]
) -> None:
    """Add to ``choice`` the fallbacks that allow the first violation in the run of ``finding``.
    Failing that, try the final violation, if it is of a property that only restates a rule."""
    first = first_breach(finding) or finding
    is_restated = first is not finding and finding.violation.property in REPLACING
    for each in (first, finding) if is_restated else (first,):
        name = each.violation.property
        if choice.clears(ViolatingRun(name, partial(is_cleared, each, setup, hidden))):
            return


def needs_escalation(
    finding: ReplayedViolation, setup: AdapterSetup, hidden: frozenset[str]
) -> bool:
    """Whether to search for the consequence of the rule that ``finding`` breaks. That search is
    wasted if a fallback is about to allow the run."""
    if setup.fallbacks is None or not setup.escalates:
        return setup.escalates
    trial = copy(setup.fallbacks)
    clear(trial, finding, setup, hidden)
    return trial.profile == setup.profile


def with_fallbacks[R](
    judge: Callable[[AdapterSetup], R],
    setup: AdapterSetup,
    fallbacks: Fallbacks,
    judged: Callable[[R], AdapterResult],
) -> R:
    """Run the check ``judge``, and repeat it as long as a further fallback clears one of its
    findings. ``judged`` extracts the findings from its result."""
    choice = FallbackChoice(setup.profile, fallbacks)
    result = judge(setup := replace(setup, fallbacks=choice))
    while setup.space.rules:
        last = judged(result)
        for each in filter(None, (*last.findings, last.unconfirmed)):
            clear(choice, each, last.setup, last.hidden)
        if choice.profile == last.setup.profile:
            break
        again = judge(replace(setup, profile=choice.profile))
        names = {each.violation.property for each in last.findings}
        if names - choice.profile.weakened and not judged(again).findings:
            break  # as at the deadline: no fallback hides a violated property
        result = again
    return result
