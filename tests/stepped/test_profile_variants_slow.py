"""The large cases of `tests.spec.test_profile_variants`."""

import pytest

from model_check.cli.main import run
from model_check.stepped.protocol.core import COMMAND

pytestmark = pytest.mark.slow("oracle")


@pytest.mark.parametrize("command", ["conform", "conform play", "conform explore"])
def test_an_adapter_of_another_variant_is_refused(
    command: str, capsys: pytest.CaptureFixture[str]
) -> None:
    options = f"{command} --profile even-quorum --option membership=single --"
    assert run([*options.split(), *COMMAND]) == 2
    assert "is only for fixed members" in capsys.readouterr().err
