"""Runs in the explorer: taken on the core or a mutant, checked, compared, and searched."""

import random
import re
from dataclasses import replace

import pytest

from model_check.building.catalogue import libraries
from model_check.explorer import search
from model_check.explorer.address import parse_address
from model_check.explorer.choices import messages_for
from model_check.explorer.empty_runs import why_empty
from model_check.explorer.moves import write_moves
from model_check.explorer.page import RunPage
from model_check.explorer.recordings import finding_files
from model_check.explorer.scenarios import SCENARIOS
from model_check.explorer.search import nearest
from model_check.liveness.mutants import LIVENESS_BUGS
from model_check.liveness.step_bugs import STEP_BUGS
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.runs.stored import kept_actions
from raft_ref import Leader
from spec.rules import FEATURE_RULES, RULES_BY_ID
from tests.core.test_paper_figures import FOLLOWERS, LEADER
from tests.regenerate.findings import page_of
from tests.support.explorer import PAGES, position_of
from tests.support.paths import FINDINGS
from tests.support.sizes import one_for_each, sampled, sized

ELECTED = "timeout-1.deliver-1.deliver-3"


def alarms(page: RunPage) -> list[str]:
    return [alarm.name for each in page.positions for alarm in each.alarms]


@pytest.mark.expensive
@pytest.mark.parametrize(
    "name",
    [each.id for each in one_for_each(MUTANTS.values(), lambda it: it.breaks) if each.expected],
)
def test_the_run_of_a_mutant_accuses_it_and_not_the_core_beside_it(name: str) -> None:
    page = PAGES.page(PAGES.opened(name))
    assert MUTANTS[name].breaks in alarms(page)
    assert {alarm.name for alarm in page.here.alarms} & set(MUTANTS[name].expected)
    assert page.core is not None
    assert not page.core.position.violated


@pytest.mark.expensive
@pytest.mark.parametrize("rule", ["MEMBERS-OWN-TERM", "CAMPAIGN-APPLIED"])
def test_servers_without_a_rule_of_membership_open_at_their_violation(rule: str) -> None:
    assert alarms(PAGES.page(PAGES.opened(rule)))[0] == rule
    assert PAGES.answer(f"open={rule}", is_part=True).status == 200


def test_the_core_refuses_the_vote_that_servers_without_the_rule_grant() -> None:
    page = PAGES.page(PAGES.opened("VOTE-UP-TO-DATE"))
    assert alarms(page) == ["VOTE-UP-TO-DATE", "LeaderCompleteness"]
    assert page.core is not None
    assert "vote_refused_for_log" in page.core.position.reached


UNRECORDED = {
    "etcd-raft-broken-promises",
    "kafka-raft-observer-retries-a-dead-leader",
    "microraft-vote-keeps-the-timer",
    "microraft-waits-for-a-snapshot-that-nobody-sends",
    "openraft-does-not-resume-a-purge",
    "openraft-forgets-a-requested-purge",
    "openraft-leaves-a-write-unanswered",
    "openraft-removed-leader-restarts",
    "openraft-snapshot-behind-the-log",
    "raft-rs-broken-promises",
    "raft-rs-member-in-a-later-term",
    "raft-rs-priority-blocks-elections",
    "raft-rs-read-in-a-joint-of-one",
    "raft-rs-requested-snapshot-never-comes",
    "ratis-loses-its-vote",
}
"""The findings without a run in the explorer: timers, some stalls, and those of whole programs."""


RECORDED_FINDINGS = sorted(
    {page.stem for page in FINDINGS.glob("*.md")} - UNRECORDED - {"README", *libraries()}
)
"""A page that is named after a library lists all its bugs, and has no run of its own."""


def test_each_finding_is_recorded() -> None:
    assert {*RECORDED_FINDINGS} <= finding_files().keys(), "record it: see CONTRIBUTING.md"


@pytest.mark.expensive
@pytest.mark.parametrize("name", sampled(RECORDED_FINDINGS, 5))
def test_each_finding_opens_at_what_its_page_names(name: str) -> None:
    last, text = PAGES.page(PAGES.opened(name)).here.alarms, page_of(name)
    if "a violation of the property Progress" in text:  # no single step is at fault
        assert all(f"MinorPromise `{each.explanation.split(':')[0]}`" in text for each in last)
    else:
        assert any(each.name in text or each.explanation in text for each in last)
    assert PAGES.answer(f"open={name}", is_part=True).status == 200


@pytest.mark.parametrize("name", SCENARIOS)
def test_only_the_scenario_of_a_mutant_violates_something(name: str) -> None:
    address = PAGES.opened(name)
    for run in (address.run, *address.branches):
        assert bool(alarms(PAGES.page(replace(address, run=run)))) == bool(address.cluster.mutant)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "label", "leaders", "terms", "committed"),
    [
        ("no-op", "committed", [2], [2, 2, 0], 3),
        ("livelock", "term 3", [1], [3, 3, 3], 0),
        ("pre-vote", "refused", [1], [1, 1, 1], 0),
        ("pre-vote", "granted", [1, 3], [1, 2, 2], 0),
        ("deaf-leader", "stepped down", [], [1, 1, 2], 0),
        ("deaf-leader", "replaced", [3], [1, 3, 3], 0),
        ("transfer", "handed over", [1, 3], [1, 2, 2], 1),
        ("learner", "promoted", [1], [1, 1, 1], 3),
        ("joint", "replaced", [3], [1, 1, 2, 2], 2),
        ("on-apply", "applied", [1], [1, 1, 1], 1),
        ("snapshot", "installed", [2], [2, 2, 2], 2),
        ("read", "answered", [2], [2, 2, 2], 2),
        ("lease", "expired", [1, 2], [1, 2, 2], 1),
    ],
)
def test_a_scenario_of_a_feature_does_what_it_says(
    name: str, label: str, leaders: list[int], terms: list[int], committed: int
) -> None:
    (moves,) = (moves for moves, each in SCENARIOS[name].captions.items() if each.label == label)
    query = f"{SCENARIOS[name].cluster}&run={write_moves(moves)}"
    servers = position_of(query).servers
    assert [at for at, each in enumerate(servers, 1) if isinstance(each.role, Leader)] == leaders
    assert [each.current_term for each in servers] == terms
    assert max(each.commit_index for each in servers) == committed
    for form in ("pytest", "scripted+test"):
        assert PAGES.answer(f"{query}&copy={form}", is_part=True).status == 200


def test_the_rules_of_features_are_checked() -> None:
    address = PAGES.opened("QUORUM-CHECK")
    run = "timeout-1.deliver-1.deliver-2.deliver-3.deliver-4.quorum-check-1.quorum-check-1"
    assert [each.name for each in position_of(f"{address}&run={run}").alarms] == ["QUORUM-CHECK"]
    assert all(
        PAGES.opened(rule.id).cluster.mutant for rule in FEATURE_RULES if rule.serves_liveness
    )


@pytest.mark.parametrize(
    ("name", "label", "logs"),
    [
        ("figure-7", "the figure", [LEADER, *FOLLOWERS.values()]),
        ("figure-8", "(a)", [[1, 2], [1, 2], [1], [1], [1]]),
        ("figure-8", "(b)", [[1, 2], [1, 2], [1], [1], [1, 3]]),
        ("figure-8", "(c)", [[1, 2, 4], [1, 2], [1, 2], [1], [1, 3]]),
        ("figure-8", "(d)", [[1, 3]] * 5),
        ("figure-8", "(e)", [[1, 2, 4], [1, 2, 4], [1, 2, 4], [1], [1, 3]]),
    ],
)
def test_the_figures_have_the_logs_of_the_paper(
    name: str, label: str, logs: list[list[int]]
) -> None:
    (moves,) = (moves for moves, each in SCENARIOS[name].captions.items() if each.label == label)
    servers = position_of(f"{SCENARIOS[name].cluster}&run={write_moves(moves)}").servers
    assert [[entry.term for entry in each.log.entries] for each in servers] == logs


@pytest.mark.expensive
@pytest.mark.parametrize(
    "cluster",
    ["servers=1", "window=2", "network=once", "network=fifo&loss=off", "network=fifo&disk=async"],
)
def test_every_button_works_and_the_core_is_never_accused(cluster: str) -> None:
    chance, run = random.Random(1), list[str]()  # noqa: S311
    for _ in range(sized(10, full=20)):
        status, html = PAGES.answer(f"{cluster}&only=1&run={'.'.join(run)}", is_part=True)
        assert status == 200
        assert 'class="broken"' not in html
        moves = re.findall(r'name="do" value="(.*?)"', html)
        run += chance.choices(moves, [8 if each[0] in "dw" else 1 for each in moves])


def test_the_status_is_that_of_the_position_and_a_run_goes_on_after_a_violation() -> None:
    address = parse_address(f"{PAGES.opened('commit-by-half')}.restart-3")
    pages = (PAGES.page(replace(address, at=at)) for at in (1, 8))
    first, last = ({each.name: each.status for each in page.statuses} for page in pages)
    for name in ("COMMIT-QUORUM", "LeaderCompleteness"):
        assert (first[name], last[name]) == ("untested", "violated")
    assert first["VOTE-SELF"] == "holds"


@pytest.mark.parametrize(
    "query",
    [
        *("run=heartbeat-1", "run=deliver-1", "run=timeout-4", "run=write-1", "run=timeout-1~1"),
        *("run=timeout-1.lose-1.deliver-1", "network=once&run=timeout-1.duplicate-1"),
        *("network=fifo&run=timeout-1.timeout-1.deliver-3", "max_term=0&run=timeout-1"),
        *("at=1", "pin=1", "only=4", "of=adapter", "open=<b>", "copy=x", "search=&goal=x"),
        *("of=raftos-forgets-its-vote&run=restart-1", "of=ovsdb-votes-in-an-old-term&do=lose-1"),
    ],
)
def test_what_is_not_possible_is_refused(query: str) -> None:
    status, html = PAGES.answer(query, is_part=True)
    assert status == 404
    assert "<b>" not in html


@pytest.mark.parametrize(
    ("moves", "is_in_flight"),
    [("deliver-4", False), ("duplicate-4", True), ("lose-4", False), ("lose-4.heartbeat-1", True)],
)
def test_the_fates_of_a_message(moves: str, is_in_flight: bool) -> None:
    flying, _ = messages_for(position_of(f"run={ELECTED}.{moves}"), 2)
    assert [each.number for each in flying] == [4] * is_in_flight


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("query", "goal"),
    [
        ("run=timeout-1.deliver-1.lose-3", "commit"),
        (f"run={ELECTED}", "leader_change"),
        (f"network=fifo&run={ELECTED}", "commit"),
        ("disk=async&run=timeout-1", "lost_write"),
        (f"mutant=commit-by-half&run={ELECTED}.request-1-v1", "violation"),
    ],
)
def test_both_explorers_find_an_equally_near_moment(
    query: str, goal: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search, "MOST_SECONDS", None)
    found = [
        nearest(position_of(query), goal, engine).moves for engine in ("compiled", "reference")
    ]
    assert len(found[0]) == len(found[1]) > 0
    for moves in found:
        end = position_of(f"{query}.{write_moves(moves)}")
        assert goal in end.reached or end.violated


@pytest.mark.expensive
def test_a_search_says_whether_it_was_complete(monkeypatch: pytest.MonkeyPatch) -> None:
    assert nearest(position_of("servers=1"), "violation", "reference").note.startswith("No run")
    monkeypatch.setattr(search, "MOST_SECONDS", 1e-6)
    assert "it may exist" in nearest(position_of(""), "violation", "reference").note


def test_a_goal_that_needs_more_terms_says_how_many(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "MOST_SECONDS", 1e-6)
    found = nearest(position_of(""), "figure_8", "reference")
    assert found.note.startswith("Three servers of the core need 4 terms")
    assert "figure-8" in found.note
    of_mutant = nearest(position_of("mutant=commit-by-half"), "figure_8", "reference")
    assert "it may exist" in of_mutant.note
    assert "need 4 terms" in of_mutant.note


@pytest.mark.expensive
def test_a_search_takes_the_entries_that_its_goal_needs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "MOST_SECONDS", None)
    moves = nearest(position_of("servers=2&window=2"), "pipelined", "reference").moves
    assert "pipelined" in position_of(f"servers=2&window=2&run={write_moves(moves)}").reached


@pytest.mark.expensive
def test_each_entry_of_the_menus_has_a_run_or_says_why_not() -> None:
    for name in (*ALL_MUTANTS, *RULES_BY_ID):
        if not kept_actions(name) and not (address := PAGES.opened(name)).run:
            reasons = " ".join(why_empty(parse_address(str(address))))
            assert "There is no stored run" in reasons, name
            assert name in reasons or ALL_MUTANTS[name].explanation in reasons
            if command := re.search("mutants liveness --id ([a-z-]+)", reasons):
                assert command[1] in LIVENESS_BUGS | STEP_BUGS
    assert "costs liveness" in PAGES.answer("open=REJOIN", is_part=True).html
    assert "no stored run" not in PAGES.answer("open=commit-by-half&at=0", is_part=True).html
