"""TLC explores `spec/tla/raft.tla`, and finds as many states as our explorers do."""

from dataclasses import replace
from functools import partial
from importlib.resources import files

import pytest

from model_check.bench.tlc import INVARIANTS, configuration
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup

CONFIGURATIONS = [
    Setup(bounds=Bounds(servers=1, max_term=2, max_log=2, restarts=True), properties=()),
    Setup(
        bounds=Bounds(servers=2, max_term=2, values=1, restarts=True, heartbeats=False),
        properties=(),
    ),
    Setup(
        bounds=Bounds(
            servers=2, max_log=2, values=1, window=2, conflict_hints=True, only_timeout=(1,)
        ),
        properties=(),
    ),
    Setup(bounds=Bounds(max_log=0, restarts=True), properties=()),
    Setup(bounds=Bounds(disk="async", servers=2, restarts=True), network="once", properties=()),
    Setup(bounds=Bounds(servers=2, restarts=True), network="once", properties=()),
    Setup(bounds=Bounds(max_log=0, only_timeout=(1, 2)), network="once", properties=()),
    Setup(bounds=Bounds(servers=2, restarts=True), network="fifo", properties=()),
    Setup(
        bounds=Bounds(servers=2, max_term=2, max_log=0),
        network="fifo",
        max_in_flight=1,
        loss=False,
        properties=(),
    ),
]

TWO = Bounds(servers=2, max_term=2, values=1)
THREE = Bounds(max_log=0)
ELECTIONS = [
    replace(TWO, noop=True, pre_vote=True, check_quorum=True, servers=1, restarts=True),
    replace(THREE, check_quorum=True, sticky=True, only_timeout=(1, 2)),
    replace(TWO, transfer=True, sticky=True, noop=True),
]
CONFIGURATIONS += [Setup(bounds=each, properties=()) for each in ELECTIONS]
SHORT_LINKS = partial(Setup, network="fifo", max_in_flight=1, properties=())
CONFIGURATIONS += [
    SHORT_LINKS(bounds=replace(TWO, reads="index", snapshots=True)),
    SHORT_LINKS(bounds=replace(TWO, reads="lease", restarts=True)),
]
LARGER = [
    Bounds(),
    replace(TWO, max_log=2),
    replace(TWO, max_log=2, conflict_hints=True),
    Bounds(servers=2, max_log=3, values=1, max_entries=2),
    replace(THREE, disk="async", restarts=True),
    replace(TWO, disk="async", max_writes=2, restarts=True),
    replace(TWO, noop=True, max_log=2),
    replace(TWO, pre_vote=True, max_term=1, restarts=True),
    replace(TWO, check_quorum=True),
    replace(TWO, transfer=True),
    Bounds(servers=2, max_log=3, values=1, window=2),
    Bounds(servers=2, max_log=3, values=1, window=3, conflict_hints=True),
    replace(TWO, pre_vote=True, noop=True),
    replace(TWO, snapshots=True, restarts=True),
    replace(TWO, snapshots=True, servers=3, max_term=1),
    replace(TWO, snapshots=True, conflict_hints=True, window=1, noop=True),
    replace(TWO, reads="index", max_term=1, max_rounds=2),
    replace(TWO, reads="lease", max_log=0, transfer=True),
    replace(TWO, reads="lease", max_term=1, max_rounds=2),
    replace(THREE, reads="lease"),
]

SINGLE = Bounds(membership="single", servers=2, max_log=2, values=1, heartbeats=False)
JOINT = replace(SINGLE, membership="joint", auto_leave=True, max_log=1, only_timeout=(1,))
APPLY = replace(SINGLE, effective="apply")
CHANGES = {
    "learner_promoted": replace(SINGLE, voters=1, learners=True, max_log=3),
    "snapshot_installed": replace(
        JOINT, effective="apply", voters=1, snapshots=True, restarts=True, heartbeats=True
    ),
    "joint_left": replace(JOINT, servers=3, voters=2, configurations=("2+3",), learners=True),
    "leader_removed": replace(SINGLE, servers=3, only_timeout=(1,)),
    "election_during_change": replace(
        SINGLE, membership="both", voters=1, max_term=2, restarts=True
    ),
    "second_configuration": replace(APPLY, voters=1, max_term=2, restarts=True),
    "configuration_compacted": replace(SINGLE, voters=1, snapshots=True, max_term=2, noop=True),
    "read_after_change": replace(SINGLE, membership="both", reads="index", only_timeout=(1,)),
    "lease_read": replace(APPLY, reads="lease", only_timeout=(1,), heartbeats=True),
    "transfer": replace(JOINT, max_term=2, transfer=True),
    "pipelined": replace(SINGLE, membership="both", voters=1, window=2),
    "quorum_lost": replace(
        APPLY, voters=1, max_log=1, max_term=2, pre_vote=True, sticky=True, check_quorum=True
    ),
    "lost_write": replace(
        APPLY, servers=3, voters=2, max_log=1, only_timeout=(1,), disk="async", restarts=True
    ),
}
"""Bounds in which the members change, each by a milestone that it must reach."""
CONFIGURATIONS += [Setup(bounds=each, properties=()) for each in [*CHANGES.values()][:2]]
LARGER += [*CHANGES.values()][2:]


def test_the_configuration_beside_the_specification_is_that_of_a_plain_check() -> None:
    beside = files("spec").joinpath("tla/raft.cfg").read_text("utf-8")
    ours = configuration(Setup(bounds=Bounds()))
    assert beside.splitlines()[1:] == ours.splitlines()


def test_every_invariant_is_in_the_specification() -> None:
    specification = files("spec").joinpath("tla/raft.tla").read_text("utf-8")
    assert all(f"\n{name} ==\n" in specification for name in INVARIANTS)


def test_bounds_that_it_does_not_know_are_refused() -> None:
    with pytest.raises(ValueError, match="no disk async"):
        configuration(Setup(bounds=Bounds(disk="async"), network="fifo"))
    with pytest.raises(ValueError, match="no membership"):
        configuration(Setup(bounds=SINGLE, network="fifo"))
    with pytest.raises(ValueError, match="no redirects"):
        configuration(Setup(bounds=Bounds(redirects=True)))
    with pytest.raises(ValueError, match="knows nothing of limits"):
        configuration(Setup(bounds=Bounds(max_restarts=1, restarts=True)))
