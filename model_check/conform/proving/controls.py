"""Shows that a proof through an adapter could have failed, as ``conform`` does for a pass.

A proof is about the steps that the adapter shows. If it drops the messages, or its restart does
nothing, then every Raft behind it is safe. So the adapter must pass the self-test, its runs must
reach some milestones, and the damage of the control runs must be noticed. A *shortfall* is a
sentence that says which of these is missing, and what to do.
"""

from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from itertools import chain
from random import Random
from typing import cast

from model_check.adequacy import OF_SEARCH
from model_check.encoding.messages import AdapterMessage
from model_check.findings.controls import ControlResult, why_inconclusive
from model_check.plan.adapter.setups import setup_for
from model_check.simulator.aimed.aim import Aim
from model_check.simulator.aimed.search import trial_moves
from model_check.simulator.controls import control_results
from model_check.simulator.run import Run
from model_check.stepped.confirming.determinism import NotDeterministic, NotRepeated
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.self_test.checks import SelfTest, self_test
from model_check.stepped.self_test.effects import with_effects
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from raft_ref import Leader, NodeState, Restart
from raft_ref.support.text import printable
from spec.milestones import FEATURE_MILESTONES, MILESTONES, RaftMilestone
from spec.properties import FIGURE_3, RaftStep
from spec.property_forms import Milestone

MOST_TRIALS = 120
"""The runs after which a milestone counts as missing. Most Rafts need fewer than ten."""


def _restart_with_loss(step: RaftStep) -> bool:
    """A Raft may store its commit index, so the end of a leadership counts too."""
    before, after = step.before, step.after
    is_deposed = isinstance(before.role, Leader) and not isinstance(after.role, Leader)
    has_loss = is_deposed or after.commit_index < before.commit_index
    return isinstance(step.event, Restart) and has_loss


def _catch_up(step: RaftStep) -> bool:
    """A leader sends such an entry only once it has learnt that the follower lacks it."""
    after = step.after
    has_grown = after.log.last_index > step.before.log.last_index
    first_term = after.log.term_at(step.before.log.last_index + 1) if has_grown else None
    return first_term is not None and first_term < after.current_term


_CATCH_UP: RaftMilestone = Milestone(
    "catch_up", "a follower got an entry of an earlier term", _catch_up
)
_LOSS: RaftMilestone = Milestone(
    "restart_with_loss", "a restart lost volatile state", _restart_with_loss
)
_MILESTONES = {
    each.name: each for each in (*MILESTONES, *FEATURE_MILESTONES["snapshots"], _CATCH_UP, _LOSS)
}
_INSTALLED = "snapshot_installed"
_MESSAGES = "let each event return all messages that the Raft sends"
_REMEDIES = {
    "election": f"{_MESSAGES}, and `state` show its present role",
    "replication": f"{_MESSAGES}, and `state` show its whole log",
    "commit": f"{_MESSAGES}, and `state` show its commit index",
    "follower_commit": f"{_MESSAGES}, and `state` show the commit index in every role",
    "contested_election": f"{_MESSAGES}, and pass on the election timeout at every server",
    "election_with_entries": "pass on the election timeout in every state, and let `state` show "
    "each later leader",
    _CATCH_UP.name: f"{_MESSAGES}, also its refusals",
    "truncation": f"{_MESSAGES}, and `state` show its present log",
    _INSTALLED: f"{_MESSAGES}, also its snapshots",
    _LOSS.name: "give the adapter a method `restart` that makes the server anew from what it has "
    "stored, so that a leader comes back as a follower",
    "apply": "let `applied` return the entries that the Raft has applied since its last call",
}
"""The milestones that a proof needs, each with what to do if it is missing. The first that is
missing mostly explains the others."""
_LEAST_SERVERS = {
    **dict.fromkeys(("replication", "follower_commit", "contested_election"), 2),
    **dict.fromkeys((_CATCH_UP.name, "truncation", _INSTALLED), 3),
}
assert {*chain(*OF_SEARCH.values())} <= _REMEDIES.keys(), "a proof needs all that a pass needs"


@dataclass(frozen=True, kw_only=True)
class SizeControls:
    """The evidence from the runs of one size of cluster."""

    servers: int
    reached: tuple[str, ...] = ()
    """The names of the milestones that a proof needs, as far as they were reached."""
    results: tuple[ControlResult, ...] = ()
    shortfalls: tuple[str, ...] = ()


def lenient_self_test(adapter: Adapter) -> SelfTest:
    """Return the result of the self-test, without a failure to repeat its runs. A proof reads no
    fingerprint, covers every time and random number, and refuses state that servers share.

    Raises:
        AdapterFailed: if the adapter violates the protocol.
    """
    tested = self_test(adapter, is_brief=True)
    if tested.failure and "protocol" not in tested.passed:
        raise tested.failure
    tested = with_effects(replace(tested, failure=None))
    if tested.failure:
        raise tested.failure
    return tested


def controls_of(
    setup: AdapterSetup, size: int, tested: SelfTest, deadline: Deadline
) -> SizeControls:
    """Take the runs for a cluster of this ``size``, whose adapter was ``tested``.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    assert tested.init is not None
    applies = {
        "apply": "applied" not in tested.hidden,
        _INSTALLED: "compact" in tested.init.provided,
    }
    needed = [it for it in _REMEDIES if size >= _LEAST_SERVERS.get(it, 1) and applies.get(it, True)]
    setup = setup_for(setup, replace(setup.space.bounds, servers=size))
    with closing(AdapterServers(setup)) as servers:
        reached, missing = _milestones(needed, servers, deadline)
        controls = SizeControls(
            servers=size,
            reached=tuple(reached),
            shortfalls=(
                *map(printable, tested.init.unconfirmed),
                *(_shortfalls(missing) if missing else _of_self_test(tested)),
            ),
        )
        # A cluster that does too little also spoils the controls, whose remedies would mislead.
        if controls.shortfalls:
            return controls
        try:
            results = control_results(servers, FIGURE_3, deadline.check)
        except (NotRepeated, NotDeterministic) as failed:
            return replace(controls, shortfalls=(f"in a control run, {failed.reason}",))
    return replace(controls, results=results, shortfalls=(*why_inconclusive(results),))


def describe_reached(names: Sequence[str]) -> list[str]:
    """Return words for those of the milestones with these ``names`` that imply the others."""
    words = {
        "contested_election": "a contested election",
        "follower_commit": "a commit at a follower",
        "election_with_entries": "a later leader",
        _LOSS.name: "a restart that loses volatile state",
    }
    return [text for name, text in words.items() if name in names]


def _milestones(
    names: Sequence[str], servers: AdapterServers, deadline: Deadline
) -> tuple[list[str], list[str]]:
    """Return the ``names`` of the milestones that some run reaches, and of those that are missing.
    A Raft needs no snapshots if it discards only entries that all servers have."""
    missing = [*names]
    lacks_discarded = False
    for step, states in _steps(servers, deadline):
        missing = [name for name in missing if not _MILESTONES[name].reached_by(step)]
        base = step.after.log.snapshot_index
        lacks_discarded |= any(state.log.last_index < base for state in states)
        if not missing:
            break
    reached = [name for name in names if name not in missing]
    return reached, [name for name in missing if name != _INSTALLED or lacks_discarded]


def _steps(
    servers: AdapterServers, deadline: Deadline
) -> Iterator[tuple[RaftStep, Sequence[NodeState]]]:
    """Yield the steps of runs like those of the search, each with all states after it. Every other
    run has no disturbances."""
    chance = Random(0)  # noqa: S311 - no secret
    for number in range(MOST_TRIALS):
        run: Run[AdapterMessage] = Run(servers).resume().unchecked()
        for move in trial_moves(run, Aim(), chance, turn=None if number % 2 else number // 2):
            deadline.check()
            if step := run.take(move):
                yield cast(RaftStep, step), run.states
            if run.violated:
                break


def _shortfalls(missing: Sequence[str]) -> Iterator[str]:
    """Yield a sentence for the first of the ``missing`` milestones, and one for the restart."""
    for name in missing:
        if name == missing[0] or (name == _LOSS.name and missing[0] != "election"):
            yield f"in no run {_MILESTONES[name].description}: {_REMEDIES[name]}"


def _of_self_test(tested: SelfTest) -> Iterator[str]:
    return (f"in the self-test, {shortfall}" for shortfall in tested.shortfalls)
