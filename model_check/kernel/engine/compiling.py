"""Compiles everything ahead of time. Runs in a process of its own, which
`model_check.kernel.engine.prepared` starts.

Numba compiles a function for the types of its arguments. So the functions are called: most of them
by a tiny exploration.
"""

from collections.abc import Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import cast

import numpy as np

from model_check.kernel.engine.hash_tables import empty_table, slots_with
from model_check.kernel.engine.prepared import directory, is_prepared, marker, source_stamp
from model_check.kernel.engine.search import CompiledSearch, EngineOptions
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.explore import UNLIMITED, ignore
from model_check.kernel.monitor import PropertyMonitor
from model_check.kernel.network import Replayable
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import System
from spec.property_forms import Renaming


def main() -> None:
    """Compile everything, unless another process has done so, and leave a marker on disk."""
    with _locked():
        if not is_prepared():
            _remove_what_is_stale()
            compile_everything()
            marker().touch()


def compile_everything() -> None:
    """Call every compiled function that Python calls, with arguments of the same types."""
    node = _Greeters()
    system = System(
        node, Replayable[_Greeting](), PropertyMonitor[int, object, object, _Greeting](())
    )
    group = RenamingGroup(node.count, node.renamings())
    search = CompiledSearch(system, group, EngineOptions(workers=1), UNLIMITED, ignore)
    search.run()
    search.partitions[0].reindex()
    slots_with(empty_table(1), np.zeros((1, 2), np.int64))
    rows = search.partitions[0].rows(np.arange(1))
    search.tables.targets(rows).may_follow(rows, search.tables.kernel_tables().local)


def _locked() -> AbstractContextManager[object]:
    from filelock import FileLock  # not at the top, since it is needed only to compile

    directory().mkdir(parents=True, exist_ok=True)
    return FileLock(directory() / "raft-ref.lock")


def _remove_what_is_stale() -> None:
    """Delete everything that was compiled from other sources.

    Numba would still use a function whose own file is unchanged, although a function that is
    inlined into it has changed.
    """
    if any(directory().glob(f"{source_stamp()}-*")):
        return
    for pattern in ("*.nbi", "*.nbc", "raft-ref-*"):
        for path in directory().glob(pattern):
            path.unlink(missing_ok=True)


@dataclass(frozen=True, slots=True)
class _Greeting:
    source: int
    destination: int


class _Greeters(Node[int, object, object, _Greeting]):
    """Two nodes, each of which greets the other once."""

    @property
    def count(self) -> int:
        """Two."""
        return 2

    def initial(self, node: int) -> int:
        """0: has neither greeted nor been greeted."""
        return 0

    def events(self, node: int, state: int) -> Iterator[object]:
        """In the initial state, a node may greet."""
        if state == 0:
            yield "greet"

    def step(self, node: int, state: int, event: object) -> Outcome[int, object, _Greeting]:
        """Greet the other node, or receive a greeting."""
        if event == "greet":
            return Outcome(1, (), (_Greeting(node, 3 - node),))
        return Outcome(2)

    def arrival(self, message: _Greeting) -> tuple[int, object]:
        """The greeting is itself the event."""
        return message.destination, message

    def sender(self, message: _Greeting) -> int:
        """The source of the greeting."""
        return message.source

    def is_restart(self, event: object) -> bool:
        """Never."""
        return False

    def renamings(self) -> Iterator[Renaming]:
        """The two nodes are interchangeable."""
        return Renaming.all_of(self.count)

    def rename[T](self, value: T, renaming: Renaming) -> T:
        """Only greetings contain names."""
        if isinstance(value, _Greeting):
            names = renaming.node(value.source), renaming.node(value.destination)
            return cast(T, _Greeting(*names))
        return value
