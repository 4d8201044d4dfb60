"""The tests of ``tests/integration/kits`` in Rust, whose builds are too slow for every commit."""

import pytest

from tests.integration.kits.conftest import play, variants  # noqa: F401
from tests.integration.kits.test_designs import *  # noqa: F403
from tests.integration.kits.test_projects import *  # noqa: F403
from tests.integration.kits.test_world import *  # noqa: F403


@pytest.fixture(scope="session")
def language():
    return "rust"
