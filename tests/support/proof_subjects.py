"""The subjects of the prover that have membership changes and disks."""

from model_check.proof.core.scope import CHANGE_FEATURES, PROVED_FEATURES
from model_check.proof.core.subject import ProofSubject
from tests.support.rewrites import Rewrite

CHANGES, EVERY_FEATURE = frozenset(CHANGE_FEATURES), frozenset(PROVED_FEATURES)
HEAD, CHAIN = "ApplyTurn at a Leader, with changes", "the step passes on the results of its stages"


def subject_of(function, source, directory):
    return ProofSubject(Rewrite(function, source, "").mutant(directory))
