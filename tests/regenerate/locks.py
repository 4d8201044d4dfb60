"""The locks of built-in profiles: ``python -m tests.regenerate locks NAME...``.

It explores only the scopes that no other lock implies; see `tests.support.locks`.
"""

import sys

from model_check.rules.deviations import explore_deviations, scopes_for
from spec.monitor.profiles import BUILT_IN, PROFILES, lock_of
from tests.regenerate import Files, require_known
from tests.support.locks import (
    LOCKED,
    built_in_lock_text,
    explored_scopes,
    has_current_lock,
    implied_scopes,
)


def files(*names: str) -> Files:
    """The locks of these profiles, or those that are stale."""
    locked = [profile.name for profile in LOCKED]
    require_known(names, locked)
    for name in names or locked:
        profile = PROFILES[name]
        if not names and has_current_lock(profile):
            continue
        known = explored_scopes(profile)
        implied = {it: by for it, by in implied_scopes(profile).items() if it not in known}
        for scope in scopes_for(profile):
            if scope not in implied and scope not in known:
                verdict = explore_deviations(profile, scope).exploration.verdict
                if verdict != "holds":
                    sys.exit(f"{name}: {verdict} in {scope}")
        yield lock_of(BUILT_IN / f"{name}.toml"), built_in_lock_text(profile, implied)
