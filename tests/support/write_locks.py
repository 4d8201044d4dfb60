"""Write the locks of built-in profiles: ``python -m tests.support.write_locks NAME...``.

It explores only the scopes that no other lock implies; see `tests.support.locks`.
"""

from __future__ import annotations

import sys

from model_check.rules.departures import explore_departures, scopes_for
from spec.monitor.profiles import BUILT_IN, PROFILES, lock_of
from tests.support.locks import built_in_lock_text, explored_scopes, implied_scopes

if __name__ == "__main__":
    for name in sys.argv[1:]:
        profile = PROFILES[name]
        known = explored_scopes(profile)
        implied = {it: by for it, by in implied_scopes(profile).items() if it not in known}
        for scope in scopes_for(profile):
            if scope not in implied and scope not in known:
                verdict = explore_departures(profile, scope).exploration.verdict
                if verdict != "holds":
                    sys.exit(f"{name}: {verdict} in {scope}")
        lock_of(BUILT_IN / f"{name}.toml").write_text(built_in_lock_text(profile, implied), "utf-8")
