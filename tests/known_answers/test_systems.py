"""The figures of small explorations, the vectors, and the execution that the proof shows."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from unittest.mock import patch

import pytest

from model_check.proof.execution import EXECUTION, SENT
from model_check.proof.replay import replay
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from model_check.raft.most_general import MostGeneralNode
from model_check.raft.system import RaftNode
from model_check.stepped.describe import describe_event, describe_way
from model_check.stepped.vectors.suite import make_suite
from tests.known_answers.answers import digest, listed
from tests.support.arbitrary_steps import Arbitrary
from tests.support.general_situations import SCOPES, guards_without

TWO = {"servers": 2, "values": 1, "only_timeout": (1,)}


@pytest.mark.expensive
@pytest.mark.parametrize(
    "bounds",
    [
        {"max_term": 2, "max_log": 0, "restarts": True},
        {"pre_vote": True, "max_log": 0},
        {"check_quorum": True, "sticky": True},
        {"transfer": True, "max_term": 2, "max_log": 0, "max_election_timeouts": 1},
        {"reads": "index", "max_log": 0, "max_rounds": 2, "max_reads": 2},
        {"disk": "async", "max_log": 0, "restarts": True},
    ],
    ids=" ".join,
)
def test_dropping_dead_messages(bounds, known):
    """Fewer dropped messages would change no verdict, only the time that a search takes."""
    lines = []
    for rules in (False, True):
        setup = Setup(bounds=Bounds(**TWO | bounds), rules=rules)
        result = check(setup, means=Means(workers=1, forget=True))
        found = result.exploration
        lines += [
            f"{found.verdict}: {found.states} states, {found.transitions} transitions",
            f"reached {listed(found.reached)}; vacuous {' '.join(sorted(result.vacuous))}",
        ]
    known(*lines)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("scope", "without"),
    [
        ("plain", "APPEND-TRUTHFUL"),
        ("directed", "MESSAGE-WELL-FORMED"),
        ("elections", "APPLY-ORDER"),
        ("snapshots", "SNAPSHOT-APPLIED"),
        ("disks", None),
        ("departures", "ACK-TRUTHFUL"),
        ("leases", None),
        ("changes", "SNAPSHOT-MEMBERS"),
        ("joint", None),
        ("on apply", None),
    ],
)
def test_the_choices_of_the_most_general_server(scope, without, known):
    """A walk over the states of each server that prefers those with most progress."""
    node, chance = MostGeneralNode(SCOPES[scope], guards_without(without)), Random(0)  # noqa: S311
    states = {each: {node.initial(each): None} for each in range(1, node.count + 1)}
    sent, seen = {}, []
    for _ in range(50):
        server = chance.randint(1, node.count)
        state = max(chance.choices([*states[server]], k=5), key=progress)
        arriving = [each for each in sent if each.destination == server]
        arriving = chance.sample(arriving, min(2, len(arriving)))
        events = [node.arrival(each)[1] for each in arriving]
        events.append(chance.choice([*node.events(server, state)]))
        seen.append([node.is_dead_message(state, each) for each in arriving])
        for event in events:
            outcomes = node.outcomes(server, state, event)
            seen.append([(progress(it.state), len(it.outputs)) for it in outcomes])
            states[server] |= dict.fromkeys(each.state for each in outcomes)
            sent |= dict.fromkeys(message for each in outcomes for message in each.messages)
    known(f"{sum(map(len, states.values()))} states, {len(sent)} messages", digest(seen))


def progress(state):
    return state.commit_index, state.log.last_index, type(state.role).__name__ == "Leader"


@pytest.mark.parametrize("membership", ["single", "both"])
def test_the_events_at_any_state(membership, known):
    features = {"snapshots": True, "check_quorum": True, "transfer": True, "reads": "lease"}
    wide = Bounds(max_term=2, max_log=3, max_rounds=2, membership=membership, **features)
    drawn, lines = Arbitrary(0), []
    states = [drawn.state() for _ in range(60)]
    for more in ({}, {"learners": True, "voters": 2, "max_compactions": 1, "max_term": 3}):
        node = RaftNode(replace(wide, redirects=True, **more))
        lines.append(digest(describe_event(1, it) for at in states for it in node.events(1, at)))
    known(*lines)


@pytest.mark.expensive
def test_a_vector_suite(known):
    """Other bytes would make ``vectors check`` refuse the suites that were written before."""
    bugs = (
        "vote-not-persisted",
        "sent-counts-as-match",
        "vote-reply-before-sync",
        "quorum-is-half",
    )
    with patch("model_check.stepped.vectors.bugs.harmful_mutants", lambda _: bugs):
        suite = make_suite(Bounds(servers=2, values=1, max_log=0, restarts=True)).as_of("1")
    known(
        *(
            f"{name}: {file.counts.covering} covering, flags {listed(file.counts.flags)}, "
            f"cases {digest(suite.texts[name].splitlines()[-len(file.cases) - 2 :])}"
            for name, file in suite.files.items()
        )
    )


@pytest.mark.expensive
def test_the_execution_of_the_proof(known):
    """The documentation shows it."""
    with patch("model_check.proof.replay.broken_invariants", lambda _: ()):
        known(*map(str, replay(EXECUTION)), digest(map(describe_way, SENT)))
