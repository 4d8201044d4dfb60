import pytest

from tests.support.live_servers import managed_servers


@pytest.fixture(scope="module", autouse=True)
def _managed_servers():
    with managed_servers():
        yield
