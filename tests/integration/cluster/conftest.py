from contextlib import nullcontext

import pytest

from tests.support.live_servers import managed_servers
from tests.support.slow import is_slow


@pytest.fixture(scope="module", autouse=True)
def _managed_servers(request):
    with nullcontext() if is_slow(request) else managed_servers():
        yield
