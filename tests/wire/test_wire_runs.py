"""Wires of correct servers never have findings, and those of bugs do, in every dialect.

`.ci/slow wires` has the large cases.
"""

from itertools import islice
from random import Random

import pytest

from model_check.bench.wires import busy_wire
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import kept_actions
from model_check.wire import storage
from tests.support.wire_dialects import DIALECTS
from tests.support.wire_runs import Run
from tests.support.wire_scripts import led
from tests.support.wires import (
    CONTROLS,
    false_positives,
    judged,
    node_of,
    verdict_on,
    verdicts_with_noise,
    wire_of,
)

FIGURE_8 = next(
    name
    for name, mutant in MUTANTS.items()
    if mutant.breaks == "COMMIT-CURRENT-TERM" and mutant.bounds.membership == "none"
)


@pytest.mark.expensive
def test_the_core_gets_no_false_positive():
    verdicts = [verdict_on("core", seed) for seed in range(24)]
    assert {verdict.verdict for verdict in verdicts} == {"conforms"}
    assert any("begins late" in note for verdict in verdicts for note in verdict.notes)
    assert any(reading.kind == "ack" for verdict in verdicts for reading in verdict.reading)
    for name in verdicts[0].reached:
        assert any(verdict.reached[name] for verdict in verdicts), name


@pytest.mark.parametrize("subject", ["general", "general-free", *CONTROLS])
def test_a_safe_deviation_gets_no_false_positive(subject):
    verdict = verdict_on(subject, 0, steps=100)
    assert false_positives(subject, verdict) == []
    assert verdict.reached["terms"]


@pytest.mark.parametrize("dialect", DIALECTS)
def test_figure_8_is_found_in_every_dialect(dialect):
    random = Random(0)  # noqa: S311 - no secret
    run = Run(node_of(MUTANTS[FIGURE_8].bounds, FIGURE_8)).follow(kept_actions(FIGURE_8), random)
    assert judged(run.wire(dialect)).findings[0].rule == "COMMIT-CURRENT-TERM"


@pytest.mark.expensive
@pytest.mark.parametrize("is_one_way", [False, True])
@pytest.mark.parametrize("bug", [FIGURE_8, "learner-vote-counted", "joint-commit-by-new-voters"])
def test_a_finding_survives_noise(bug, is_one_way):
    records = wire_of(bug, is_one_way=is_one_way, attempts=1)
    assert judged(records).findings[0].rule == MUTANTS[bug].breaks
    assert verdicts_with_noise(records, 3) == {"violates"}


def test_a_proof_may_lie_in_parts_that_have_left_the_memory(monkeypatch):
    monkeypatch.setattr(storage, "BLOCKS_IN_MEMORY", 2)
    records = list(islice(busy_wire(), 3000))
    first = next(record for record in records if record["e"] == "apply")
    for record in records:
        if record["e"] == "apply" and record["v"]["CommandIndex"] == 1:
            record["v"]["Command"] = [1 << 80, "\ud800"]  # only pickle can pack these
    assert judged(records).verdict == "conforms"
    records.append({**first, "v": {"Command": "other", "CommandIndex": 1}})
    (finding,) = judged(records).findings
    assert [record.fields["Command"] for record in finding.messages] == [
        [1 << 80, "\ud800"],
        "other",
    ]


@pytest.mark.parametrize(("method", "verdict"), [("ReadIndex", "conforms"), ("Get", "violates")])
def test_a_follower_may_commit_up_to_a_read_index(method, verdict):
    script = led()
    script.deliver(script.send(1, 0, method, Id=1))
    script.apply(1, 2)
    assert script.verdict().verdict == verdict
