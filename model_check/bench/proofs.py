"""Measures the processor time and memory in which ``raft-ref prove`` proves a user's Raft.

The Rafts are those of ``adapters/benchmarks``: the tutorial's, which is mutable, and tinyraft,
which is pure. Each size of cluster is timed as a whole command, with its start.
"""

import json
import shutil
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.adapters import SOURCES
from model_check.bench.installations import THIS, BenchFailed, timed_with_memory

RAFTS = "tutorial", "tinyraft"


@dataclass(frozen=True, slots=True)
class ProofCost:
    """The cost of proving one Raft for one number of servers."""

    raft: str
    servers: int
    paths: int
    goals: int
    processor_seconds: float
    memory_bytes: int
    """The peak of the largest process."""


def measure_proofs(sizes: Sequence[int], on_progress: Callable[[str], None]) -> Iterator[ProofCost]:
    """Prove each Raft for each of these ``sizes``.

    Raises:
        BenchFailed: if one is not proved.
    """
    for raft in RAFTS:
        for servers in sizes:
            on_progress(f"{raft}, with {servers} servers")
            with TemporaryDirectory() as directory:
                yield _cost(raft, servers, Path(directory))


def write_raft(raft: str, servers: int, folder: Path) -> Path:
    """Copy one of the `RAFTS` into ``folder``, for this many servers. Return its adapter."""
    shutil.copytree(SOURCES / "benchmarks" / raft, folder, dirs_exist_ok=True)
    if raft == "tutorial":  # its size is a constant
        constants = f"{tuple(range(1, servers + 1))}, {servers // 2 + 1}"
        _replace(folder / "raft.py", "MAJORITY = (1, 2, 3), 2", f"MAJORITY = {constants}")
        _replace(folder / "adapter.py", "fixed_servers = 3", f"fixed_servers = {servers}")
    return folder / "adapter.py"


def _replace(file: Path, old: str, new: str) -> None:
    file.write_text(file.read_text("utf-8").replace(old, new), "utf-8")


def _cost(raft: str, servers: int, folder: Path) -> ProofCost:
    adapter = sys.executable, str(write_raft(raft, servers, folder))
    report = folder / "report.json"
    options = f"--servers={servers}", f"--json={report}"
    done, memory_bytes = timed_with_memory([*THIS, "prove", *options, "--", *adapter])
    if done.exit_code:
        said = done.output.decode(errors="replace").splitlines()[:-1] or [done.complaint]
        raise BenchFailed(f"{raft} is not proved for {servers} servers: {said[0]}")
    (proof,) = json.loads(report.read_bytes())["proofs"]
    return ProofCost(
        raft, servers, proof["paths"], proof["goals"], done.processor_seconds, memory_bytes
    )
