"""The simulators in Rust and Java pass the tests that Go's passes on each commit."""

import pytest

from tests.integration.simulation.skeletons import faulty_java, faulty_rust

pytest.register_assert_rewrite("tests.integration.simulation.test_planted_faults")

from tests.integration.simulation.test_planted_faults import *  # noqa: E402, F403

pytestmark = pytest.mark.slow("adapters")


@pytest.fixture(scope="module", params=[faulty_rust, faulty_java], ids=["rust", "java"])
def faulty(request, tmp_path_factory):
    return request.param(tmp_path_factory.mktemp("skeleton"))
