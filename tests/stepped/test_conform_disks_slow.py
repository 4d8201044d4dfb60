"""The large cases of `tests.stepped.test_conform_disks`."""

import pytest

from tests.stepped import test_conform_disks as small

pytestmark = pytest.mark.slow("oracle")


@pytest.mark.parametrize("writes", [1, 2])
def test_the_core_has_the_same_states_behind_an_adapter(writes):
    small.test_the_core_has_the_same_states_behind_an_adapter(writes, limits={})
