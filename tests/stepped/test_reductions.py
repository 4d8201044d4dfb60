"""``conform explore --reduce`` loses no step and no bug, whichever of its guesses are wrong."""

import sys

import pytest

from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup
from model_check.stepped.exploring import exploration
from model_check.stepped.exploring.exploration import Conformance, conform
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.setup import AdapterSetup
from tests.support.paths import SUPPORT
from tests.support.untested import REPORTS, UNREPORTED

pytestmark = pytest.mark.expensive

LEFTOVERS = (sys.executable, str(SUPPORT / "leftovers_adapter.py"))
REDUCE = Means(workers=1, reduce=True)
EAGER = Means(workers=1, eager=True)
ELECTION = Bounds(max_log=0, values=1)
TWO_ELECTIONS = Bounds(max_term=2, max_log=0, values=1, heartbeats=False)
TWO_RESTARTS = Bounds(servers=2, max_log=0, restarts=True, max_restarts=2)


def explored(variant, bounds, means=REDUCE, network="replayable", **options) -> Conformance:
    return explored_by(LEFTOVERS, bounds, means, network, variant=variant, **options)


def explored_by(command, bounds, means, network="replayable", **options) -> Conformance:
    options = tuple(options.items())
    adapter = Adapter(command=command, servers=bounds.servers, options=options, step_timeout=60)
    space = Setup(bounds=bounds, network=network, rules=True)
    setup = AdapterSetup(adapter=adapter, space=space, confirmed_walks=0, allow_untested=REPORTS)
    return conform(setup, means=means)


@pytest.fixture
def tables(monkeypatch):
    """The tables of steps of all explorations so far."""
    found = []

    def learner(*arguments, **options):
        started = Learner(*arguments, **options)
        found.append(started.table)
        return started

    monkeypatch.setattr(exploration, "Learner", learner)
    return found


def ruled_out(result: Conformance) -> str:
    notes = [note.partition("rule out ")[2] for note in result.exploration.notes]
    return "".join(notes)


@pytest.mark.parametrize(
    ("variant", "bounds", "renamings", "refuted"),
    [
        ("plain", TWO_ELECTIONS, 6, ""),
        ("plain", Bounds(servers=2, restarts=True), 4, ""),
        ("s3-shuns-s2", ELECTION, 1, "symmetry"),
        ("refuses-v2", Bounds(servers=2), 2, "full symmetry"),
        ("refuses-once", ELECTION, 6, "merging followers"),
        ("answers-old-votes", TWO_ELECTIONS, 6, "dropping RequestVoteReply of an old term"),
        # Only the bounds limit this counter, so the states to compare would never end.
        (
            "counts-starts",
            Bounds(servers=2, max_log=0, restarts=True, max_restarts=2),
            4,
            "merging",
        ),
    ],
)
def test_every_step_of_the_full_search_is_learnt(variant, bounds, renamings, refuted, tables):
    full, reduced = explored(variant, bounds, EAGER), explored(variant, bounds)
    assert (full.verdict, reduced.verdict) == ("conforms", "conforms")
    assert [step for step, _ in tables[0].items() if step not in tables[1]] == []
    assert reduced.exploration.reached.keys() == full.exploration.reached.keys()
    assert reduced.exploration.orbits <= full.exploration.orbits
    assert reduced.exploration.renamings == renamings
    assert refuted in ruled_out(reduced) if refuted else ruled_out(reduced) == ""


def test_leftovers_and_names_no_longer_multiply_the_states():
    full, reduced = (explored("plain", TWO_ELECTIONS, means) for means in (EAGER, REDUCE))
    assert full.exploration.orbits > 30 * reduced.exploration.orbits


@pytest.mark.parametrize(
    "means", [Means(engine="reference", reduce=True), Means(workers=2, reduce=True)]
)
def test_each_engine_finds_a_bug_in_a_hidden_field(means):
    """The server looks the same after it has refused a rival, but votes for it the next time."""
    result = explored("gives-in", ELECTION, means)
    assert result.findings[0].violation.property == "VoteOncePerTerm"


def test_merging_is_verified_on_fifo_links_too():
    result = explored("gives-in", Bounds(max_log=0, heartbeats=False), network="fifo")
    assert (result.verdict, result.engine) == ("conforms", "symbolic")  # no request comes twice
    assert "merging followers" in ruled_out(result)


@pytest.mark.parametrize(
    ("variant", "bounds", "violated"),
    [
        ("s3-votes-twice", ELECTION, "VoteOncePerTerm"),
        ("keeps-votes", Bounds(max_term=3, max_log=0, heartbeats=False), "ElectionSafety"),
        ("fails-on-old-votes", TWO_ELECTIONS, "Totality"),
    ],
)
def test_a_bug_behind_a_wrong_guess_is_found(variant, bounds, violated):
    assert explored(variant, bounds).findings[0].violation.property == violated


def test_a_dropped_message_still_tests_the_rules():
    """The server ignores all messages of old terms, so the search delivers none."""
    assert "stale_message" in explored("ignores-old", TWO_ELECTIONS).exploration.reached


@pytest.mark.parametrize(("terms", "is_tested"), [(1, False), (2, True)])
def test_two_terms_test_the_commit_of_an_older_entry(terms, is_tested):
    result = explored("plain", Bounds(servers=2, max_term=terms, values=1))
    assert ("COMMIT-CURRENT-TERM" not in result.vacuous) == is_tested


def test_without_a_bound_on_terms_two_are_explored(capsys):
    bounds = "--servers", "2", "--values", "1"
    assert run(["conform", "explore", *bounds, UNREPORTED, "--", *LEFTOVERS]) == 0
    assert "terms up to 2" in capsys.readouterr().out
