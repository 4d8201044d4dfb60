"""The large cases of `tests.proof.test_proof`."""

import pytest

from model_check.cli.main import run
from model_check.proof.core.scope import PROVED_FEATURES
from model_check.proof.prove import EXTENDED_UNSAT_CORES, UNSAT_CORES
from tests.proof.test_proof import validated
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("proofs")


def test_all_properties_are_proved_by_both_solvers(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["prove", "--solver", "both", "--json", "-"]) == 0
    report = validated(capsys.readouterr().out)
    assert len(report["obligations"]) == 2 * (len(UNSAT_CORES) + len(EXTENDED_UNSAT_CORES))
    assert (report["core"]["verdict"], report["core"]["features"]) == ("proved", [*PROVED_FEATURES])


@pytest.mark.parametrize("options", ["--seed 200 --rules-only", *sized([], full=["--seed 100"])])
def test_all_properties_are_proved_with_other_seeds(options: str) -> None:
    """The rules get more seeds than the core, since only their queries have quantifiers."""
    assert run(["prove", *options.split()]) == 0
