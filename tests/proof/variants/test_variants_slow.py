"""``raft-ref prove core`` proves the safe variants, and shows a real run for each unsafe twin."""

import re
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.conform.after_proof import runs

pytestmark = pytest.mark.slow("proofs")


@pytest.fixture(autouse=True)
def beside_the_variants(monkeypatch):
    monkeypatch.chdir(Path(__file__).parent)


@pytest.mark.parametrize(
    "core", ["with_fields.py:cached_term", "with_fields.py:true_stamp", "with_messages.py:gossip"]
)
def test_a_safe_variant_is_proved(core, capsys):
    assert run(["prove", "core", "--core", core, "--servers", "3", "--jobs", "1"]) == 0
    assert f"proved: {core} is safe with 3 servers" in capsys.readouterr().out


def test_a_counter_of_votes_is_proved_for_four_servers():
    """Of three servers, a second vote wins at once, so the counter would never matter."""
    assert run(["prove", "core", "--mutant=with_fields.py:count_votes", "--servers", "4"]) == 0


@pytest.mark.parametrize(
    ("option", "rule"),
    [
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


def test_the_search_after_a_failed_proof_fires_the_timers_of_a_variant(monkeypatch, capsys):
    monkeypatch.setattr(runs, "BRIEF_WORK", 0)
    monkeypatch.setattr(runs, "SEARCH_WORK", 30_000)
    core = "--core=with_messages.py:rumour_smuggles_entries"
    assert run(["prove", "core", core, "--servers", "3", "--jobs", "1"]) == 1
    assert re.search("LOG-|CommitStability", capsys.readouterr().out.splitlines()[0])
