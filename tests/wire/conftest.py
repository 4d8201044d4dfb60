import pytest

from model_check.wire.checks import WireFindings
from tests.support.released_keys import only_released_keys


@pytest.fixture(autouse=True)
def _released_keys():
    with only_released_keys("wire", WireFindings, "add"):
        yield
