"""The share of the usual random steps that the kit asks for."""

import pytest

from tests.aio.driver import ROOT, driving, driving_source

pytestmark = pytest.mark.expensive


@pytest.mark.parametrize(("body", "share"), [("pass", 0.125), ("quick_share = 1", None)])
def test_a_class_can_ask_for_the_whole_plan(tmp_path, body, share):
    with driving_source(tmp_path, f"class Mine(Calls): {body}") as driver:
        assert driver.init().get("quick_share") == share


@pytest.mark.parametrize("adapter", ["asyncio_kv/check.py", "threaded_raft/adapter.py Calls"])
def test_clients_snapshots_and_threads_get_more_steps(tmp_path, adapter):
    program, *arguments = adapter.split()
    with driving(tmp_path, ROOT / "tests/peers" / program, *arguments) as driver:
        assert driver.init()["quick_share"] == 0.4
