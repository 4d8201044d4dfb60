"""The run to the violation of each mutant, and without each rule, kept since a search takes long.

Only actions are kept. Whoever shows a run takes them again, so no page shows a step that the code
does not take. The runs that are played on other implementations are in
`model_check.raft.runs.stored`, and are not repeated here.

``python -m tests.support.write_kept_runs ID...`` searches for some again. The slow tests of mutants
and rules compare what their searches find with what is kept.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace
from functools import cache
from importlib.resources import files
from typing import Any, TypeAlias, cast

from model_check.kernel.actions import Action, Deliver, Lose
from model_check.kernel.counterexample import replay
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.json_actions import decode_action, encode_action
from model_check.raft.most_general import Forged, MostGeneralRun, SentMessage, most_general_system
from model_check.raft.mutants.catalogue import MUTANTS
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.runs.stored import recorded_runs
from model_check.raft.system import AnyDiskAction
from model_check.rules.necessity import NECESSITY
from raft_ref.disk import ServerEvent
from spec.most_general.server import GUARDS
from spec.properties import ALL_PROPERTIES
from spec.rule_forms import Rule

KeptAction: TypeAlias = Action[ServerEvent, SentMessage]
KEPT = "kept_runs.json"


@cache
def _kept() -> Mapping[str, list[dict[str, Any]]]:
    return dict(json.loads(files(__package__).joinpath(KEPT).read_text("utf-8")))


def kept_actions(name: str) -> tuple[KeptAction, ...]:
    """The actions that are kept for a mutant or a rule; none if it violates nothing."""
    if name not in _kept():
        return cast("tuple[KeptAction, ...]", recorded_runs().get(name, ()))
    within = MUTANTS[name].bounds if name in MUTANTS else NECESSITY[name].searches[0]
    return tuple(_decode(each, name, within.servers) for each in _kept()[name])


def run_of_mutant(mutant: Mutant) -> RaftReplay | None:
    """The kept run of ``mutant``, taken again; None if it is expected to violate nothing.

    Raises:
        LookupError: if no run is kept that leads to the violation.
    """
    if not mutant.expected:
        return None
    setup = Setup(bounds=mutant.bounds, properties=mutant.violable, mutant=mutant.id)
    run = replay(setup.system(), cast("tuple[AnyDiskAction, ...]", kept_actions(mutant.id)))
    if run.violation is None or run.violation.property not in mutant.expected:
        raise _stale(mutant.id)
    return run


def run_without(rule: Rule) -> MostGeneralRun | None:
    """The kept run of servers that may break ``rule``, taken again; None if it is redundant.

    Raises:
        LookupError: if no run is kept that is as `NECESSITY` says.
    """
    known = NECESSITY[rule.id]
    if known.breaks is None:
        return None
    broken = [each for each in ALL_PROPERTIES if each.name == known.breaks]
    guards = [guard for guard in GUARDS if guard is not rule]
    run = replay(most_general_system(known.searches[0], broken, guards), kept_actions(rule.id))
    if run.violation is None or len(run.moments) != known.steps:
        raise _stale(rule.id)
    return run


def _stale(name: str) -> LookupError:
    return LookupError(
        f"no kept run leads to the violation that is expected of {name}: run "
        f"python -m tests.support.write_kept_runs {name}"
    )


def encode_kept(action: KeptAction) -> dict[str, Any]:
    """An action as in reports, with the step that a most general server chose, and a forger."""
    more = {"choice": action.choice} if not isinstance(action, Lose) and action.choice else {}
    if isinstance(action, Deliver) and isinstance(action.message, Forged):
        more["forged_by"] = action.message.sender
        action = Deliver(action.message.message)
    return cast("dict[str, Any]", encode_action(cast("AnyDiskAction", action))) | more


def _decode(data: dict[str, Any], name: str, servers: int) -> KeptAction:
    action, choice = decode_action(data, f"$.{name}", servers), data.get("choice", 0)
    if isinstance(action, Lose):
        return Lose(action.message)
    if isinstance(action, Deliver):
        forger = data.get("forged_by")
        return Deliver(action.message if forger is None else Forged(forger, action.message), choice)
    return replace(action, choice=choice)
