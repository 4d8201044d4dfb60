"""Pre-vote, stickiness, check-quorum and transfer, behind adapters and in traces."""

import json
import re
import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.kernel.actions import Occur
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup, check
from model_check.raft.system import RaftAction
from model_check.stepped.exploring.exploration import conform
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.schedule import parse_schedule, write_schedule
from model_check.stepped.schedules.interpreter import PlayedSchedule
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.self_test.checks import self_test
from model_check.stepped.setup import AdapterSetup, schedule_of, with_features
from raft_ref import NodeState, Receive, step
from raft_ref.features import events_of
from spec.properties import RaftStep
from spec.property_forms import Step
from spec.rules import FEATURE_RULES
from tests.support.paths import PEERS
from tests.support.record_traces import trace_of
from tests.support.schedules import played
from tests.support.seeded_runs import random_runs
from tests.support.sparse import sparse
from tests.support.trace_lines import (
    SPARSE,
    START,
    TIMEOUT,
    Json,
    changed,
    encoded,
    receives,
    request,
    showing,
    verdict_on,
)
from tests.support.trace_writer import recorded
from tests.support.untested import UNTESTED

ALL: tuple[str, ...] = ("noop", "pre_vote", "sticky", "check_quorum", "transfer")
BROKEN = (sys.executable, "-m", "tests.support.feature_bugs")
REFERENCE = (sys.executable, str(PEERS / "reference/adapter.py"))

ELECTED = "timeout 1; settle; "
EXPOSING = {
    "PREVOTE-NO-EFFECT": "timeout 1",
    "PREVOTE-TRUTHFUL": "timeout 1",
    "PREVOTE-QUORUM": "timeout 1",
    "PREVOTE-CONTACT": ELECTED + "timeout 2",
    "PREVOTE-UP-TO-DATE": ELECTED + "request 1; settle 1 3; contact-lost 3; timeout 2",
    "CONTACT-VOTE": ELECTED + "contact-lost 3; timeout 2; deliver RequestVote 2 -> 1",
    "QUORUM-CHECK": ELECTED + "quorum-check 1 x2",
    "REJOIN": ELECTED + "contact-lost 3; timeout 2; deliver AppendEntries 1 -> 2",
    "TRANSFER-TARGET": ELECTED + "transfer 1 -> 2; request 1",
    "TRANSFER-STANDS": ELECTED + "transfer 1 -> 2; deliver raft.TimeoutNow 1 -> 2",
}
SUSPECTED_WITHOUT_CLAIMS = {
    *("PREVOTE-NO-EFFECT", "PREVOTE-TRUTHFUL", "PREVOTE-QUORUM", "PREVOTE-UP-TO-DATE"),
    "TRANSFER-STANDS",
}
RULE_IDS = [
    each.id for each in FEATURE_RULES if each.serves_liveness and each.group != "membership"
]


@cache
def exposed(rule: str, lacks: str = "nothing") -> PlayedSchedule:
    text = f"option breaks={rule}; option lacks={lacks}; {EXPOSING[rule]}"
    return played(text.replace("; ", "\n"), BROKEN)


def traced(rule: str) -> list[bytes]:
    replay = exposed(rule).replay
    return [*trace_of(replay.run, replay.hidden, replay.setup.features)]


def claiming(lines: list[bytes], **claims: object) -> list[bytes]:
    return [*encoded([json.loads(lines[0]) | claims]), *lines[1:]]


def without_event(lines: list[bytes], event: str) -> list[bytes]:
    complete = [each for each in json.loads(lines[0])["complete"] if each != event]
    kept = changed(lines, lambda _, line: None if line["event"] == event else line)
    return claiming(kept, complete=complete)


def switched_on(features: Sequence[str]) -> tuple[tuple[str, str], ...]:
    return tuple((name, "true") for name in features)


# --- each rule can be broken ---------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("rule", RULE_IDS)
def test_a_rule_is_broken_behind_an_adapter_and_in_its_trace(rule: str) -> None:
    assert [each.violation.property for each in exposed(rule).replay.findings] == [rule]
    violation = verdict_on(traced(rule)).violation
    assert violation is not None
    assert violation.name == rule
    assert verdict_on(claiming(traced(rule), features=[])).verdict == "conforms"
    unclaimed = "inconclusive" if rule in SUSPECTED_WITHOUT_CLAIMS else "conforms"
    assert verdict_on(claiming(traced(rule), complete=[])).verdict == unclaimed


# --- the core behind an adapter ------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(("command", "features", "terms"), [(REFERENCE, ALL[1:], 1)])
def test_the_counts_are_those_of_the_core(
    command: tuple[str, ...], features: Sequence[str], terms: int
) -> None:
    bounds = Bounds(servers=2, max_term=terms, max_log=0, only_timeout=(1,), leader_timeouts=True)
    adapter = Adapter(command=command, servers=2, options=switched_on(features), step_timeout=30)
    of_adapter = conform(
        AdapterSetup(adapter=adapter, space=Setup(bounds=bounds), confirmed_walks=1)
    )
    own = check(Setup(bounds=with_features(bounds, features))).exploration
    found = of_adapter.exploration
    assert (of_adapter.exploration.verdict, of_adapter.findings) == ("holds", ())
    assert (found.states, found.transitions, found.depth) == (
        own.states,
        own.transitions,
        own.depth,
    )
    assert found.reached == own.reached


TWO_BROKEN = Adapter(command=BROKEN, servers=2, step_timeout=30)


@pytest.mark.expensive
def test_the_self_test_causes_the_events() -> None:
    result = self_test(TWO_BROKEN)
    assert result.verdict == "passed"
    assert result.events.keys() >= {*events_of(ALL)}


@pytest.mark.expensive
def test_the_self_test_misses_a_declared_feature() -> None:
    (shortfall,) = self_test(
        replace(TWO_BROKEN, options=(("breaks", "PREVOTE-QUORUM"),))
    ).shortfalls
    assert "raft.PreVote" in shortfall


def test_a_run_with_all_events_is_saved_and_read_again() -> None:
    steps = "transfer 1 -> 2; transfer-timeout 1; quorum-check 1; contact-lost 3; settle"
    first = played((ELECTED + steps).replace("; ", "\n"), BROKEN).replay
    assert not first.findings
    assert played(schedule_text(first.setup, first.run), BROKEN).replay.run == first.run
    saved = schedule_of(first.setup, first.run)
    assert parse_schedule(write_schedule(saved).encode()) == saved


@pytest.mark.parametrize(
    ("rule", "event"),
    [("PREVOTE-CONTACT", "contact_lost"), ("TRANSFER-TARGET", "transfer_timeout")],
)
def test_a_timer_that_cannot_be_observed_may_have_fired(
    rule: str, event: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    result = exposed(rule, event)
    assert (result.verdict, result.replay.unjudged[rule]) == ("played", (event,))
    (tmp_path / "trace").write_bytes(b"".join(without_event(traced(rule), event)))
    assert run(["trace", UNTESTED, str(tmp_path / "trace")]) == 0
    unjudged = rf"{rule}, .*since the trace does not claim: complete {event}"
    assert re.search(unjudged, capsys.readouterr().out)


# --- traces of the core --------------------------------------------------------------------------


def core_steps(servers: int, actions: Sequence[RaftAction]) -> Iterator[RaftStep]:
    bounds = with_features(Bounds(servers=servers), ALL)
    states = dict.fromkeys(range(1, servers + 1), NodeState())
    for action in actions:
        if isinstance(action, Occur):
            node, event = action.node, action.event
        else:
            node, event = action.message.destination, Receive(action.message)
        taken = step(bounds.config(node), states[node], event)
        yield Step(node, states[node], event, taken.state, taken.outputs)
        states[node] = taken.state


@cache
def core_run(servers: int, number: int, length: int | None) -> list[RaftStep]:
    return [
        *core_steps(
            servers,
            random_runs("elections", with_features(Bounds(servers=servers), ALL), number + 1)[
                number
            ][:length],
        )
    ]


RUNS = pytest.mark.parametrize(("servers", "number", "length"), [pytest.param(3, 0, 40, id="3-0")])


@pytest.mark.expensive
@RUNS
def test_a_random_run_conforms_and_no_gap_accuses_it(
    servers: int, number: int, length: int | None
) -> None:
    lines = [*recorded((NodeState(),) * servers, core_run(servers, number, length), features=ALL)]
    verdict = verdict_on(lines)
    assert (verdict.verdict, verdict.trace.unjudged) == ("conforms", {})
    for event in (*events_of(ALL), "send", "receive", "election_timeout"):
        assert verdict_on(without_event(lines, event)).violation is None, event
    assert verdict_on(claiming(lines, synchronous=False)).verdict == "conforms"
    assert verdict_on(sparse(lines, number)).violation is None


@RUNS
def test_a_trace_may_begin_at_any_moment(servers: int, number: int, length: int | None) -> None:
    steps, states = core_run(servers, number, length), [NodeState()] * servers
    for first, taken in enumerate(steps[:-1], start=1):
        states[taken.node - 1] = taken.after
        if first < 8 or first % 10 == 0:
            lines = [*recorded(states, steps[first : first + 15], features=ALL)]
            assert verdict_on(lines).violation is None, first


# --- what real implementations do ----------------------------------------------------------------


HEAD = SPARSE | {"features": ALL, "complete": [*SPARSE["complete"], *events_of(ALL)]}


def stands_twice(term: int) -> tuple[Json, ...]:
    """A follower of term 2 stands on a pre-vote for ``term``, and then again without one."""
    follows = showing(request(2, [], 0), current_term=2, role="follower")
    asks = showing(TIMEOUT, current_term=2, role="pre_candidate")
    granted = receives("raft.PreVoteReply", term=term, vote_granted=True)
    stands = showing(granted, current_term=3, role="candidate")
    return follows, asks, stands, showing(TIMEOUT, current_term=4, role="candidate")


def judged(*lines: Json, profile: str = "strict") -> str:
    verdict = verdict_on(encoded([HEAD, START, *lines]), profile)
    return verdict.verdict if verdict.violation is None else verdict.violation.name


@pytest.mark.parametrize(("candidate", "verdict"), [(2, "conforms"), (3, "CONTACT-VOTE")])
def test_a_follower_may_vote_for_its_own_leader(candidate: int, verdict: str) -> None:
    """As in hashicorp's Raft."""
    follows = showing(request(1, [], 0), current_term=1, role="follower")
    asked = receives("RequestVote", candidate, term=2, last_log_index=0, last_log_term=0)
    lines = follows, showing(asked, current_term=2, role="follower")
    assert judged(*lines, profile="elections") == verdict
    assert judged(*lines) == "CONTACT-VOTE"


@pytest.mark.parametrize(
    ("term", "verdict"), [(3, "conforms"), (2, "conforms"), (1, "PREVOTE-QUORUM")]
)
def test_a_pre_vote_for_the_current_term_may_count(term: int, verdict: str) -> None:
    """As in etcd. And a candidate may try again without pre-votes, as in ra."""
    lines = stands_twice(term)
    assert judged(*lines, profile="retries-without-pre-vote+counts-a-late-pre-vote") == verdict
    assert judged(*lines) == "PREVOTE-QUORUM"
