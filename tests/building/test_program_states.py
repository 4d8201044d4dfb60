"""The states of a program become changes, from which the world can rebuild each of them."""

from dataclasses import dataclass
from random import Random
from typing import NamedTuple

import pytest

from raft_ref.program import State, states
from raft_ref.program.entries import read_entry
from raft_ref.program.states import StateChanges
from raft_ref.program.values import AdapterMistake

HOSTS = {1: "10.0.0.1", 2: "10.0.0.2"}


class Named(NamedTuple):
    command: str
    term: int


@dataclass(slots=True)
class Slotted:
    term: int
    data: bytes


class Plain:
    """An entry without a comparison or a text of its own."""

    def __init__(self, term, command):
        self.Term, self.parts = term, {"op": ["set", command]}


FORMS = [
    lambda term, command: (term, command),
    lambda term, command: [term, b"\xff\x05" + command.encode() + b"\0"],
    lambda term, command: {"term": term, "command": {"key": "x", "value": command}},
    lambda term, command: Named(command, term),
    lambda term, command: Slotted(term, command.encode()),
    Plain,
]


@pytest.mark.parametrize("form", FORMS)
def test_each_form_of_an_entry_has_its_term_and_its_value(form):
    assert read_entry(form(3, "v0017...."), "log") == {"Term": 3, "Values": "v0017"}


@pytest.mark.parametrize("seed", range(12))
def test_the_changes_rebuild_every_log(seed):
    random = Random(seed)  # noqa: S311
    form = FORMS[seed % len(FORMS)]
    changes = StateChanges(HOSTS)
    log, rebuilt, first = [], {}, 1
    for step in range(100):
        before = first, [*log]
        # Between two samples, a server may append, overwrite, compact, and install a snapshot.
        if random.random() < 0.2:
            del log[random.randint(0, len(log)) :]
        log += [(step, f"v{random.randrange(9999):04}") for _ in range(random.choice([0, 0, 1, 4]))]
        if random.random() < 0.2:
            dropped = random.randint(-1, len(log) + 2)
            first, log = first + dropped, log[dropped:] if dropped >= 0 else []
        change = changes.take(State(log=[form(*it) for it in log], first_index=first)).get("log")
        assert bool(change) == (step == 0 or before != (first, log))
        if change:
            kept = range(change["first"], change["from"])
            added = ((it["Term"], it["Values"]) for it in change["add"])
            rebuilt = {at: rebuilt[at] for at in kept} | dict(enumerate(added, change["from"]))
        assert rebuilt == dict(enumerate(log, first))


def test_a_long_log_is_read_once_and_polled_less_often(monkeypatch):
    read = []
    monkeypatch.setattr(states, "read_entry", lambda entry, _: read.append(entry))
    changes = StateChanges(HOSTS)
    changes.take(State(log=[(1, "x")] * 10, first_index=1))
    assert changes.cost == 1
    for length in range(2000, 2005):
        changes.take(State(log=[(1, "x")] * length, first_index=1))
    assert len(read) == 2004
    assert changes.cost > 5


def test_entries_with_indexes_need_no_first_index():
    changes = StateChanges(HOSTS)
    log = [{"term": 0, "index": 0}, {"term": 2, "index": 8}, {"term": 2, "index": 9}]
    assert changes.take(State(log=log))["log"]["first"] == 7
    assert changes.take(State(log=[])) == {"loses_log": True}
    assert changes.take(State(log=[*log, {"term": 2, "index": 11}])) == {}


def test_none_is_no_vote_once_a_vote_was_shown():
    changes = StateChanges(HOSTS)
    assert changes.take(State(1)) == {"term": 1}
    assert changes.take(State(1, voted_for="10.0.0.2:7000")) == {"vote": 2}
    assert changes.take(State(2)) == {"term": 2, "vote": False}
    assert changes.take(State(2, voted_for=-1, applied=0)) == {"applied": 0}


@pytest.mark.parametrize(
    ("state", "problem"),
    [
        ((1, "leader", 3), "return a State"),
        (State(log="1 1 2"), "State.log is '1 1 2': give a list"),
        (State(log=[(1, "x")]), "set first_index"),
        (State(log=[(1, 1, "x")], first_index=1), "give a pair of a term and a command"),
        (State(log=[("x", 1)], first_index=1), "the term of an entry of State.log is 'x'"),
        (State(voted_for=True), "State.voted_for is True"),
        (State(applied="7"), "State.applied is '7'"),
    ],
)
def test_a_wrong_part_is_named(state, problem):
    with pytest.raises(AdapterMistake, match=problem):
        StateChanges(HOSTS).take(state)
