"""The entry points: the command line and the pytest plugin.

A project under test may have its own package ``spec`` or ``model_check``. The project's directory
is first on the import path if it is run with ``python -m`` or named in ``PYTHONPATH``. So each
process of raft-ref calls `find_ours_first` before it imports the checker. A process of the project,
such as its pytest, never imports the checker: it starts a separate process instead (`checker`).
If the project itself imports the checker, `private_spec` keeps the two packages ``spec`` apart.

The entry points are in ``raft_ref`` because other projects are unlikely to have a package of that
name. They are launchers: each sets the path, and then starts a function of the checker by its name.

- `cli` is the console script, and `core_adapter` runs the core behind an adapter.
- `prover` starts a worker of ``raft-ref prove`` in the Python of the user's adapter.
- `pytest_plugin` adds ``raft-ref conform`` to pytest, and `findings` keeps a failed test's run.
- `class_adapter` runs a class from a test file as an adapter, with `definitions` and `stand_ins`.
"""

import os
import sys
import time
from pathlib import Path

STARTED = time.monotonic()
"""When this process started, approximately. Taken before the checker is imported, because a time
budget covers the whole command."""
FIRST_ENVIRONMENT = dict(os.environ)
"""The environment before any test has changed it: pytest loads its plugins first."""
CLASS_ADAPTER = "raft_ref.entry.class_adapter"
"""The module that runs a user's class as an adapter."""
PROVER = str(Path(__file__).resolve().with_name("prover.py"))
"""The script that proves a user's adapter."""
FINDINGS_DIRECTORY = "RAFT_REF_FINDINGS"
"""The variable by which a test has the run of a finding saved outside the user's cache."""
FROM_PLUGIN = "RAFT_REF_PLUGIN"
"""Is set if pytest's plugin has started the check, so that advice names the plugin's options."""
WITH_KEYWORDS = "RAFT_REF_KEYWORDS"
"""The variable by which `raft_ref.testing` has an answer name its keywords instead of options."""

OURS = ("raft_ref", "spec", "model_check")
"""The packages that must be imported from the same directory as this one."""
HOME = str(Path(__file__).resolve().parents[2])
"""The directory that contains them."""


def find_ours_first() -> None:
    """Move directories that contain another package of one of these names to the end of `sys.path`.

    This changes the import path, not the import system, because processes that `multiprocessing`
    spawns inherit the path.
    """
    hiding = [entry for entry in sys.path if _has_one(entry) and not _is_home(entry)]
    others = [entry for entry in sys.path if entry not in hiding]
    sys.path[:] = others + ([] if any(map(_is_home, others)) else [HOME]) + hiding


def _is_home(entry: str) -> bool:
    return os.path.realpath(entry) == os.path.realpath(HOME)


def _has_one(entry: str) -> bool:
    return any(
        os.path.exists(os.path.join(entry, name))
        for package in OURS
        for name in (package, f"{package}.py")
    )
