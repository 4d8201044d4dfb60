"""The picture shows the end of each log and each message, and folds only what has no effect."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from model_check.explorer.address import VIEWS, parse_address
from model_check.explorer.inbox import inbox_of
from model_check.pages.logs import COLUMNS, log_table
from model_check.pages.states import state_view
from model_check.pages.timeline import TimelineDrawing
from raft_ref import Entry, Log, NodeState, PersistentState
from tests.support.explorer import PAGES, position_of

ELECTED = "timeout-1.deliver-1.deliver-3"


def timeline_of(query: str) -> TimelineDrawing:
    return PAGES.page(parse_address(query)).timeline()


@pytest.mark.expensive
@given(st.lists(st.tuples(st.integers(0, 30), st.integers(0, 30)), min_size=1, max_size=5))
@example([(0, 8), (6, 4), (12, 2), (16, 2), (2, 2)])
def test_each_entry_stands_under_its_index_and_each_log_shows_its_end(
    sizes: list[tuple[int, int]],
) -> None:
    logs = [Log((Entry(1, "v"),) * entries, base, min(base, 1)) for base, entries in sizes]
    table = log_table([state_view(NodeState(PersistentState(1, None, log))) for log in logs])
    indices = [index for index in table.columns if index]
    assert len(indices) <= COLUMNS
    if (longest := max(log.last_index for log in logs)) <= COLUMNS:
        assert table.columns == tuple(range(1, longest + 1))
    for log, row in zip(logs, table.rows, strict=True):
        assert all((index or 0) <= log.snapshot_index for index in table.columns[: row.compacted])
        under = zip(row.cells, table.columns[row.compacted :], strict=False)
        assert all(cell is None or cell.index == index for cell, index in under)
        if log.entries:
            assert row.cells[-1] is not None
            assert row.cells[-1].index == log.last_index
        assert bool(row.compacted) == bool(log.snapshot_index)


def test_an_action_has_its_cause_its_effect_and_its_arrow() -> None:
    drawn = timeline_of(f"run={ELECTED}.request-1-v1.lose-2")
    assert [(each.server, each.cause, each.effect) for each in drawn.dots] == [
        (1, "timeout", "candidate"),
        (2, "RequestVote", "votes S1"),
        (1, "vote granted", "leader"),
        (1, "request v1", "log to 1"),
        (3, "RequestVote", "lost"),
    ]
    numbers = {(each.x, each.y): each.number for each in drawn.dots}
    assert [(numbers[each.start], each.kind) for each in drawn.messages] == [
        *((3, "pending"), (3, "pending"), (4, "pending"), (4, "pending")),
        *((1, "arrived"), (2, "arrived"), (1, "dropped")),
    ]


@pytest.mark.parametrize(
    ("run", "folded"),
    [
        ("timeout-1.deliver-1.deliver-1", []),
        ("timeout-1.deliver-1.deliver-1.timeout-3", [3]),
        ("timeout-1.timeout-2.deliver-1.deliver-5.timeout-3", [3, 4]),
        (f"{ELECTED}.timeout-2.deliver-4.deliver-8.timeout-3", []),  # the rejection deposes S1
    ],
)
def test_the_picture_folds_arrivals_without_an_effect(run: str, folded: list[int]) -> None:
    assert [each.number for each in timeline_of(f"run={run}").dots if each.is_folded] == folded


@pytest.mark.parametrize(
    ("query", "shown", "without_effect", "blocked"),
    [
        ("run=timeout-1", 1, 0, 0),
        ("run=timeout-1.timeout-2", 1, 0, 0),  # S2 refuses its vote
        (f"run={ELECTED}.timeout-3", 2, 0, 0),  # so it does here, beside the first heartbeat
        ("run=timeout-2.deliver-1.deliver-2.deliver-3", 0, 1, 0),  # a vote that is not needed
        ("run=" + "timeout-1." * 5 + "timeout-2." * 4 + "timeout-2", 3, 2, 0),
        (f"run={ELECTED}.timeout-2", 1, 0, 0),  # the rejection deposes S1
        (f"run={ELECTED}.timeout-2.restart-1", 1, 0, 0),
        ("network=fifo&run=timeout-1.timeout-2.timeout-1", 1, 0, 1),  # the first is in the way
    ],
)
def test_messages_without_an_effect_are_folded(
    query: str, shown: int, without_effect: int, blocked: int
) -> None:
    inbox = inbox_of(position_of(query), 2, whole=False, folds=True)
    counts = len(inbox.shown), len(inbox.without_effect), len(inbox.blocked)
    assert counts == (shown, without_effect, blocked)


@pytest.mark.expensive
def test_an_exercise_folds_nothing() -> None:
    page = PAGES.page(PAGES.opened("figure-7"))
    assert not any(column.inbox.without_effect for column in page.columns())
    assert inbox_of(position_of(str(page.address)), 2, whole=False, folds=True).without_effect


@pytest.mark.parametrize("name", ["commit-by-half", "ovsdb-votes-in-an-old-term"])
@pytest.mark.parametrize("view", VIEWS)
def test_each_view_opens_at_the_beginning_and_at_the_end(name: str, view: str) -> None:
    for at in ("0", ""):
        status, html = PAGES.answer(f"{PAGES.opened(name)}&view={view}&at={at}", is_part=True)
        assert status == 200
        assert html.count("data-server=") == html.count('class="badge"') > 1
