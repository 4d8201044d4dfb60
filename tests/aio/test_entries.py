"""The kit's cache of translated entries gives what translating them anew gives."""

import enum
from dataclasses import dataclass
from random import Random
from types import SimpleNamespace

import pytest

from raft_ref.aio import AsyncioServer, State, states
from raft_ref.aio.traits import Traits


class Operation(enum.Enum):
    SET = "set"


@dataclass
class Entry:
    term: int
    command: list


def fields(entry):
    return entry if isinstance(entry, dict | list) else vars(entry)


SHAPES = {
    "dict": (lambda term, words: {"term": term, "cmd": words, "index": 1}, "term", "cmd"),
    "list": (lambda term, words: [term, words], 0, 1),
    "dataclass": (Entry, "term", "command"),
    "not plain": (
        lambda term, words: SimpleNamespace(term=term, data=words, op=Operation.SET),
        "term",
        "data",
    ),
}


class Logged(AsyncioServer):
    start = propose = None

    def state(self):
        return State(9, None, "follower", self.log, 0)


@pytest.mark.parametrize(("make", "term", "command"), SHAPES.values(), ids=SHAPES)
def test_an_entry_that_a_faulty_raft_changes_in_place_is_read_anew(
    make, term, command, monkeypatch
):
    monkeypatch.setattr(states, "_MOST_KNOWN_ENTRIES", 8)
    chance, server, expected = Random(0), Logged(), []  # noqa: S311
    server._join(1, [1, 2, 3])
    server.log = []
    reader = states.StateReader(server, Traits())
    for _ in range(60):
        number, index = chance.randint(1, 3), chance.randint(0, len(expected))
        if index == len(expected):
            server.log.append(make(number, ["set", "v1"]))
            expected.append({"term": number, "command": "v1"})
        elif chance.random() < 0.5:
            fields(server.log[index])[term] = expected[index]["term"] = number
        else:
            fields(server.log[index])[command][1] = expected[index]["command"] = f"v{number}"
        assert reader.read(thoroughly=True).log == expected
