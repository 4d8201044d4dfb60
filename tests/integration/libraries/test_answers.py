"""The default answers on runs of the libraries show the steps that lead to the consequence."""

from pathlib import Path

import pytest

from tests.support.answers import flat
from tests.support.libraries import run_on


@pytest.fixture(autouse=True)
def _default_answers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("RAFT_REF_VERBOSE", raising=False)


def test_the_steps_lead_from_the_harmful_breach_to_the_harm() -> None:
    path = Path(__file__).with_name("votes-for-a-lost-entry.txt")
    text = flat(run_on("etcd-raft", "conform", "replay", path).stdout)
    assert "21 S3 holds entry 2 of term 1 in memory only" in text
    assert "> 30 S3 " in text
    assert "31 S1 gets a vote request (term 2) from S3" in text
    assert "36 S3 gets a vote (term 2) from S1 (delayed since step 31)" in text


def test_reads_and_old_messages_are_told_apart() -> None:
    text = flat(run_on("raft-rs", "conform", "replay", "repeated-read").stdout)
    assert "S2 gets read 1 " in text
    assert "S1 gets read 1 " in text
    assert "again (a duplicate, sent in step 27)" in text
    assert "(delayed since step 29), answers read 1 " in text
