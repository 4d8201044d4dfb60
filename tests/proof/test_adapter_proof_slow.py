"""Correct Rafts in several styles are proved, and a breach of each kind of rule is not."""

import pytest

from tests.support.adapter_proofs import proof_of, proof_of_tinyraft, source_of
from tests.support.paths import PEERS

pytestmark = pytest.mark.slow("prover")

STYLES = sorted(each.parent.name for each in PEERS.glob("styles/*/adapter.py"))
REBOOT = "n.term, n.vote, n.log)"
BREACHES = {
    "VOTE-ONCE": {"n.vote in (None, m.src)": "(n.vote in (None, m.src) or n.term == 4_097)"},
    "VOTE-UP-TO-DATE": {"and fresh:": "and (fresh or str(m.term) == '777'):"},
    "RESTART-LOG": {REBOOT: "n.term, n.vote, n.log[:10_000])"},
    "FOLLOWER-PREV-MATCH": {"!= m.after_term:": "> m.after_term:"},
    "FOLLOWER-SPLICE-CONFLICT": {
        "n.log[at].term != rec.term:": "rec.data == 'reset' or n.log[at].term != rec.term:"
    },
    "APPEND-COMMIT": {"after + BATCH], n.commit)": "after + BATCH], n.commit + n.term // 1_000)"},
    "APPLY-ORDER": {"range(n.commit, index)": "range(max(n.commit, index - 100), index)"},
    "APPLY-COMMITTED": {"Deliver(i + 1, n.log[i])": "Deliver(i + 1, n.log[i % 256])"},
}


@pytest.mark.parametrize("style", STYLES)
def test_a_correct_raft_is_proved_and_replayed(style):
    proof = proof_of(PEERS / "styles" / style / "adapter.py")
    assert (proof.failed, proof.refusals, proof.uncovered) == ((), (), ())
    assert proof.replayed == proof.paths > 0


@pytest.mark.parametrize("rule", BREACHES)
def test_a_rare_breach_fails_its_rule(rule, tmp_path):
    proof = proof_of_tinyraft(tmp_path, BREACHES[rule])
    assert rule in [each.rule for each in proof.failed]


def test_a_rare_exception_has_its_state_and_its_traceback(tmp_path):
    start = "def on_submit(n, data):\n"
    proof = proof_of_tinyraft(tmp_path, {start: f"{start}    assert n.term != 123_456\n"})
    (failed,) = proof.failed
    assert failed.error == "AssertionError"
    assert failed.example.fields["n.term"] == "123456"
    assert "123_456" in source_of(failed.traceback[-1])


def test_a_clock_may_have_any_value(tmp_path):
    changes = {
        "BATCH = 16\n": "import time\nBATCH = 16\n",
        REBOOT: "n.term, n.vote if time.time() < 4e9 else None, n.log)",
    }
    assert [each.rule for each in proof_of_tinyraft(tmp_path, changes).failed] == ["RESTART-VOTE"]


def test_a_feature_that_is_not_covered_is_named(tmp_path):
    start = "    def restart(self):"
    reads = "    read = read_ready = lambda *_: []\n\n"
    assert proof_of_tinyraft(tmp_path, {start: reads + start}).uncovered == ("reads",)
