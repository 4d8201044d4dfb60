"""The Python kit obeys the one model of what Linux leaves open."""

import pytest

from tests.aio.driver import PEER, AdapterError, driving
from tests.aio.test_threads import THREADED, driving_threads
from tests.support.linux_choices import CHOICES, expected

pytestmark = pytest.mark.expensive

STEPS = """
from tests.support import linux_choices
class Mine(Calls):
    def listen(self):
        linux_choices.serve(self.address(self.id))
    def propose(self, command):
        if command == "report":
            return linux_choices.report(self.address(2))
        super().propose(command)
"""


def test_each_step_has_the_result_of_the_model(tmp_path):
    with driving_threads(tmp_path, STEPS) as driver:
        for choice, (_, options) in CHOICES.items():
            (output := tmp_path / "output").write_text("")
            driver.init(output=str(output), **{"raft.directory_order": "by-name"} | options)
            driver.event("propose", 1, command="report")
            driver.settle()
            assert output.read_text().splitlines() == expected(choice), choice


@pytest.mark.parametrize(
    ("transport", "names"),
    [
        ("Calls", []),
        ("Segments", ["directory_order"]),
        ("SendsInParts", ["short_reads", "send_buffer"]),
    ],
)
def test_only_the_choices_that_a_raft_meets_are_drawn(tmp_path, transport, names):
    with driving(tmp_path, THREADED / "adapter.py", transport) as driver:
        assert [it["name"] for it in driver.init().get("settings", ())] == names


def test_a_choice_that_is_switched_off_is_named_and_a_wrong_value_is_refused(tmp_path):
    with driving_threads(tmp_path, "class Mine(Lines): without = ['short_reads']") as driver:
        reply = driver.init()
        assert "settings" not in reply
        assert "short reads (in without)" in reply["left_out"]
        with pytest.raises(AdapterError, match=r"raft\.short_reads is 'yes': give false or true"):
            driver.init(**{"raft.short_reads": "yes"})


def test_the_rest_of_a_short_send_completes_its_message_and_the_step_tells_of_it(tmp_path):
    with driving(tmp_path, THREADED / "adapter.py", "SendsInParts") as driver:
        driver.init(**{"raft.send_buffer": "4096", "raft.short_reads": "true"})
        driver.commit()
        large = {"type": "propose", "command": "v2"}
        replies = [driver.event("custom", 1, name="raft.large_command", argument=2, like=large)]
        replies += [*driver.finish(1), driver.event("heartbeat_timeout", 1), *driver.finish(1)]
        assert "a send takes only 4,096 bytes" in str([it.get("notes") for it in replies])
        assert {it["kind"] for it in driver.settle()} == {"AppendEntries", "AppendEntriesReply"}
        assert [len(it["log"]) for it in driver.states.values()] == [2, 2, 2]


@pytest.mark.parametrize(
    ("careful", "careless"), [("Lines", "WholeMessages"), ("Sockets", "OneSockRecv")]
)
def test_short_reads_break_only_a_task_that_expects_whole_messages(tmp_path, careful, careless):
    with driving(tmp_path, PEER / "adapter.py", careful) as driver:
        driver.init(**{"raft.short_reads": "true"})
        driver.commit()
        assert [it["commit_index"] for it in driver.states.values()] == [1, 1, 1]
    with driving(tmp_path, PEER / "adapter.py", careless) as driver:
        driver.init()
        driver.commit()
        driver.init(**{"raft.short_reads": "true"})
        with pytest.raises(AdapterError, match="13: JSONDecodeError"):
            driver.commit()


def test_a_restart_tells_of_a_listing_that_is_not_by_name(tmp_path):
    with driving(tmp_path, THREADED / "adapter.py", "Segments") as driver:
        for order, is_told in ("reversed", True), ("by-name", False):
            driver.init(**{"raft.directory_order": order})
            driver.event("restart", 1)
            notes = str(driver.event("restart", 1).get("notes"))
            assert ("a listing has the order 000001, 000000" in notes) == is_told
