"""The locks of the built-in profiles are true: the properties hold, and each deviation is used.

In each scope, only the widest profiles are explored to the end, since their runs include those of
the others. See `tests.support.locks`.
"""

from contextlib import suppress

import pytest

from model_check.kernel.explore import Figures
from model_check.rules.deviations import explore_deviations, scopes_for
from model_check.rules.necessity import SearchScope
from spec.monitor.profiles import PROFILES, Profile
from tests.support.locks import LOCKED, can_apply, widest_profile

pytestmark = pytest.mark.slow("departures")


SEARCHES = dict.fromkeys(
    (widest_profile(profile, scope).name, scope)
    for profile in LOCKED
    for scope in scopes_for(profile)
)


@pytest.mark.parametrize(("name", "scope"), list(SEARCHES), ids=str)
def test_the_properties_hold(name: str, scope: SearchScope) -> None:
    found = explore_deviations(PROFILES[name], scope).exploration
    assert (found.verdict, found.violation) == ("holds", None)


class AllUsed(Exception):
    """Ends a search that has used all deviations that it was to look for."""


def used_within(profile: Profile, scope: SearchScope, wanted: set[str]) -> set[str]:
    """The ids of the deviations that a search uses. It ends once it has used all ``wanted``."""
    used: set[str] = set()

    def note_used(figures: Figures) -> None:
        used.update(figures.reached)
        if wanted <= used:
            raise AllUsed

    with suppress(AllUsed):
        explore_deviations(profile, scope, on_progress=note_used)
    return used


@pytest.mark.parametrize("profile", LOCKED, ids=lambda profile: profile.name)
def test_every_deviation_is_used(profile: Profile) -> None:
    """With a variant of membership, only scopes with changing members count."""
    scopes = [
        scope for scope in scopes_for(profile) if scope.configurations or not profile.membership
    ]
    used: set[str] = set()
    for scope in sorted(scopes, key=lambda scope: (scope.servers, scope.max_log, scope.max_term)):
        possible = {
            deviation.id for deviation in profile.safety_deviations if can_apply(deviation, scope)
        }
        if wanted := possible - used:
            used |= used_within(profile, scope, wanted)
    assert used == {deviation.id for deviation in profile.safety_deviations}
