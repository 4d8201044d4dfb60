"""A program's adapter may pass on the values of its client library as they are."""

from enum import Enum, IntEnum, StrEnum
from pathlib import Path

import numpy as np
import pytest

from raft_ref.program import values
from raft_ref.program.values import AdapterMistake


class Int64(int):
    def __repr__(self):
        return f"Int64({int(self)})"


class Text(str):
    __slots__ = ()

    def __str__(self):
        return "hidden"


Binary = type("Binary", (bytes,), {})
Role = Enum("Role", ["Follower", "Leader"])
Code = IntEnum("Code", ["STATE_FOLLOWER", "STATE_LEADER"])
Letter = StrEnum("Letter", {"L": "leader", "F": "follower"})


@pytest.mark.parametrize("given", [2, Int64(2), Code(2), np.uint64(2), np.int8(2), np.array(2)])
def test_an_integer_of_any_type_is_a_plain_one(given):
    found = values.number("State.term", given)
    assert (found, type(found), values.word(given)) == (2, int, "2")


@pytest.mark.parametrize("given", [True, np.True_, 2.5, "2", 2**63])
def test_no_other_value_is_a_term(given):
    with pytest.raises(AdapterMistake, match=f"State.term is .* of type {type(given).__name__}"):
        values.number("State.term", given)


@pytest.mark.parametrize(
    "given",
    [
        Text("v1"),
        Binary(b"v1"),
        bytearray(b"v1"),
        memoryview(b"v1"),
        np.str_("v1"),
        np.bytes_("v1"),
    ],
)
def test_a_text_of_any_type_is_a_plain_one(given):
    assert values.text("read", given) == values.word(given) == "v1"


def test_a_command_line_takes_paths():
    assert values.word(Path("build/store")) == "build/store"


@pytest.mark.parametrize(
    ("leader", "other", "name"),
    [
        (True, False, "other"),
        (np.True_, np.False_, "other"),
        (Role.Leader, Role.Follower, "follower"),
        (Code.STATE_LEADER, Code.STATE_FOLLOWER, "follower"),
        (Letter.L, Letter.F, "follower"),
        (str(Role.Leader), str(Role.Follower), "follower"),
        (b"leader", Text("candidate"), "candidate"),
    ],
)
def test_a_role_is_a_bool_a_name_or_a_member_of_an_enum(leader, other, name):
    assert (values.role(leader), values.role(other)) == ("leader", name)


def test_a_bare_number_is_no_role():
    with pytest.raises(AdapterMistake, match=r"State\.role is 1: give its name, or a bool"):
        values.role(1)
