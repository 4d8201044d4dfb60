"""The locks of the built-in profiles, in which one exploration may stand for another.

In a scope, a profile allows the most general server no more than another one does, if the other has
all its deviations that can apply there, and promises no more. Then each of its runs is one of the
other profile, and need not be explored again.
"""

import tomllib
from collections.abc import Mapping
from functools import cache
from typing import Any

from model_check.rules.deviations import scopes_for
from model_check.rules.necessity import SearchScope
from spec.monitor.conditions import StepCondition
from spec.monitor.deviations import Deviation
from spec.monitor.profiles import BUILT_IN, PROFILES, Profile, lock_of
from spec.most_general.server import matters
from spec.observation.aspects import ASPECTS

LOCKED = [profile for profile in PROFILES.values() if profile.safety_deviations]
"""The built-in profiles that need a lock."""


def can_apply(deviation: Deviation, scope: SearchScope) -> bool:
    """Whether a step within ``scope`` may use the deviation: its rule binds the servers, and the
    scope has the disks, the changes or the messages that its conditions are about."""
    needs = deviation.keeps.needs
    lacks_changes = needs & {"configurations", "joint"} and not scope.configurations
    if deviation.rule.group == "disk" and not scope.asynchronous_disks:
        return False
    lacks_replies = "read_commits" in needs and not scope.requests
    return matters(deviation.rule, scope) and not (lacks_changes or lacks_replies)


def _promises(profile: Profile, scope: SearchScope) -> set[StepCondition]:
    """The promises that may forbid a step within ``scope``. Without requests for a read index, no
    server sends a reply to one."""
    aspects = ASPECTS if scope.requests else ASPECTS - {"sends_ReadIndexReply"}
    return {
        promise
        for deviation in profile.safety_deviations
        for promise in deviation.promises.parts
        if promise.may_apply(aspects)
    }


def implies(other: Profile, profile: Profile, scope: SearchScope) -> bool:
    """Whether the properties hold of ``profile`` within ``scope``, if they hold of ``other``."""
    used = {each for each in profile.safety_deviations if can_apply(each, scope)}
    own, theirs = _promises(profile, scope), _promises(other, scope)
    checks_as_much = other.replaced_properties <= profile.replaced_properties
    return used <= {*other.safety_deviations} and theirs <= own and checks_as_much


def _lock(profile: Profile) -> dict[str, Any]:
    """The lock of a built-in profile; empty if the profile has changed since."""
    path = lock_of(BUILT_IN / f"{profile.name}.toml")
    lock = tomllib.loads(path.read_text("utf-8")) if path.exists() else {}
    return lock if lock.get("digest") == profile.digest else {}


def has_current_lock(profile: Profile) -> bool:
    """Whether each scope was explored, with the profile or with one that its lock rightly names."""
    covered = set(explored_scopes(profile))
    for name, listed in _lock(profile).get("implied", {}).items():
        if other := PROFILES.get(name):
            scopes = (each for each in explored_scopes(other) if str(each) in listed)
            covered.update(each for each in scopes if implies(other, profile, each))
    return covered >= set(scopes_for(profile))


def explored_scopes(profile: Profile) -> tuple[SearchScope, ...]:
    """The scopes that were explored with a built-in profile as it now is, by its lock."""
    listed = _lock(profile).get("scopes", ())
    return tuple(each for each in scopes_for(profile) if str(each) in listed)


def implied_scopes(profile: Profile) -> dict[SearchScope, str]:
    """The scopes of a built-in profile that another one's lock implies, with the other's name."""
    own = scopes_for(profile)
    return {
        scope: other.name
        for other in reversed(PROFILES.values())
        if other.name != profile.name and other.safety_deviations
        for scope in explored_scopes(other)
        if scope in own and implies(other, profile, scope)
    }


def widest_profile(profile: Profile, scope: SearchScope) -> Profile:
    """The built-in profile whose exploration of ``scope`` stands for that of ``profile``.

    It implies ``profile``, and no other that has this scope allows more. Equivalent profiles give
    the same result, so that one search serves them all.
    """
    wider = [
        other
        for other, scopes in _locked_scopes()
        if scope in scopes and implies(other, profile, scope)
    ]
    return next(
        widest
        for widest in wider
        if all(implies(widest, other, scope) for other in wider if implies(other, widest, scope))
    )


@cache
def _locked_scopes() -> list[tuple[Profile, tuple[SearchScope, ...]]]:
    return [(profile, explored_scopes(profile)) for profile in LOCKED]


def built_in_lock_text(profile: Profile, implied: Mapping[SearchScope, str]) -> str:
    """The lock of a profile that was explored in all its scopes but the ``implied`` ones."""

    def listed(source: str | None) -> str:
        scopes = (each for each in scopes_for(profile) if implied.get(each) == source)
        return "[\n" + "".join(f'  "{each}",\n' for each in scopes) + "]\n"

    others = "".join(f"{name} = {listed(name)}" for name in sorted({*implied.values()}))
    return (
        "# Written by tests.regenerate.locks: the properties hold in these scopes.\n"
        f'digest = "{profile.digest}"\nscopes = {listed(None)}'
        + (others and f"\n# By profile whose exploration implies them.\n[implied]\n{others}")
    )
