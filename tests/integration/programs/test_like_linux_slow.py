"""Many random calls have the same results under the supervisor as on Linux."""

import pytest

from tests.support.linux_programs import RANDOM_CALLS, SCRIPT, program_harness, random_results

pytestmark = pytest.mark.slow("programs")


@pytest.mark.parametrize("kind", RANDOM_CALLS)
def test_random_calls_have_the_results_of_linux(tmp_path, kind):
    harness = program_harness(tmp_path / "project", [SCRIPT])
    for seed in range(2, 50):
        real, supervised = random_results(harness, tmp_path, kind, seed)
        assert supervised == real, seed
