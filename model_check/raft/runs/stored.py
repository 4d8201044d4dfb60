"""A run to the violation of each bug in the catalogue, stored because finding them takes minutes.

``python -m tests.support.write_kept_runs ID...`` searches for some again, and rewrites the file.
A test replays each on its mutant and checks that it still leads to the violation.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from importlib.resources import files

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.raft.json_actions import decode_action
from model_check.raft.mutants.catalogue import MUTANTS
from model_check.raft.system import AnyDiskAction, RaftAction
from raft_ref.disk import WriteCompleted

RUNS = "known_runs.json"


@cache
def recorded_runs() -> Mapping[str, tuple[RaftAction, ...]]:
    """The actions that lead to the violation of each bug, by the id of the mutant."""
    data = json.loads(files(__package__).joinpath(RUNS).read_text("utf-8"))
    return {
        name: tuple(
            _without_disks(
                decode_action(action, f"$.{name}[{position}]", MUTANTS[name].bounds.servers)
                for position, action in enumerate(actions)
            )
        )
        for name, actions in data.items()
    }


def _without_disks(run: Iterable[AnyDiskAction]) -> Iterator[RaftAction]:
    """The actions of a run but for completed writes, which other implementations decide."""
    for action in run:
        match action:
            case Occur(node, event):
                if not isinstance(event, WriteCompleted):
                    yield Occur(node, event)
            case Deliver() | Lose():
                yield action
