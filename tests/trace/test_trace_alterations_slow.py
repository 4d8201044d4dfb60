"""The large cases of `tests.trace.test_trace_alterations`."""

import pytest

from model_check.trace.etcd.reader import read as read_etcd
from spec.monitor.profiles import ETCD as ETCD_PROFILE
from tests.support.alterations import ETCD, REASONS_ETCD, reason_for
from tests.support.etcd_traces import random_etcd_trace, written_by_etcd
from tests.trace.test_trace_alterations import (
    LISTING,
    UNCLAIMED_LISTING,
    accepted,
    listed,
    listed_without_claims,
    require_reasons,
)

pytestmark = pytest.mark.slow("traces")


def test_accepted_alterations_of_a_recorded_trace_are_listed_with_reasons() -> None:
    found = list(listed())
    assert found == LISTING.read_text("utf-8").splitlines()
    assert not [line for line in found if line.endswith(": None")]


def test_alterations_that_need_claims_are_listed_with_a_legal_run() -> None:
    found = list(listed_without_claims())
    assert found == UNCLAIMED_LISTING.read_text("utf-8").splitlines()
    assert not [line for line in found if line.endswith(": None")]


def require_reasons_of_etcd(steps: int, seed: int) -> None:
    lines = random_etcd_trace(3, steps, seed)
    for alteration in accepted(lines, read_etcd, ETCD, ETCD_PROFILE):
        assert reason_for(alteration, REASONS_ETCD) is not None, str(alteration)


def test_accepted_alterations_in_the_format_of_etcd_have_reasons() -> None:
    require_reasons_of_etcd(15, 3)


@pytest.mark.parametrize("seed", [0, 1])
def test_accepted_alterations_of_longer_traces_have_reasons(seed: int) -> None:
    require_reasons(60, seed)
    require_reasons_of_etcd(35, seed)


@pytest.mark.parametrize("name", ["interaction_campaign", "interaction_checkquorum"])
def test_accepted_alterations_of_traces_by_etcd_have_reasons(name: str) -> None:
    lines = written_by_etcd(name)
    for alteration in accepted(lines, read_etcd, ETCD, ETCD_PROFILE):
        assert reason_for(alteration, REASONS_ETCD) is not None, str(alteration)
