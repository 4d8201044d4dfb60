import pytest

from spec.rule_forms import Mismatch
from tests.support.released_keys import only_released_keys


@pytest.fixture(autouse=True)
def _released_keys():
    with only_released_keys("rules", Mismatch, "__init__"):
        yield
