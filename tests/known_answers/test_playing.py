"""Random and known runs, on the core and on implementations that differ."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.replays import run_of_mutant
from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.describe import describe_action
from model_check.stepped.play.campaign import run_campaign
from model_check.stepped.play.player import Player
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.schedules.writer import core_schedule_text
from model_check.stepped.setup import with_features
from model_check.support.deadline import Deadline
from tests.known_answers.answers import digest, listed
from tests.support.conversations import setup_of
from tests.support.seeded_runs import random_runs

ELECTIONS = {"noop", "pre_vote", "check_quorum", "transfer"}
FEATURES = [
    set(),
    {"sticky", "single_server_changes"},
    {"lease_reads", "transfer"},
    ELECTIONS | {"snapshots", "lease_reads", "joint_consensus"},
]
BUGS = (
    *("truncate-without-conflict", "commit-old-term-by-counting", "stale-round-echoed"),
    *("older-snapshot-installed", "snapshot-keeps-conflicting-suffix"),
    *("lease-from-reply-time", "every-election-overrides-lease", "snapshot-drops-members"),
)


@pytest.mark.expensive
@pytest.mark.parametrize("kind", ["partitions", "elections", "snapshots", "reads", "membership"])
def test_random_runs(kind, known):
    lines = []
    for features, (servers, voters) in zip(
        FEATURES, [(3, None), (5, 4), (3, None), (4, None)], strict=True
    ):
        bounds = with_features(Bounds(servers=servers, voters=voters), features)
        runs = random_runs(kind, bounds, 2 if kind == "membership" else 4)
        lines.append(digest(describe_action(action) for run in runs for action in run))
    known(*lines)


def test_random_walks(known):
    known(*(digest(map(describe_action, run)) for run in random_runs("random", Bounds(), 3)))


def figures(coverage):
    counts = {name: each for name, each in vars(coverage).items() if type(each) is int}
    return (
        listed(counts),
        *(
            f"{name}: {listed(getattr(coverage, name))}"
            for name in ("unsupported", "sent", "undelivered", "reached", "undecided")
            if getattr(coverage, name)
        ),
    )


def finding_of(finding):
    cause = finding.breach and (finding.breach.rule.id, finding.breach.action)
    return f"{finding.violation.property} after {len(finding.run.moments)} actions, cause {cause}"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("words", "network", "kind", "walks"),
    [
        ("toy", "fifo", "partitions", 2),
        ("prevote", "once", "partitions", 3),
        ("vacuous lacks-heartbeat_timeout", "replayable", "partitions", 1),
        ("vacuous carries-acknowledgements", "replayable", "partitions", 1),
        ("core disk=async noop=true max_entries=2", "fifo", "partitions", 1),
        ("core pre_vote=true check_quorum=true sticky=true", "once", "random", 1),
        ("core pre_vote=true check_quorum=true transfer=true", "replayable", "elections", 2),
        ("core disk=async snapshots=true noop=true", "replayable", "snapshots", 1),
        ("snapshots sends=chunks", "fifo", "snapshots", 2),
        ("core reads=lease transfer=true", "replayable", "reads", 2),
        ("membership style=joiners-know-nobody", "replayable", "membership", 1),
        ("toy bug=commits-alone", "replayable", "partitions", 1),
    ],
)
def test_a_campaign(words, network, kind, walks, known, conversations):
    setup, phases = replace(setup_of(words, network=network), escalates=False), []
    plan = RunSelection(kinds=(kind,), walks=walks, workers=1)
    result = run_campaign(setup, plan, deadline=Deadline(on_phase=phases.append))
    known(
        f"{result.verdict}: {listed(result.progress.runs)}",
        *figures(result.progress),
        *map(finding_of, result.findings),
        *map(str, result.shortfalls),
        f"phases: {phases}",
        *(digest(each.requests) for each in conversations),
    )


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("words", "network", "kind", "bounds"),
    [
        ("prevote", "once", "partitions", Bounds()),
        ("core disk=async noop=true", "fifo", "partitions", Bounds()),
        ("snapshots sends=chunks", "fifo", "snapshots", Bounds(snapshots=True)),
    ],
)
def test_a_run_of_the_core_is_translated(words, network, kind, bounds, known, conversations):
    setup = setup_of(words, network=network)
    with closing(Player(setup)) as player:
        played = player.play(*random_runs(kind, bounds, 1))
    known(*figures(played.coverage), digest(conversations[0].requests))


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("words", "features"),
    [
        ("prevote", set()),
        ("core noop=true check_quorum=true sticky=true snapshots=true", {"snapshots"}),
        ("core noop=true disk=async reads=lease", {"lease_reads"}),
        ("membership style=joiners-know-nobody snapshots=true", {"snapshots"}),
    ],
)
def test_the_runs_of_bugs_on_a_correct_implementation(words, features, known, conversations):
    """They are played by their goals, too. Its indexes differ from those of the core."""
    setup, lines = setup_of(words), []
    with closing(Player(setup)) as player:
        for name in BUGS:
            if MUTANTS[name].bounds.needed_features <= features:
                before = len(conversations[0].requests)
                played = player.play(recorded_runs()[name], is_known=True)
                assert played.finding is None
                requests = conversations[0].requests[before:]
                lines.append(f"{name}: {played.coverage.left_out} left out, {digest(requests)}")
    known(*lines)


@pytest.mark.expensive
def test_the_runs_of_bugs_as_schedules(known):
    lines = []
    for name in BUGS:
        setup = Setup(bounds=MUTANTS[name].bounds, mutant=name)
        lines.append(digest(core_schedule_text(setup, run_of_mutant(MUTANTS[name])).splitlines()))
    known(*lines)
