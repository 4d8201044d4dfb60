"""Explorations and self-tests of adapters: their results, their phases and their requests."""

from __future__ import annotations

from dataclasses import replace

import pytest

from model_check.kernel.explore import Budget
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means
from model_check.stepped.exploring.exploration import conform
from model_check.stepped.self_test import checks
from model_check.support.deadline import Deadline
from tests.known_answers.answers import digest, listed
from tests.known_answers.test_playing import finding_of
from tests.support.conversations import setup_of

pytestmark = pytest.mark.expensive

TWO = Bounds(servers=2, values=1)
ELECTION = replace(TWO, max_log=0, heartbeats=False)


@pytest.mark.parametrize(
    ("words", "bounds"),
    [
        ("toy bug=forgets-vote", replace(ELECTION, restarts=True)),
        ("toy bug=commits-alone", replace(TWO, only_timeout=(1,))),
        ("prevote", replace(ELECTION, only_timeout=(1,))),
        ("vacuous hides-voted_for", ELECTION),
        ("vacuous hides-role", ELECTION),
        ("vacuous ignores-deliver", ELECTION),
        ("core disk=async", replace(ELECTION, restarts=True, only_timeout=(1,))),
        ("core reads=index", replace(TWO, only_timeout=(1,), heartbeats=False, max_reads=1)),
        (
            "core transfer=true",
            replace(ELECTION, max_term=2, only_timeout=(1,), max_election_timeouts=1),
        ),
        ("misbehaving error-13", replace(ELECTION, max_term=2)),
        ("misbehaving to-others", ELECTION),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_an_exploration(words, bounds, known, conversations):
    phases = []
    setup = replace(setup_of(words, bounds), escalates=False, confirmed_walks=2)
    budget = Budget(deadline=Deadline(on_phase=phases.append))
    result = conform(setup, budget, Means(engine="reference", workers=1))
    found = result.exploration
    known(
        f"{result.verdict}: {found.verdict}, stopped by {found.stopped_by}",
        f"{found.states} states, {found.transitions} transitions, {result.local_states} local",
        f"{result.adapter_calls} steps learnt, {result.steps_judged} judged",
        f"{result.other_failures} other failures, suspected {result.suspected}",
        f"unjudged: {listed(result.unjudged)}",
        f"vacuous: {' '.join(sorted(result.vacuous))}",
        *map(finding_of, result.findings),
        *map(str, result.shortfalls),
        *found.notes,
        f"phases: {'; '.join(phases)}",
        *(digest(each.requests) for each in conversations),
    )


@pytest.mark.parametrize(
    ("words", "servers"),
    [
        ("toy", 1),
        ("core disk=async snapshots=true", 2),
        ("core reads=lease pre_vote=true check_quorum=true transfer=true", 3),
        ("core membership=joint snapshots=true", 2),
        ("careless mistake=counts", 2),
        ("careless mistake=raises", 2),
        ("careless mistake=keeps-disk", 2),
        ("vacuous lacks-propose", 2),
        ("vacuous never-times-out", 2),
    ],
)
def test_a_self_test(words, servers, known, conversations, monkeypatch):
    monkeypatch.setattr(checks, "RANDOM_RUNS", 1)
    result = checks.self_test(setup_of(words, Bounds(servers=servers)).adapter)
    known(
        f"{result.verdict}: {' '.join(result.passed)}; can be played: {result.can_be_played}",
        f"events: {listed(result.events)}",
        f"kinds: {listed(result.kinds)}",
        *(each.partition("\n")[0].partition(" (at ")[0] for each in result.shortfalls),
        *(each.partition(";")[0] for each in result.warnings),
        *(digest(each.requests) for each in conversations),
    )
