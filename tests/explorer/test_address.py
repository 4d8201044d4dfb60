"""The address of a page holds everything that the page shows."""

from __future__ import annotations

from typing import get_args

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.explorer.address import (
    DEFAULT,
    AddressError,
    EventAt,
    EventWord,
    Fate,
    Moves,
    OfMessage,
    RequestAt,
    RunAddress,
    parse_address,
)
from model_check.raft.mutants import MUTANTS

NUMBERS = st.integers(1, 9)
MOVES = st.one_of(
    st.builds(EventAt, st.sampled_from(get_args(EventWord)), NUMBERS),
    st.builds(RequestAt, NUMBERS, st.sampled_from(["v1", "x_2"])),
    st.builds(OfMessage, st.sampled_from(get_args(Fate)), NUMBERS),
)
RUNS = st.lists(MOVES, max_size=5).map(tuple)


@st.composite
def addresses(draw: st.DrawFn) -> RunAddress:
    run: Moves = draw(RUNS)
    return RunAddress(
        servers=draw(NUMBERS),
        mutant=draw(st.none() | st.sampled_from(sorted(MUTANTS))),
        run=run,
        at=draw(st.none() | st.integers(0, len(run))),
        branches=tuple(draw(st.lists(RUNS.filter(bool), max_size=3))),
    )


@given(addresses())
def test_an_address_is_read_as_it_was_written(address: RunAddress) -> None:
    assert parse_address(str(address)) == address


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("servers=0", "servers must be 1 to 9, not 0"),
        ("servers=x", "servers must be a number, not 'x'"),
        ("mutant=none", "there is no mutant 'none'"),
        ("run=timeout", "'timeout' is no move, such as timeout-1, request-1-v1 or deliver-3"),
        ("run=timeout-1&at=2", "at must be 0 to 1, not 2"),
        ("color=red", "an address has no part 'color'"),
        ("run=" + ".".join(["timeout-1"] * 501), "a run has at most 500 moves"),
    ],
)
def test_an_address_that_shows_nothing_says_why(query: str, message: str) -> None:
    with pytest.raises(AddressError) as error:
        parse_address(query)
    assert str(error.value) == message


def test_another_move_leaves_a_branch() -> None:
    first = parse_address("run=timeout-1.deliver-1.deliver-3&at=1")
    other = first.then(OfMessage("deliver", 2))
    assert str(other) == "run=timeout-1.deliver-2&branch=timeout-1.deliver-1.deliver-3"
    # Taking the same moves again goes forward, and leaves nothing.
    assert str(first.then(OfMessage("deliver", 1))) == "run=timeout-1.deliver-1.deliver-3&at=2"
    # Back on the first branch, the second is kept.
    back = other.switched_to(other.branches[0])
    assert str(back) == "run=timeout-1.deliver-1.deliver-3&branch=timeout-1.deliver-2"


def test_the_plain_address_is_empty() -> None:
    assert str(DEFAULT) == ""
    assert parse_address("") == DEFAULT
