"""The most general server does exactly what the rules allow, and shows which rules are needed."""

from __future__ import annotations

from dataclasses import replace
from itertools import product

import pytest

from model_check.cli.main import run
from model_check.rules.necessity import (
    find_need,
)
from model_check.rules.runs import run_without
from raft_ref import (
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    Message,
    NodeState,
    Receive,
    RequestVoteReply,
)
from raft_ref.types import Members
from spec.most_general.server import FIELDS, AllowedStep, MostGeneralServer
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rule_forms import Rule
from spec.rules import RULES_BY_ID, SAFETY_RULES
from tests.spec.test_most_general import (
    BASIC_GUARDS,
    BEFORE,
    KNOWING,
    SERVERS,
    WORLD,
    all_states,
    events,
    messages,
    validated,
)


def allowed(guards: list[Rule], before: MonitorState, event: Event) -> set[NodeState]:
    """All states that ``guards`` allow after ``event``, each tried."""
    of_states = [rule for rule in guards if rule.observes <= set(FIELDS)]
    return {
        state
        for state in all_states()
        if all(rule.predicate(observe(before, event, state, ())) is None for rule in of_states)
    }


@pytest.mark.parametrize("without", [None, *(rule.id for rule in BASIC_GUARDS)])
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
                    by_itself |= allowed(guards, noted, own)
            chosen = [_chosen(choice) for choice in server.choices(before, event)]
            if isinstance(event, HeartbeatTimeout):
                for command in WORLD.commands:
                    request = next(iter([e for e in server.events(before) if command in str(e)]))
                    chosen += [_chosen(each) for each in server.choices(before, request)]
            expected = allowed(guards, before, event) - by_itself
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


@pytest.mark.parametrize("message", [*messages()], ids=lambda message: type(message).__name__)
def test_a_reply_lets_a_server_do_no_more_than_a_timeout(message: Message) -> None:
    reply = RequestVoteReply(source=2, destination=1, term=message.term, vote_granted=True)
    for rule in [None, *BASIC_GUARDS]:
        guards = [guard for guard in BASIC_GUARDS if guard is not rule]
        for state in BEFORE[::13]:
            before = MonitorState(1, Members.all_voting(SERVERS), state)
            noted = observe(before, Receive(reply), state, ()).after
            by_itself = allowed(guards, noted, HeartbeatTimeout()) | allowed(
                guards, noted, ElectionTimeout()
            )
            assert allowed(guards, before, Receive(reply)) <= by_itself


@pytest.mark.parametrize("rule_id", [rule.id for rule in SAFETY_RULES])
def test_what_is_known_of_the_need_for_each_rule(rule_id: str) -> None:
    found, kept = find_need(RULES_BY_ID[rule_id]), run_without(RULES_BY_ID[rule_id])
    assert found.is_as_known
    assert found.breaks == (kept.violation.property if kept and kept.violation else None)


def test_necessary_shows_the_run(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["rules", "necessary", "--id", "ELECT-CANDIDATE"]
    assert run(arguments) == 0
    out = capsys.readouterr().out
    assert "Without ELECT-CANDIDATE" in out
    assert "ElectionSafety: term 1 has had more than one leader: S1, S2" in out
    assert run([*arguments, "--json", "-"]) == 0
    (row,) = validated(capsys.readouterr().out)["rules"]
    assert (row["need"], row["property"], len(row["run"]["actions"])) == (
        "needed",
        "ElectionSafety",
        6,
    )
