"""Reads ``runs.json``, which has a counterexample for each planted bug and for each needed rule.

That of a bug (a *mutant*) leads to a violated property, and that of a rule shows what goes wrong
without it. Only the actions are stored. `replays` takes them again, and checks of other
implementations play them as tests.
"""

import json
import sys
from collections.abc import Mapping
from dataclasses import replace
from functools import cache
from importlib.resources import files
from typing import Any, cast

from model_check.kernel.actions import Action, Deliver, Lose
from model_check.raft.json_actions import decode_action
from model_check.raft.most_general import Forged, MessageOrForged
from model_check.raft.mutants.catalogue import MUTANTS
from model_check.raft.system import RaftAction
from raft_ref.disk import ServerEvent

type KeptAction = Action[ServerEvent, MessageOrForged]

RUNS = "runs.json"
"""The actions by the id of a mutant or a rule, and by the `fixed_name` of a mutant."""


@cache
def _stored() -> Mapping[str, list[dict[str, Any]]]:
    return dict(json.loads(files(__package__).joinpath(RUNS).read_text("utf-8")))


def fixed_name(mutant: str) -> str:
    """The name of the run in which the unchanged core meets the failures of a mutant's run."""
    return f"{mutant} fixed"


def kept_actions(name: str) -> tuple[KeptAction, ...]:
    """The actions that are stored under a name; none if the mutant or rule violates nothing."""
    actions = enumerate(_stored().get(name, ()))
    return tuple(_decode(action, f"$.{name}[{position}]") for position, action in actions)


@cache
def recorded_runs() -> Mapping[str, tuple[RaftAction, ...]]:
    """The runs that can be played on other implementations, by the id of the bug.

    Those of the bugs of the disk cannot: an implementation decides when its writes complete.
    """
    return {
        name: cast("tuple[RaftAction, ...]", kept_actions(name))
        for name in _stored()
        if name in MUTANTS and MUTANTS[name].kind == "bug" and not MUTANTS[name].is_of_disk
    }


def _decode(data: dict[str, Any], path: str) -> KeptAction:
    # Unlike a report, the file is no input: any number of a server is accepted.
    action = decode_action(data, path, sys.maxsize)
    # `choice` selects one of the several outcomes that a most general server's step may have.
    choice = data.get("choice", 0)
    if isinstance(action, Lose):
        return Lose(action.message)
    if isinstance(action, Deliver):
        forger = data.get("forged_by")
        return Deliver(action.message if forger is None else Forged(forger, action.message), choice)
    return replace(action, choice=choice)
