"""The tutorial's Raft and its adapter, as the files that ``raft-ref bench prove`` measures."""

from model_check.adapters import SOURCES
from tests.regenerate import Files
from tests.support.tutorials import first_part

FOLDER = SOURCES / "benchmarks/tutorial"
HEADING = "# Generated from docs/tutorial/write-a-raft.md by `python -m tests.regenerate`.\n"
SERVING = """

if __name__ == "__main__":
    from raft_ref.adapter import serve

    serve("tutorial", MyRaft)
"""


def files() -> Files:
    """Both files."""
    written = first_part()
    yield FOLDER / "raft.py", HEADING + written["raft.py"]
    yield FOLDER / "adapter.py", HEADING + written["test_raft.py"] + SERVING
