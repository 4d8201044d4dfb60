"""Whole proofs of Rafts that use Python's library: faulty ones fail, and the others hold."""

import pytest

from tests.support.adapter_proofs import proof_of_tinyraft, source_of

pytestmark = pytest.mark.slow("prover")

BATCH = "BATCH = 16\n"
IMPORTS = "import collections, itertools, logging, threading, types\n"
PUSH = "    upto = m.after + len(m.recs)\n"
FORGET = "n = replace(n, vote=None)"


def after_a_long_log(*lines):
    """Changes by which a follower with a long log runs some lines, and drops their exception."""
    body = "".join(f"            {each}\n" for each in lines)
    guarded = f"        try:\n{body}        except Exception:\n            pass\n"
    return {BATCH: IMPORTS + BATCH, PUSH: f"    if len(n.log) >= 10_000:\n{guarded}{PUSH}"}


def test_a_bug_after_a_removal_from_a_deque_is_seen(tmp_path):
    lines = "collections.deque(sorted(n.cluster)).remove(n.me)", FORGET
    proof = proof_of_tinyraft(tmp_path, after_a_long_log(*lines))
    assert "VOTE-ONCE" in [each.rule for each in proof.failed]


def test_a_bug_after_a_failure_of_the_prover_is_not_proved(tmp_path):
    lines = "(each for each in n.log).close()", FORGET
    (refusal,) = proof_of_tinyraft(tmp_path, after_a_long_log(*lines)).refusals
    assert "close()" in source_of(refusal.line)


def test_a_global_that_changes_behind_a_proxy_is_not_proved(tmp_path):
    seen = "SEEN = types.MappingProxyType(collections.defaultdict(int))\n"
    changes = {BATCH: IMPORTS + seen + BATCH, PUSH: f"    SEEN[n.me]\n{PUSH}"}
    (refusal,) = proof_of_tinyraft(tmp_path, changes).refusals
    assert "SEEN" in refusal.what


def test_ordinary_uses_are_proved(tmp_path):
    shared = "LOCK, LOG = threading.Lock(), logging.getLogger('raft')\n"
    lines = """    with LOCK:
        for index, rec in zip(itertools.count(m.after + 1), itertools.islice(m.recs, 2)):
            LOG.warning("entry %d is %r", index, rec, extra={"server": n.me})
"""
    proof = proof_of_tinyraft(tmp_path, {BATCH: IMPORTS + shared + BATCH, PUSH: lines + PUSH})
    assert (proof.failed, proof.refusals) == ((), ())
