"""The prover on the mechanical mutants of the core that are known to break a rule of safety."""

from __future__ import annotations

import re

import pytest

from model_check.proof.core.prove import prove_core
from model_check.proof.core.subject import ProofSubject
from spec.rules import RULES_BY_ID
from tests.detection.mutants import core_mutants
from tests.detection.record import HELD_OUT, read
from tests.spec.test_proof_core import ALL

OTHER_FEATURES = re.compile(
    r"lease|member|follower_reads|reconfiguration|disk|outgoing|configuration_index", re.IGNORECASE
)


def is_within(line):
    """Whether plain ``check`` has seen it break a rule of safety, and the change is not about a
    feature that is off in the proof."""
    harm, change = line.harm.get("check"), line.change
    rule = harm and RULES_BY_ID.get(harm.violated)
    is_other = rule and (rule.serves_liveness or rule.group in ("membership", "lease", "disk"))
    about = f"{change.file} {change.function} {change.before}".replace("members(config", "")
    return harm is not None and not is_other and not OTHER_FEATURES.search(about)


KEYS = {each.key for each in read(HELD_OUT) if is_within(each)}
MUTANTS = {each.key: each for each in core_mutants("held-out") if each.key in KEYS}
SAFE = {
    "obeys": "an election on a stale TimeoutNow is safe, and TERM-ADOPT no longer forbids it",
    "restart": "to keep the commit index does harm only if configurations take effect on apply",
}
"""By function: why its mutants are proved, although they are recorded as harmful."""


@pytest.mark.parametrize("key", MUTANTS)
def test_a_harmful_mutant_is_not_proved(key, tmp_path):
    proof = prove_core(ProofSubject(MUTANTS[key].written(tmp_path)), ALL, jobs=1)
    assert (proof.verdict == "proved") == (MUTANTS[key].change.function in SAFE)
