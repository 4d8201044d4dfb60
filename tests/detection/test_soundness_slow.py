"""The default trials of `tests.detection.soundness`, as tests."""

import pytest

from tests.detection.soundness import CONTROLS, FIRST_SEED, TOTAL_STEPS, judged, plan
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("soundness")


TRIALS = plan(sized(TOTAL_STEPS // 2, full=TOTAL_STEPS), FIRST_SEED, [None, *CONTROLS])


@pytest.mark.parametrize(
    "trial", TRIALS, ids=lambda trial: f"{trial.seed}-{trial.control or 'core'}"
)
def test_a_correct_raft_gets_no_false_positive(trial):
    steps, violated = judged(trial)
    assert violated == []
    assert steps > 0
