"""Where the files are that tests read."""

from pathlib import Path

ROOT = Path(__file__).parents[2]
"""The clone."""
TESTS = ROOT / "tests"
SUPPORT = TESTS / "support"
"""Adapters for tests, among other modules."""
TRACES = TESTS / "traces"
CASES = TRACES / "cases"
"""Small traces, each with one thing that is odd."""
PEERS = TESTS / "peers"
"""Adapters of other implementations."""
FINDINGS = ROOT / "docs/findings"
"""The pages about bugs in other implementations."""
