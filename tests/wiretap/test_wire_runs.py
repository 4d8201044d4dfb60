"""Wires of correct servers are never accused, and those of bugs are, in every dialect.

``tests/slow/wires`` has the large cases.
"""

from __future__ import annotations

import re
from itertools import islice
from random import Random

import pytest

from model_check.bench.wires import busy_wire
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import kept_actions
from model_check.wiretap import storage
from tests.support.wire_dialects import DIALECTS
from tests.support.wire_runs import Run
from tests.support.wires import (
    CONTROLS,
    accusations,
    judged,
    node_of,
    verdict_on,
)

FIGURE_8 = next(
    name
    for name, each in MUTANTS.items()
    if each.breaks == "COMMIT-CURRENT-TERM" and each.bounds.membership == "none"
)


def test_the_core_is_never_accused():
    verdicts = [verdict_on("core", seed) for seed in range(16)]
    assert {each.verdict for each in verdicts} == {"conforms"}
    for name in verdicts[0].reached:
        assert any(each.reached[name] for each in verdicts), name


@pytest.mark.parametrize("subject", ["general", "general-free", *CONTROLS])
def test_a_safe_departure_is_not_accused(subject):
    verdict = verdict_on(subject, 0, steps=100)
    assert accusations(subject, verdict) == []
    assert verdict.reached["terms"]


@pytest.mark.parametrize("dialect", DIALECTS)
def test_figure_8_is_found_in_every_dialect(dialect):
    random = Random(0)  # noqa: S311 - no secret
    run = Run(node_of(MUTANTS[FIGURE_8].bounds, FIGURE_8)).follow(kept_actions(FIGURE_8), random)
    assert judged(run.wire(dialect)).findings[0].rule == "COMMIT-CURRENT-TERM"


def test_a_proof_may_lie_in_parts_that_have_left_the_memory(monkeypatch):
    monkeypatch.setattr(storage, "BLOCKS_IN_MEMORY", 2)
    records = list(islice(busy_wire(), 3000))
    first = next(each for each in records if each["e"] == "apply")
    for each in records:
        if each["e"] == "apply" and each["v"]["CommandIndex"] == 1:
            each["v"]["Command"] = [1 << 80, "\ud800"]  # only pickle can pack these
    assert judged(records).verdict == "conforms"
    records.append({**first, "v": {"Command": "other", "CommandIndex": 1}})
    (finding,) = judged(records).findings
    assert [each.fields["Command"] for each in finding.messages] == [[1 << 80, "\ud800"], "other"]


def test_a_follower_may_commit_up_to_a_read_index(monkeypatch):
    def judge():
        return verdict_on("read-index-committed", 865021, steps=50)

    assert judge().verdict == "conforms"
    monkeypatch.setattr("model_check.wiretap.judge.READ_INDEX", re.compile("no such method"))
    assert judge().findings[0].rule == "APPLY-COMMITTED"
