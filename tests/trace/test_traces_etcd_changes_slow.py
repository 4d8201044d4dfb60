"""The large cases of `tests.trace.test_traces_etcd_changes`."""

import pytest

from tests.trace.test_traces_etcd_changes import events_of, outcome

pytestmark = pytest.mark.slow("traces")


@pytest.mark.parametrize("name", ["v2_add_double_implicit", "v2_replace_leader_stepdown"])
def test_a_trace_may_end_after_any_line(name: str) -> None:
    events = events_of(name)
    assert {outcome(events[:end]) for end in range(12, len(events))} == {"conforms"}
