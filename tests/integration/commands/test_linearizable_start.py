"""``raft-ref linearizable`` starts fast, since it imports only what it needs."""

import subprocess
import sys

from tests.support.paths import ROOT

PROGRAM = """
import sys
from model_check.cli.main import run
code = run(["linearizable", "tests/client_histories/stale_read.ndjson"])
slow = {"rich", "numpy", "jinja2", "raft_ref.types", "spec.rules", "model_check.kernel.explore"}
print(code, sorted(slow & set(sys.modules)))
"""


def test_a_plain_check_imports_nothing_slow():
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-c", PROGRAM], cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert done.stdout.splitlines()[-1] == "1 []"
