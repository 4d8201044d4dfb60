"""The address of a page holds everything that the page shows."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.explorer.address import (
    MOST_MOVES,
    VIEWS,
    ClusterAddress,
    RunAddress,
    branch_tree,
    parse_address,
)
from model_check.explorer.moves import EVENTS, FATES, AddressError, Move, parse_moves, write_moves
from model_check.raft.mutants import MUTANTS
from tests.support.sizes import sized

NUMBERS = st.integers(1, 9)
MOVES = st.one_of(
    st.builds(Move, st.sampled_from([*EVENTS, *FATES]), NUMBERS, st.just(""), st.integers(0, 2)),
    st.builds(Move, st.just("request"), NUMBERS, st.sampled_from(["v1", "x_2"]), st.just(0)),
)
RUNS = st.lists(MOVES, max_size=5).map(tuple)


@st.composite
def addresses(draw: st.DrawFn) -> RunAddress:
    options = (("servers", "5"), ("window", "off"), ("network", "fifo"))[draw(st.integers(0, 3)) :]
    return RunAddress(
        cluster=ClusterAddress(mutant=draw(st.sampled_from(["", *MUTANTS])), options=options),
        run=draw(RUNS),
        at=draw(st.none() | st.integers(0, 5)),
        pin=draw(st.none() | st.integers(0, 5)),
        view=draw(st.sampled_from(["", *VIEWS])),
        branches=tuple(draw(st.lists(RUNS.filter(bool), max_size=3))),
    )


@pytest.mark.expensive
@given(addresses())
@settings(max_examples=settings().max_examples // sized(3, full=1))
def test_an_address_is_read_as_it_was_written(address: RunAddress) -> None:
    assert parse_address(str(address)) == address


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("servers=0", "servers must be at least 1, not 0"),
        ("servers=10", "servers must be at most 9, not 10"),
        ("servers=x", "servers must be a number, not 'x'"),
        ("mutant=none", "there is no mutant 'none'"),
        ("run=timeout", "'timeout' is no move, such as timeout-1, request-1-v1 or deliver-3"),
        ("disk=slow", "disk must be one of sync, async, not 'slow'"),
        ("color=red", "an address has no part 'color'"),
        ("view=all", "view must be one of next, run, checks, detail, copy, not 'all'"),
        ("run=" + ".".join(["timeout-1"] * 1001), "a run has at most 1000 moves"),
    ],
)
def test_an_address_that_shows_nothing_says_why(query: str, message: str) -> None:
    with pytest.raises(AddressError) as error:
        parse_address(query)
    assert str(error.value) == message


def test_another_move_leaves_a_branch() -> None:
    first = parse_address("run=timeout-1.deliver-1.deliver-3&at=1")
    other = first.then(Move("deliver", 2))
    assert str(other) == "run=timeout-1.deliver-2&branch=timeout-1.deliver-1.deliver-3"
    # Taking the same moves again goes forward, and leaves nothing.
    assert str(first.then(Move("deliver", 1))) == "run=timeout-1.deliver-1.deliver-3&at=2"
    # Back on the first branch, the second is kept.
    back = parse_address(f"{other}&at=0").then(*other.branches[0])
    assert str(back) == "run=timeout-1.deliver-1.deliver-3&branch=timeout-1.deliver-2"


def test_no_branch_is_dropped() -> None:
    address = parse_address("run=timeout-1")
    for number in range(1, 41):
        address = replace(address, at=1).then(Move("request", 1, f"v{number}"))
    assert len(parse_address(str(address)).branches) == 39


def test_a_branch_too_many_is_refused_with_a_remedy() -> None:
    runs = [(Move("request", 1, f"v{number}"),) * MOST_MOVES for number in range(21)]
    full = RunAddress(run=runs[0], branches=tuple(runs[1:]), at=0)
    with pytest.raises(AddressError, match="keep only one"):
        full.then(Move("timeout", 1))
    assert full.without_branches().then(Move("timeout", 1)).branches == (runs[0],)


def test_the_plain_address_is_empty() -> None:
    assert str(RunAddress()) == ""
    assert parse_address("") == RunAddress()


def test_branches_are_a_tree() -> None:
    runs = ("timeout-1.lose-1.lose-2", "timeout-1.restart-1", "timeout-1.lose-1.timeout-2")
    (root,) = branch_tree(map(parse_moves, runs))
    lost, restarted = root.children
    assert write_moves(root.moves) == "timeout-1"
    assert [write_moves(each.moves[each.start :]) for each in lost.children] == [
        "lose-2",
        "timeout-2",
    ]
    assert restarted.children == ()
