"""Searches for runs of `model_check.raft.runs` again.

``python -m tests.regenerate kept-runs ID...`` does so for these mutants and rules, and leaves
the others as they are. Without an id, it searches for those that are missing or violate nothing.
For a mutant with a fix, it also writes the run of the core, from `EXCHANGES`.
"""

import json
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple, cast

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.kernel.counterexample import replay
from model_check.raft.check import Setup
from model_check.raft.json_actions import encode_action
from model_check.raft.most_general import Forged
from model_check.raft.mutant_run import run_mutant
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs import stored
from model_check.raft.runs.replays import FIXED_RUNS, run_of_mutant
from model_check.raft.runs.stored import KeptAction
from model_check.raft.system import AnyDiskAction
from model_check.rules.necessity import NECESSITY, find_need
from model_check.rules.runs import run_without
from raft_ref import ChangeRequest, ClientRequest, ElectionTimeout, Event, Members, NodeId
from spec.rules import RULES_BY_ID
from tests.regenerate import Files, require_known


class Exchange(NamedTuple):
    """An event at a server. Its latest request then reaches each of ``peers``, which answers."""

    server: NodeId
    event: Event
    peers: tuple[NodeId, ...] = ()

    def links(self) -> Iterator[tuple[NodeId, NodeId]]:
        """The source and the destination of each message."""
        for peer in self.peers:
            yield from ((self.server, peer), (peer, self.server))


_WITHOUT_3, _WITHOUT_4 = (ChangeRequest(Members.all_voting({1, 2, kept})) for kept in (4, 3))

EXCHANGES = {
    "change-before-own-term-commit": (
        Exchange(1, ElectionTimeout(), (2, 3)),
        Exchange(1, ClientRequest("v1"), (2, 3, 4)),
        Exchange(1, _WITHOUT_3),
        Exchange(2, ElectionTimeout(), (3, 4, 1)),
        Exchange(2, _WITHOUT_4),
        Exchange(2, ClientRequest("v2"), (3, 4)),
        Exchange(2, _WITHOUT_4, (3,)),
        Exchange(1, ElectionTimeout(), (4,)),
    ),
}


def encode_kept(action: KeptAction) -> dict[str, Any]:
    """An action as in reports, with the step that a most general server chose, and a forger."""
    more = {"choice": action.choice} if not isinstance(action, Lose) and action.choice else {}
    if isinstance(action, Deliver) and isinstance(action.message, Forged):
        more["forged_by"] = action.message.sender
        action = Deliver(action.message.message)
    return cast("dict[str, Any]", encode_action(cast("AnyDiskAction", action))) | more


def with_fix(name: str) -> list[KeptAction]:
    system = Setup(bounds=FIXED_RUNS[name].bounds).system()
    actions: list[KeptAction] = []
    for each in EXCHANGES[name]:
        actions.append(Occur(each.server, each.event))
        for link in each.links():
            outcomes = (moment.outcome for moment in replay(system, actions).moments)
            sent = [message for outcome in outcomes if outcome for message in outcome.messages]
            actions.append(Deliver([m for m in sent if (m.source, m.destination) == link][-1]))
    return actions


def stale() -> Iterator[str]:
    """The mutants and rules that lack a run to their violation."""
    for name in (*MUTANTS, *NECESSITY):
        try:
            run_of_mutant(MUTANTS[name]) if name in MUTANTS else run_without(RULES_BY_ID[name])
        except LookupError:
            yield name


def search(name: str) -> list[KeptAction]:
    run = (
        run_mutant(MUTANTS[name]).result.counterexample
        if name in MUTANTS
        else find_need(RULES_BY_ID[name]).explored[-1].run
    )
    if run is None:
        sys.exit(
            f"{name} violates nothing"
            if name in MUTANTS
            else f"nothing breaks without {name}: in NECESSITY, widen its scope or drop its claim"
        )
    return [cast("KeptAction", moment.action) for moment in run.moments]


def files(*names: str) -> Files:
    """The file of all runs, with an action a line. Those of ``names``, or the stale, are new."""
    require_known(names, [*MUTANTS, *RULES_BY_ID])
    path = Path(stored.__file__).with_name(stored.RUNS)
    runs = json.loads(path.read_text("utf-8"))
    names = names or tuple(stale())
    if names:
        print(f"searching, perhaps for minutes, for runs of {', '.join(names)}", file=sys.stderr)
    needs_correction = False
    for name in names:
        runs[name] = [*map(encode_kept, search(name))]
        if name in FIXED_RUNS:
            runs[stored.fixed_name(name)] = [*map(encode_kept, with_fix(name))]
        yield path, _as_json(runs)  # after each search, so that a failure loses no earlier one
        if name in NECESSITY and (steps := len(runs[name])) != NECESSITY[name].steps:
            print(f"the run without {name} now has {steps} steps", file=sys.stderr)
            needs_correction = True
    if needs_correction:
        sys.exit("correct the steps in model_check/rules/necessity.py, then run this command again")


def _as_json(runs: Mapping[str, list[object]]) -> str:
    lines = (
        f"{json.dumps(each)}: [\n" + ",\n".join(map(json.dumps, runs[each])) + "\n]"
        for each in (*MUTANTS, *RULES_BY_ID, *map(stored.fixed_name, FIXED_RUNS))
        if each in runs
    )
    return "{\n" + ",\n".join(lines) + "\n}\n"
