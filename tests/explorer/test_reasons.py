"""The explorer says why a server refuses something, and which rule demands it."""

from collections.abc import Iterator

import pytest

from model_check.explorer.choices import Choice, arrival_of, events_at
from model_check.explorer.moves import write_moves
from raft_ref import ChangeRequest
from tests.support.explorer import PAGES, position_of

ELECTED = "timeout-1.deliver-1.deliver-3"
ELECTED_OF_5 = "timeout-1.deliver-1.deliver-5.deliver-2.deliver-6"


def choices(query: str) -> Iterator[Choice]:
    """All choices at the end of a run."""
    position = position_of(query)
    yield from (arrival_of(position, each) for each in position.messages)
    for server in range(1, len(position.servers) + 1):
        yield from events_at(position, server)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("query", "rule"),
    [
        ("run=timeout-1.timeout-2", "VOTE-ONCE"),
        (f"run={ELECTED}.request-1-v1.deliver-6.timeout-3", "VOTE-UP-TO-DATE"),
        ("run=timeout-1.timeout-2.timeout-2", "VOTE-REQUESTED"),
        ("servers=5&run=timeout-1.deliver-1", "ELECT-QUORUM"),
        (f"run={ELECTED}.deliver-2", "ELECT-CANDIDATE"),
        (f"run={ELECTED}.timeout-2", "FOLLOWER-CURRENT-TERM"),
        (f"servers=5&run={ELECTED_OF_5}.request-1-v1.deliver-11", "COMMIT-QUORUM"),
        (str(PAGES.opened("pre-vote")), "PREVOTE-CONTACT"),
        ("servers=5&pre_vote=on&run=timeout-1.deliver-1", "PREVOTE-QUORUM"),
        (str(PAGES.opened("deaf-leader")), "CONTACT-VOTE"),
        (f"check_quorum=on&run={ELECTED}", "QUORUM-CHECK"),
        (f"transfer=on&run={ELECTED}.transfer-1-2", "TRANSFER-TARGET"),
        (f"snapshots=on&run={ELECTED}.request-1-v1", "SNAPSHOT-COMMITTED"),
        (f"{PAGES.opened('snapshot')}&at=", "SNAPSHOT-AHEAD"),
        ("reads=index", "READ-LEADER"),
        (f"reads=index&run={ELECTED}", "READ-OWN-TERM"),
        (str(PAGES.opened("read")), "READ-CONFIRMED"),
        (str(PAGES.opened("lease")), "LEASE-KEPT"),
        (f"{PAGES.opened('lease')}&at=", "LEASE-GRANT"),
        (f"membership=single&run={ELECTED}", "MEMBERS-OWN-TERM"),
        (f"membership=joint&run={ELECTED}", "MEMBERS-ADJACENT"),
        (f"membership=joint&run={ELECTED}.change-1-123to12plus3", "MEMBERS-ONE"),
        ("membership=single&voters=2", "CAMPAIGN-MEMBER"),
        (f"{PAGES.opened('joint')}&at=14", "REMOVED-LEADER"),
        ("", "APPEND-LEADER"),
        ("", "LOG-SOURCE"),
    ],
)
def test_each_refusal_has_its_rule(query: str, rule: str) -> None:
    reasons = [each.reason for each in choices(query) if each.reason is not None]
    assert rule in {reason.rule.id for reason in reasons if reason.rule is not None}


def test_a_joint_quorum_is_explained_by_its_halves() -> None:
    reasons = [each.reason.text for each in choices(str(PAGES.opened("joint"))) if each.reason]
    assert any("2 of the 2 old and 1 of the 2 new servers" in each for each in reasons)


def test_each_offered_change_can_be_made() -> None:
    query = f"membership=both&effective=apply&run={ELECTED}"
    (offer,) = (each for each in choices(query) if each.label == "Change the members")
    assert {"12", "12plus3", "123to3"} <= {move.command for move, _ in offer.steps}
    for move, _ in offer.steps:
        appended = position_of(f"{query}.{move}").servers[0].log.entries[0].members
        assert appended is not None
        assert move.event == ChangeRequest(appended)


def test_figure_8_is_explained() -> None:
    """An entry of an older term is on a majority, and not committed."""
    moves = PAGES.opened("commit-old-term-by-counting").run[:17]
    reasons = [each.reason for each in choices(f"run={write_moves(moves)}")]
    assert "COMMIT-CURRENT-TERM" in {each.rule.id for each in reasons if each and each.rule}


@pytest.mark.parametrize("scenario", ["figure-7", "figure-8", "split-vote", "pre-vote", "transfer"])
def test_the_core_refuses_nothing_without_a_reason(scenario: str) -> None:
    for each in choices(f"{PAGES.opened(scenario)}&at="):
        refuses = all("refused" in text or "rejection" in text for _, text in each.steps)
        assert each.reason is not None or not refuses, each


@pytest.mark.parametrize("clocks", ["assumed", "arbitrary"])
def test_no_timer_fires_within_a_lease_if_clocks_are_assumed(clocks: str) -> None:
    position = position_of(f"{PAGES.opened('lease')}&clocks={clocks}")
    timeout = next(events_at(position, 3))
    assert bool(timeout.steps) == (clocks == "arbitrary")
