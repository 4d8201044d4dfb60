import pytest

from tests.support.live_servers import servers_killed_afterwards


@pytest.fixture(autouse=True)
def _no_server_is_left():
    with servers_killed_afterwards():
        yield
