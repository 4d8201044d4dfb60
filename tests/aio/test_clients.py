"""The kit's reports of writes, reads, state machines and snapshots."""

from textwrap import dedent

import pytest

from tests.aio.driver import ROOT, AdapterError, driving, driving_source

pytestmark = pytest.mark.expensive
STORE = ROOT / "tests/peers/asyncio_kv"
THREADED_STORE = ROOT / "tests/peers/threaded_raft/store.py"


@pytest.fixture(scope="module")
def threaded(tmp_path_factory):
    with driving(tmp_path_factory.mktemp("store"), THREADED_STORE) as driver:
        yield driver


def driving_store(directory, source):
    start = f"import sys\nsys.path.insert(0, {str(STORE)!r})\nfrom check import *\n"
    (directory / "mine.py").write_text(f"{start}{dedent(source)}\nserve(Mine)\n")
    return driving(directory, "mine.py")


def test_a_pass_names_what_is_left_out(tmp_path):
    with driving_source(tmp_path, "Mine = Calls") as driver:
        init = driver.init()
    assert "features" not in init
    assert init["left_out"][:5] == [
        "replies to writes (add client_write)",
        "reads (add client_read)",
        "applying (add applied_state)",
        "snapshots (add last_included)",
        "membership changes (write an adapter)",
    ]


def test_a_dict_alone_leaves_out_what_it_hides(tmp_path):
    with driving(tmp_path, STORE / "check.py", "Plain") as driver:
        assert driver.init()["left_out"][1:3] == [
            "applying twice in a row (call report_applied)",
            "deletions (add client_delete)",
        ]


@pytest.mark.parametrize("view", ["KeyValue", "Sentinel", "Indexed"])
def test_a_follower_catches_up_by_a_snapshot_in_chunks(tmp_path, view):
    with driving(tmp_path, STORE / "check.py", view, "chunk=10") as driver:
        driver.init()
        driver.event("election_timeout", 1)
        driver.settle()
        assert driver.event("propose", 2, command="v9")["answers"][0]["outcome"] == "refused"
        driver.event("propose", 1, command="v1")
        driver.deliver(1, to=2)
        reply = driver.deliver(2, to=1)
        assert reply["answers"] == [{"command": "v1", "outcome": "committed"}]
        assert (reply["state"]["snapshot_index"], reply["state"]["log"]) == (2, [])
        driver.in_flight.clear()
        assert driver.event("read", 1, read=1)["state"]["reads"]["pending"] == [1]
        chunk = driver.deliver(1, to=3)
        assert chunk["messages"][0]["fields"] == {"term": 1, "success": True, "match_index": 0}
        driver.deliver(3, to=1)
        last = driver.deliver(1, to=3)
        assert last["messages"][0]["fields"]["match_index"] == 2
        assert last["key_value"]["contents"] == {"x": "v1"}
        assert driver.deliver(3, to=1)["key_value"]["reads"][0]["value"] == "v1"


@pytest.mark.parametrize("on_request", [False, True])
def test_a_stand_in_for_a_snapshot_of_one_entry_is_no_entry(tmp_path, on_request):
    source = "class Mine(Indexed): pass"
    if on_request:
        source = "STYLE.compact = ''\nclass Mine(Manual, Indexed): pass"
    with driving_store(tmp_path, source) as driver:
        driver.init(**{"raft.snapshot_threshold": "1"})
        driver.event("election_timeout", 1)
        driver.settle()
        if on_request:
            driver.event("compact", 1, index=1)
        state = driver.states[1]
    assert (state["snapshot_index"], state["log"]) == (1, [])


def test_a_slow_reply_to_a_chunk_may_leave_in_a_later_term(tmp_path):
    with driving(tmp_path, STORE / "check.py", "SlowLines", "chunk=10") as driver:
        driver.init()
        driver.event("election_timeout", 1)
        driver.settle()
        driver.event("propose", 1, command="v1")
        driver.deliver(1, 2)
        driver.finish(2)
        driver.deliver(2, 1)
        driver.in_flight.clear()
        driver.event("heartbeat_timeout", 1)
        driver.deliver(1, 3)
        driver.event("election_timeout", 2)
        assert driver.deliver(2, 3)["state"]["current_term"] == 2
        reply = driver.finish(3)[0]["messages"][0]
    assert reply["fields"] == {"term": 1, "success": True, "match_index": 0}
    assert reply["late"]


MISREADINGS = {
    "async def client_write(self, key, value): return {'ok': False}": "return True if",
    "async def client_read(self, key): return None": "raise an exception if",
    "async def client_read(self, key): return False, None": "return the value alone",
    "def applied_state(self): return {'data': self.node.data}": "shows nothing",
    "def entry(self, entry): return entry['term'], None": "no entry shows",
}


def test_a_class_that_misreads_its_raft_is_stopped(tmp_path):
    source = """
    class Mine(KeyValue):
        async def start(self):
            exec(self.options["method"], methods := {})
            self.__class__ = type("Mine", (KeyValue,), methods)
            await KeyValue.start(self)
    """
    with driving_store(tmp_path, source) as driver:
        for method, advice in MISREADINGS.items():
            with pytest.raises(AdapterError, match=f"10: Mine.*{advice}"):
                driver.init(method=method)


@pytest.mark.parametrize(
    ("bug", "steps", "value"),
    [
        (None, 0, "v3"),
        (None, 1, "v3"),
        ("read-before-apply", 0, "v1"),
        ("applied-before-stored", 1, "v1"),
    ],
)
def test_a_read_overtakes_the_thread_that_applies(threaded, bug, steps, value):
    assert threaded.init(**{"bug": bug} if bug else {})["features"] == ["read_index", "key_value"]
    threaded.commit()
    threaded.custom(1, "PreemptApply")

    def round_trip(event, **fields):
        threaded.event(event, 1, **fields)
        threaded.deliver(1, to=2)
        return threaded.deliver(2, to=1)

    assert round_trip("propose", command="v3")["answers"][0]["outcome"] == "committed"
    for _ in range(steps):
        threaded.custom(1, "ThreadResumes")
    replies = [round_trip("read", read=1), *threaded.finish(1)]
    reads = [read for each in replies for read in each.get("key_value", {}).get("reads", ())]
    assert [each["value"] for each in reads] == [value]


@pytest.mark.parametrize(("bug", "value"), [(None, "v3"), ("read-before-apply", "v1")])
def test_a_read_that_polls_overtakes_a_thread_that_polls(threaded, bug, value):
    threaded.init(polls="yes", **{"bug": bug} if bug else {})
    threaded.commit()
    threaded.custom(1, "PreemptApply")
    replies = []
    for event, fields in ("propose", {"command": "v3"}), ("read", {"read": 1}):
        threaded.in_flight.clear()
        threaded.event(event, 1, **fields)
        threaded.deliver(1, to=2)
        replies += [threaded.deliver(2, to=1), threaded.custom(1, "ShortWait")]
    replies += [*threaded.finish(1), threaded.event("heartbeat_timeout", 1)]
    reads = [read for each in replies for read in each.get("key_value", {}).get("reads", ())]
    assert [each["value"] for each in reads] == [value]


def test_a_forwarded_write_is_handled_once(tmp_path):
    with driving(tmp_path, STORE / "check.py", "forwards=yes") as driver:
        driver.init()
        driver.commit()
        driver.event("propose", 2, command="v3")
        forwarded = driver.take(2, to=1)
        first, again = (driver.hand_over(forwarded)["state"]["log"] for _ in range(2))
    assert first == again == [{"term": 1, "command": "v3"}]


def test_an_entry_may_be_applied_just_before_the_commit_index_moves(tmp_path):
    source = """
    class Mine(KeyValue):
        async def handle(self, method, request):
            node = self.node
            if request.get("leader_commit", 0) > node.commit_index:
                node.apply_up_to(min(request["leader_commit"], node.last_index))
                await asyncio.to_thread(int)
            return await super().handle(method, request)
    STYLE.compact = "0"
    """
    with driving_store(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        driver.event("propose", 1, command="v3")
        driver.settle()
        driver.event("heartbeat_timeout", 1)
        replies = driver.deliver(1, to=2), *driver.finish(2)
    shown = [
        (it["state"]["commit_index"], it.get("key_value", {}).get("applied")) for it in replies
    ]
    assert shown == [(2, None), (3, ["v3"])]


def test_a_lease_may_be_longer_if_a_new_leader_waits_for_it(tmp_path):
    source = """
    import time
    STYLE.reads, STYLE.bug = "lease", "lease-too-long"
    class Mine(Plain):
        async def handle(self, method, request):
            if method == "request_vote":
                self.node.heard = 0
            return await super().handle(method, request)
        async def client_write(self, key, value):
            if "waits" in self.options and self.node.term > 1:
                self.since = getattr(self, "since", time.monotonic())
                if time.monotonic() < self.since + 1.5:
                    return False
            return await super().client_write(key, value)
        async def client_read(self, key):
            await asyncio.sleep(0.001)
            return await super().client_read(key)
    """
    with driving_store(tmp_path, source) as driver:
        for options, lease in ({"waits": ""}, 1), ({}, None):
            assert "elections during a lease" in driver.init(**options)["left_out"]
            driver.commit()
            for _ in range(10):
                driver.event("heartbeat_timeout", 1)
            driver.event("read", 1, read=1)
            (read,) = driver.event("heartbeat_timeout", 1)["key_value"]["reads"]
            assert read["lease"] == lease


SOLE = f"""
import sys
sys.path.insert(0, {str(THREADED_STORE.parent)!r})
from store import *

class Mine(KeyValue):
    # Its log discards each entry that a sole server commits.
    def last_included(self):
        index = 0 if self.peers else self.node.commit
        return index, self.node.term_at(index)

    def state(self):
        state = KeyValue.state(self)
        return state._replace(log=state.log[self.last_included()[0] :])

    def client_write(self, key, value):
        self.waiting = getattr(self, "waiting", dict())
        self.waiting[value] = threading.Event()
        if not self.peers and value != "v4":
            self.waiting[value].wait()
        for turn in self.options.get("order", "").split() * (value == "v4"):
            self.waiting[turn].set()
        return KeyValue.client_write(self, key, value)

serve(Mine)
"""


@pytest.mark.parametrize("order", ["v1 v3", "v3 v1"])
def test_a_sole_server_shows_the_entries_that_it_discards_at_once(tmp_path, order):
    (tmp_path / "mine.py").write_text(SOLE)
    with driving(tmp_path, "mine.py") as driver:
        driver.request("init", protocol_version=1, nodes=[1], options={"order": order})
        driver.event("election_timeout", 1)
        driver.finish(1)
        replies = [driver.event("propose", 1, command=it) for it in ("v1", "v3", "v4")]
        logs = (reply["state"]["log"] for reply in [*replies, *driver.finish(1)])
    commands = dict.fromkeys(entry["command"] for log in logs for entry in log)
    assert [*filter(None, commands)] == ["v4", *order.split()]
