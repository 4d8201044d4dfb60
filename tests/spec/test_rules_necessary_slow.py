"""The most general server does exactly what the rules allow, and shows which rules are needed."""

import re
from dataclasses import replace
from functools import cache
from itertools import islice, product

import pytest

from model_check.cli.main import run
from model_check.rules.necessity import NECESSITY, find_need
from model_check.rules.runs import run_without
from raft_ref import ElectionTimeout, Event, HeartbeatTimeout, NodeState, Receive, RequestVoteReply
from raft_ref.types import Members
from spec.most_general.server import FIELDS, AllowedStep, MostGeneralServer
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rules import RULES_BY_ID, SAFETY_RULES
from tests.spec.test_most_general import (
    BASIC_GUARDS,
    BEFORE,
    EVERY,
    KNOWING,
    SERVERS,
    WORLD,
    events,
    validated,
)

pytestmark = pytest.mark.slow("necessary")


OF_STATES = [rule for rule in BASIC_GUARDS if rule.observes <= set(FIELDS)]
LEFT_OUT = [None, *(rule.id for rule in BASIC_GUARDS)]


@cache
def states_by_broken_rules(
    before: MonitorState, event: Event
) -> dict[tuple[str, ...], list[NodeState]]:
    """Every state, by the ids of the first two rules that forbid it after ``event``."""
    states: dict[tuple[str, ...], list[NodeState]] = {}
    for state in EVERY:
        step = observe(before, event, state, ())
        broken = (rule.id for rule in OF_STATES if rule.predicate(step) is not None)
        states.setdefault(tuple(islice(broken, 2)), []).append(state)
    return states


def allowed(without: str | None, before: MonitorState, event: Event) -> set[NodeState]:
    """The states that all rules except ``without`` allow after ``event``."""
    by_broken = states_by_broken_rules(before, event).items()
    return {state for broken, states in by_broken if broken in ((), (without,)) for state in states}


@pytest.mark.parametrize("without", LEFT_OUT)
def test_it_does_all_that_the_rules_allow(without: str | None) -> None:
    """As much as plain trial of all states finds, but for what it may do by itself later."""
    guards = [rule for rule in BASIC_GUARDS if rule.id != without]
    server = MostGeneralServer(WORLD, guards)
    for state, evidence in product(BEFORE[:: 1 if without is None else 11], KNOWING):
        before = MonitorState(1, Members.all_voting(SERVERS), state, evidence)
        for event in events():
            by_itself: set[NodeState] = set()
            if isinstance(event, Receive):
                noted = observe(before, event, state, ()).after
                for own in (HeartbeatTimeout(), ElectionTimeout()):
                    by_itself |= allowed(without, noted, own)
            chosen = [_chosen(choice) for choice in server.choices(before, event)]
            if isinstance(event, HeartbeatTimeout):
                for command in WORLD.commands:
                    request = next(iter([e for e in server.events(before) if command in str(e)]))
                    chosen += [_chosen(each) for each in server.choices(before, request)]
            expected = allowed(without, before, event) - by_itself
            if isinstance(event, ElectionTimeout):
                expected = {each for each in expected if each.current_term != state.current_term}
            if isinstance(event, HeartbeatTimeout):  # a later term belongs to an ElectionTimeout
                later = {each for each in expected if each.current_term > state.current_term}
                assert later <= set(map(_chosen, server.choices(before, ElectionTimeout())))
                expected -= later
            assert set(chosen) - {state} == expected - {state}


def _chosen(choice: AllowedStep) -> NodeState:
    """A state, but for what was applied, which is an output rather than chosen."""
    return replace(choice.after.state, last_applied=0)


@pytest.mark.parametrize("term", WORLD.terms[1:])
def test_a_reply_lets_a_server_do_no_more_than_a_timeout(term: int) -> None:
    reply = RequestVoteReply(source=2, destination=1, term=term, vote_granted=True)
    for without in LEFT_OUT:
        for state in BEFORE[::13]:
            before = MonitorState(1, Members.all_voting(SERVERS), state)
            noted = observe(before, Receive(reply), state, ()).after
            by_itself = allowed(without, noted, HeartbeatTimeout()) | allowed(
                without, noted, ElectionTimeout()
            )
            assert allowed(without, before, Receive(reply)) <= by_itself


@pytest.mark.parametrize("rule_id", [rule.id for rule in SAFETY_RULES])
def test_what_is_known_of_the_need_for_each_rule(rule_id: str) -> None:
    """`.ci/slow proofs` proves some rules redundant in all scopes, so one search will do here."""
    rule, known = RULES_BY_ID[rule_id], NECESSITY[rule_id]
    searches = known.searches[:1] if known.proved_redundant else known.searches
    found, kept = find_need(rule, searches=searches), run_without(rule)
    assert found.is_as_known
    assert found.breaks == (kept.violation.property if kept and kept.violation else None)


def test_necessary_shows_the_run(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["rules", "necessary", "--id", "ELECT-CANDIDATE"]
    assert run(arguments) == 0
    out = capsys.readouterr().out
    assert "without ELECT-CANDIDATE" in out
    assert re.search(r"ElectionSafety: term \d has had more than one leader: S\d, S\d", out)
    assert run([*arguments, "--json", "-"]) == 0
    (row,) = validated(capsys.readouterr().out)["rules"]
    assert (row["need"], row["property"], len(row["run"]["actions"])) == (
        "needed",
        "ElectionSafety",
        NECESSITY["ELECT-CANDIDATE"].steps,
    )
