"""The symbols of the proof have the sorts and the values that their documentation states."""

from dataclasses import fields, replace
from typing import Any

import pytest

from raft_ref import Apply, HeartbeatTimeout
from spec.proof import vocabulary
from spec.proof.interpretation import message_symbols
from spec.proof.logic.formulas import FALSE, And, Equal, Expr, expr_of
from spec.proof.state import INITIAL, PRE, ClusterState
from spec.proof.step import SymbolicStep
from tests.support.finite_guards import FiniteGuard
from tests.support.guards import UNDEFINED, VOTE_REQUEST
from tests.support.observed_steps import A, C, append, server, step

SERVERS = frozenset({1, 2, 3})


def test_a_field_of_a_message_has_the_sort_of_its_declaration() -> None:
    symbols = (vocabulary.source, vocabulary.message_term, vocabulary.vote_granted)
    assert [each.sort for each in symbols] == ["Node", "Int", "Bool"]
    assert {each.arity for each in symbols} == {1}


def test_initially_every_number_is_0_and_every_flag_is_false() -> None:
    for name in (each.name for each in fields(ClusterState)):
        symbol = getattr(PRE, name)
        arguments = [expr_of(1)] * symbol.arity
        expected = {"Bool": FALSE, "Int": expr_of(0)}.get(symbol.sort, symbol(*arguments))
        assert getattr(INITIAL, name)(*arguments) == expected, name


# --- undefined values ----------------------------------------------------------------------------
# If these did not vary as asked, a guard could depend on them unnoticed.


@pytest.mark.parametrize("number", range(4))
def test_a_field_that_a_message_lacks_has_the_chosen_value(number: int) -> None:
    undefined = replace(UNDEFINED[0], number=number)
    symbols: dict[str, Any] = message_symbols(undefined, SERVERS)
    for name in ("success", "vote_granted", "names_other_members"):
        assert symbols[name](VOTE_REQUEST) is (number % 2 == 1), name
    for name in ("match_index", "last_new_index"):
        assert symbols[name](VOTE_REQUEST) == number, name
    assert symbols["sent_entry"](VOTE_REQUEST, 1) == undefined.entry


def test_outside_its_entries_a_request_has_the_chosen_entry() -> None:
    other = UNDEFINED[3].entry
    symbols: dict[str, Any] = message_symbols(UNDEFINED[3], SERVERS)
    request = append(A, C, term=2, prev=(1, 1))
    found = [symbols["sent_entry"](request, index) for index in range(5)]
    assert found == [other, other, A, C, other]


@pytest.mark.parametrize("number", range(4))
def test_without_an_answer_the_evidence_on_a_read_has_the_chosen_values(number: int) -> None:
    def has_chosen_values(symbolic: SymbolicStep) -> Expr:
        read, is_odd = symbolic.evidence.read, Equal(expr_of(number % 2), 1)
        return And(
            Equal(read.is_pending, FALSE),
            Equal(read.commit_index, number),
            Equal(read.inherited_index, number),
            Equal(read.has_led, is_odd),
            Equal(read.is_confirmed, Equal(is_odd, FALSE)),
        )

    guard = FiniteGuard.of(has_chosen_values, SERVERS, 3, replace(UNDEFINED[0], number=number))
    own = server(log=(A,), commit=1)
    assert guard.obeys(step(own, HeartbeatTimeout(), own, Apply(1, A)))
