"""``raft-ref prove core`` proves the safe variants, and shows a real run for each unsafe twin."""

import re
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.conform.after_proof import runs
from model_check.conform.proving import check
from model_check.conform.proving.controls import SizeControls
from model_check.proof.variants.search import SmallSearch
from tests.support.answers import flat

pytestmark = pytest.mark.slow("proofs")


@pytest.fixture(autouse=True)
def beside_the_variants(monkeypatch):
    monkeypatch.chdir(Path(__file__).parent)


@pytest.fixture
def no_search(monkeypatch):
    """Leave out the small check, which would find the bug before the proof does."""
    monkeypatch.setattr("model_check.cli.prove_variant.small_search", lambda *_: SmallSearch())


@pytest.mark.parametrize(
    "core", ["with_fields.py:cached_term", "with_fields.py:true_stamp", "with_messages.py:gossip"]
)
def test_a_safe_variant_is_proved(core, capsys):
    assert run(["prove", "core", "--core", core, "--servers", "3", "--jobs", "1"]) == 0
    theorem = "3 servers, for unbounded terms and logs, if the servers have the ids 1 to 3"
    assert f"proved: {core} is safe with {theorem}" in flat(capsys.readouterr().out)


def test_a_counter_of_votes_is_proved_for_four_servers():
    """Of three servers, a second vote wins at once, so the counter would never matter."""
    assert run(["prove", "core", "--mutant=with_fields.py:count_votes", "--servers", "4"]) == 0


@pytest.mark.usefixtures("no_search")
@pytest.mark.parametrize(
    ("option", "rule"),
    [
        ("--core=../../variants/lazy_leader.py:step", "RESTART-LOG|CommitStability"),
        ("--core=with_fields.py:wrong_cache", "VOTE-REQUEST-TRUTHFUL"),
        ("--core=with_fields.py:volatile_vote", "RESTART-VOTE"),
        ("--core=with_fields.py:false_stamp", "COMMIT-"),
        ("--mutant=with_fields.py:may_grant_vote", "VOTE-ONCE"),
        ("--core=with_messages.py:ping_commits", "COMMIT-"),
        ("--core=with_messages.py:tick_forgets_vote", "VOTE-ONCE"),
        # The answer may name the broken rule, or the harm that follows from it.
        ("--core=with_messages.py:rumour_smuggles_entries", "LOG-|CommitStability"),
    ],
)
def test_an_unsafe_twin_gets_a_real_run(option, rule, capsys):
    assert run(["prove", "core", option, "--servers", "3", "--jobs", "1"]) == 1
    assert re.search(rule, capsys.readouterr().out.splitlines()[0])


@pytest.mark.usefixtures("no_search")
def test_the_search_after_a_failed_proof_fires_the_timers_of_a_variant(monkeypatch, capsys):
    monkeypatch.setattr(runs.RunFinder, "before_proof", lambda *_, **__: None)
    monkeypatch.setattr(check, "controls_of", lambda _, size, *__: SizeControls(servers=size))
    monkeypatch.setattr(runs, "SEARCH_WORK", 30_000)
    core = "--core=with_messages.py:rumour_smuggles_entries"
    assert run(["prove", "core", core, "--servers", "3", "--jobs", "1"]) == 1
    assert re.search("LOG-|CommitStability", capsys.readouterr().out.splitlines()[0])


FORGETS_A_VOTE_FOR_0 = """
from dataclasses import dataclass, replace

from raft_ref import NodeState, figure_2


@dataclass(frozen=True)
class Mine(NodeState):
    pass


def step(config, state, event):
    persistent = replace(state.persistent, voted_for=state.voted_for or None)
    return figure_2.step(config, replace(state, persistent=persistent), event)
"""


@pytest.mark.usefixtures("no_search")
def test_a_mistake_with_the_id_0_gets_a_real_run(tmp_path, capsys):
    (path := tmp_path / "mine.py").write_text(FORGETS_A_VOTE_FOR_0)
    assert run(["prove", "core", f"--core={path}:step", "--servers=3", "--jobs=1"]) == 1
    assert "S1 has the id 0" in flat(capsys.readouterr().out)


STAMPS_WHAT_IT_APPLIES = """
from dataclasses import dataclass

from raft_ref import Apply, Entry, Transition, figure_2


@dataclass(frozen=True, slots=True)
class Stamped(Entry):
    origin: int = 0


def stamped(output, origin):
    if not isinstance(output, Apply):
        return output
    return Apply(output.index, Stamped(output.entry.term, output.entry.payload, origin=origin))


def step(config, state, event):
    done = figure_2.step(config, state, event)
    return Transition(done.state, tuple(stamped(each, config.id) for each in done.outputs))
"""


STAMPS_ITS_ENTRIES = """
from dataclasses import dataclass, replace

from raft_ref import ClientRequest, Entry, Leader, figure_2


@dataclass(frozen=True, slots=True)
class Stamped(Entry):
    committed: int = 0


def step(config, state, event):
    if not (isinstance(event, ClientRequest) and isinstance(state.role, Leader)):
        return figure_2.step(config, state, event)
    entry = Stamped(state.current_term, event.command, committed=state.commit_index)
    state = state.with_log(replace(state.log, entries=(*state.log.entries, entry)))
    return figure_2.send_to_all(config, state, state.role)
"""


@pytest.mark.usefixtures("no_search")
@pytest.mark.parametrize(
    ("source", "code", "words"),
    [(STAMPS_ITS_ENTRIES, 0, "is safe"), (STAMPS_WHAT_IT_APPLIES, 4, "an applied entry is not")],
    ids=["copied", "changed"],
)
def test_the_proof_covers_the_added_fields_of_entries(source, code, words, tmp_path, capsys):
    (path := tmp_path / "mine.py").write_text(source)
    assert run(["prove", "core", f"--core={path}:step", "--servers=2", "--jobs=1"]) == code
    assert words in flat(capsys.readouterr().out)


FLEXIBLE = """
from dataclasses import replace

from raft_ref import Candidate, Transition
from raft_ref.commit import has_majority as commits_by_majority
from raft_ref.election import become_leader
from raft_ref.election import count_votes as elects_by_majority
from spec import Variant


def count_votes(config, state, votes_granted):
    if len(config.servers) != 4:
        return elects_by_majority(config, state, votes_granted)
    if len(votes_granted) >= ELECT:
        return become_leader(config, state)
    return Transition(replace(state, role=Candidate(votes_granted)))


def has_majority(config, state, leader, index):
    if len(config.servers) != 4:
        return commits_by_majority(config, state, leader, index)
    return 1 + sum(match >= index for match in leader.match_index.values()) >= 2


variant = Variant(servers=4)
"""


@pytest.mark.parametrize(("votes", "start"), [(3, "proved"), (2, "violated")])
def test_a_declared_size_does_not_demand_majorities(votes, start, tmp_path, capsys):
    (path := tmp_path / "mine.py").write_text(f"{FLEXIBLE}ELECT = {votes}\n")
    run(["prove", f"--mutant={path}:count_votes,has_majority", "--jobs=1"])
    assert capsys.readouterr().out.startswith(start)


def test_a_breach_is_reported_for_a_core_with_a_mutant(tmp_path):
    (path := tmp_path / "mine.py").write_text(
        "def is_up_to_date(log, last_log_index, last_log_term):\n    return True\n"
    )
    named = "--core=raft_ref.node:step", f"--mutant={path}:is_up_to_date"
    assert run(["prove", *named, "--jobs=1"]) == 1
