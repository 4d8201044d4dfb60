"""The shapes of a state leave out none of its values, and no alias by which it could change."""

from dataclasses import dataclass, replace
from enum import IntEnum

import pytest

from model_check.proof.adapter.layout import Layout
from model_check.proof.adapter.names import ServerNames
from model_check.proof.adapter.shapes import generalised
from model_check.proof.interpreter.terms import TRUE
from model_check.proof.symbolic.descriptions import (
    Compound,
    Constant,
    Integer,
    OneOf,
    Subset,
    part_at,
    with_codes,
)
from model_check.proof.symbolic.formulas import unknown
from model_check.proof.symbolic.heap import described
from model_check.proof.symbolic.paths import Refused
from model_check.proof.symbolic.scalars import Choice

pytestmark = pytest.mark.expensive

TEXT = OneOf(unknown("text")(), (), may_be_text=True)


@dataclass
class Entry:
    command: object


class Node(IntEnum):
    SECOND = 2


def shape_of(state, *samples):
    """The one shape of a state's description, after random runs with some states."""
    layout = Layout(ServerNames({node: described({"id": node}) for node in (1, 2, 3)}))
    for each in samples:
        layout.learn("self", described(each), 1, "follower")
    layout.settle()
    for _ in range(2):  # as after a change of the layout
        layout.learn("self", state, 1)
    (found,) = generalised(layout, "self", state, 1)
    return found.shape.description


def logs(entry):
    return [{"log": [entry(n) for n in range(length)]} for length in range(4)]


def test_the_alias_of_an_entry_keeps_its_command():
    entry = Entry(Choice(TEXT))
    shape = shape_of(described({"log": [entry], "last": entry}), *logs(lambda _: Entry("v1")))
    assert part_at(shape, (1, 0)).may_be_text


def test_all_that_an_entry_leads_to_is_frozen():
    inner = Entry(0)
    outer = Entry(inner)
    state = described({"inner": inner, "outer": outer, "log": [outer]})
    shape = shape_of(state, *logs(lambda n: Entry(Entry(n))))
    assert [each.is_frozen for each in shape.parts] == [True, True, False]


def test_a_set_of_servers_that_an_entry_shares_is_refused():
    votes = {1}
    samples = [*logs(lambda _: Entry({1})), {"votes": {1}}, {"votes": {1, 2}}]
    with pytest.raises(Refused, match="a set of servers"):
        shape_of(described({"votes": votes, "log": [Entry(votes)]}), *samples)


def test_a_command_keeps_its_other_options():
    command = OneOf(TEXT.code, with_codes(map(Constant, ("v1", b"noop"))))
    shape = shape_of(described({"log": [Entry(Choice(command))]}), *logs(lambda _: Entry("v1")))
    (form,) = part_at(shape, (0, 0)).forms
    assert Constant(b"noop") in dict(form.parts[0].options).values()


def test_an_entry_that_is_described_elsewhere_is_learnt_each_time():
    def holding(command):
        return {"last": (entry := Entry(command)), "log": [entry]}

    shape = shape_of(described(holding(False)), holding(True), *logs(lambda _: Entry(True)))
    (form,) = part_at(shape, (1, 0)).forms
    assert Constant(False) in dict(form.parts[0].options).values()


BY_SERVER = [{"sent": dict.fromkeys(keys)} for keys in ((), (2,), (3,), (2, 3))]


def by_server(value):
    subset = Subset(dict, (1, 2, 3), (TRUE,) * 3, (Constant(None), value, Constant(None)))
    return replace(described({"sent": None}), parts=(subset,))


def test_a_dict_by_server_keeps_any_text():
    assert part_at(shape_of(by_server(TEXT), *BY_SERVER), (0, 1)).may_be_text


def test_a_dict_by_server_keeps_no_term_of_an_earlier_step():
    pair = Compound(tuple, (), (Integer(unknown("earlier")()),))
    with pytest.raises(Refused, match="the value of"):
        shape_of(by_server(pair), *BY_SERVER)


def test_a_value_that_only_equals_a_name_keeps_its_class():
    shape = shape_of(described({"votes": {Node.SECOND}}), {"votes": {1}}, {"votes": {1, 2}})
    assert [*map(type, shape.parts[0].keys)] == [Node]


def test_two_fields_of_an_entry_never_share_a_column():
    samples = logs(lambda n: {"a|": n, "a/": 0})
    with pytest.raises(Refused, match="two values"):
        shape_of(described(samples[-1]), *samples)
