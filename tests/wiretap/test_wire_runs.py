"""Wires of correct servers are never accused, and those of bugs are, in every dialect.

``tests/slow/wires`` has the large cases.
"""

from __future__ import annotations

from itertools import islice
from random import Random

import pytest

from model_check.bench.wires import busy_wire
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import kept_actions
from model_check.wiretap import storage
from tests.support.wire_dialects import DIALECTS
from tests.support.wire_runs import Run
from tests.support.wire_scripts import led
from tests.support.wires import (
    CONTROLS,
    accusations,
    judged,
    node_of,
    verdict_on,
    verdicts_with_noise,
    wire_of,
)

FIGURE_8 = next(
    name
    for name, each in MUTANTS.items()
    if each.breaks == "COMMIT-CURRENT-TERM" and each.bounds.membership == "none"
)


def test_the_core_is_never_accused():
    verdicts = [verdict_on("core", seed) for seed in range(24)]
    assert {each.verdict for each in verdicts} == {"conforms"}
    assert any("begins late" in note for each in verdicts for note in each.notes)
    assert any(it.kind == "ack" for each in verdicts for it in each.reading)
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


@pytest.mark.parametrize("is_one_way", [False, True])
@pytest.mark.parametrize("bug", [FIGURE_8, "learner-vote-counted", "joint-commit-by-new-voters"])
def test_a_finding_survives_noise(bug, is_one_way):
    records = wire_of(bug, is_one_way=is_one_way, attempts=1)
    assert judged(records).findings[0].rule == MUTANTS[bug].breaks
    assert verdicts_with_noise(records, 3) == {"violates"}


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


@pytest.mark.parametrize(("method", "verdict"), [("ReadIndex", "conforms"), ("Get", "violates")])
def test_a_follower_may_commit_up_to_a_read_index(method, verdict):
    script = led()
    script.deliver(script.send(1, 0, method, Id=1))
    script.apply(1, 2)
    assert script.verdict().verdict == verdict
