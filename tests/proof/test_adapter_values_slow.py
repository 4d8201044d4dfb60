"""Whole proofs of Rafts that use times, texts, sets and codecs: faulty ones fail, others hold."""

import pytest

from tests.support.adapter_proofs import proof_of_tinyraft, source_of

pytestmark = pytest.mark.slow("prover")

IMPORTS = {"BATCH = 16\n": "import logging, time\nBATCH = 16\n"}
SUBMIT = "def on_submit(n, data):\n"
PUSH = "    upto = m.after + len(m.recs)\n"
SET_OF_PEERS = {"sorted(n.cluster - {n.me})": "n.cluster - {n.me}"}
STATE_MACHINE = {
    "import tinyraft as R": "import collections, logging, time\nimport tinyraft as R",
    "[], False\n\n    def run": """[], False
        self.data, self.counts, self.heard, self.idle = {}, collections.Counter(), 0, 0.0

    def apply(self, command):
        key, found, value = command.partition("=")
        if command.startswith("del "):
            self.data.pop(command[4:], None)
        elif found:
            self.data[key] = self.data.get(key, "") + value
        logging.debug(f"{self.n.me}: {command!r} after {self.idle:.3f} s")

    def run""",
    "        self.armed |= ": """        self.counts[type(event).__name__] += 1
        for e in fx:
            if isinstance(e, R.Deliver):
                self.apply(e.rec.data)
        self.armed |= """,
    "        return self.run(R.Beat())": """        now = time.monotonic()
        if now - self.heard > 0.5:
            self.idle, self.heard = max(self.idle, now - self.heard), now
        return self.run(R.Beat())""",
}


def test_a_time_that_is_divided_by_zero_raises(tmp_path):
    measure = "    if len(n.log) >= 10_000:\n        logging.debug(time.time() / len(m.recs))\n"
    (failed,) = proof_of_tinyraft(tmp_path, IMPORTS | {PUSH: measure + PUSH}).failed
    assert failed.error.startswith("ZeroDivisionError")


def test_a_time_that_is_compared_with_none_takes_the_handler(tmp_path):
    reboot = """    vote = None
    try:
        if time.time() < 4e9 or time.time() > None:
            vote = n.vote
    except TypeError:
        pass
    return Node(n.me, n.cluster, n.term, vote, n.log)"""
    changes = IMPORTS | {"    return Node(n.me, n.cluster, n.term, n.vote, n.log)": reboot}
    assert [each.rule for each in proof_of_tinyraft(tmp_path, changes).failed] == ["RESTART-VOTE"]


def test_a_command_that_is_taken_apart_may_raise(tmp_path):
    parse = "    if data.startswith('set '):\n        _, key, value = data.split()\n"
    (failed,) = proof_of_tinyraft(tmp_path, {SUBMIT: SUBMIT + parse}).failed
    assert failed.error.startswith("ValueError")


def test_a_set_that_looks_sorted_is_refused(tmp_path):
    changes = {"marks[quorum(n) - 1]": "next(iter(set(sorted(marks[: quorum(n)]))))"}
    (refusal,) = proof_of_tinyraft(tmp_path, changes).refusals
    assert "order of a set" in refusal.what
    assert "next(iter(" in source_of(refusal.line)


def test_a_decoder_with_another_codec_is_refused(tmp_path):
    changes = {
        "kind, repr(m),": "kind, repr(m).encode('utf-8').hex(),",
        "eval(payload)": "eval(bytes.fromhex(payload).decode('latin-1'))",
    }
    (refusal,) = proof_of_tinyraft(tmp_path, changes).refusals
    assert "latin-1" in source_of(refusal.line)


@pytest.mark.parametrize("changes", [SET_OF_PEERS, STATE_MACHINE], ids=["peers", "state machine"])
def test_ordinary_uses_are_proved(changes, tmp_path):
    proof = proof_of_tinyraft(tmp_path, changes)
    assert (proof.failed, proof.refusals) == ((), ())
