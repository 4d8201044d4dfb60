"""Keeps the explorer, which steps through Raft runs, from flagging a safe deviation from the rules.

Some implementations depart from the paper in known ways. A *fallback* (`spec.monitor.fallbacks`)
allows one of them, once a run needs it. The *subject* is the Raft that is shown, and its *profile*
is the set of deviations allowed so far.

`as_needed_for` takes the run under the subject's profile. For each violation, it tries the run
again with fallbacks added, and keeps those under which the violation is gone. It repeats this until
the profile no longer changes.
"""

from functools import lru_cache, partial

from model_check.explorer.moves import Moves
from model_check.explorer.run import take
from model_check.explorer.subjects import ExploredSubject
from spec.monitor.fallbacks import FallbackChoice, ViolatingRun, fits, rules_behind
from spec.monitor.profiles import Profile


def as_needed_for(subject: ExploredSubject, moves: Moves) -> ExploredSubject:
    """Return ``subject`` with each fallback enabled that removes a violation from the run.

    Raises:
        AddressError: if one of the moves is not possible.
    """
    checker = subject.checker

    def alarms(profile: Profile) -> list[str]:
        positions = take(_judged_by(subject, profile), moves)
        return list(dict.fromkeys(it.name for each in positions for it in each.alarms))

    def is_cleared(name: str, profile: Profile) -> bool:
        is_usable = fits(profile, checker.features, checker.unobserved)
        return is_usable and rules_behind(name, profile).isdisjoint(alarms(profile))

    choice = FallbackChoice(checker.profile, subject.fallbacks)
    while subject.fallbacks:
        before = choice.profile
        for name in alarms(before):
            choice.clears(ViolatingRun(name, partial(is_cleared, name)))
        if choice.profile == before:
            break
    return _judged_by(subject, choice.profile)


@lru_cache(maxsize=64)
def _judged_by(subject: ExploredSubject, profile: Profile) -> ExploredSubject:
    """Return ``subject`` under ``profile``. Cached, since positions are keyed by its identity."""
    return subject if profile == subject.checker.profile else subject.judged_by(profile)
