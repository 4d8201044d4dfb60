"""Rafts that leave parts out, or name them oddly, run without more glue."""

import pytest

from tests.aio.driver import AdapterError, driving_source
from tests.aio.test_threads import driving_threads

pytestmark = pytest.mark.expensive

STYLES = """
class VoteGranted: pass
class VoteDenied: pass
REQUESTS = {
    "owners": lambda m: {{"term": "cTerm", "last_log_term": "cLogTerm"}.get(k, k): m[k] for k in m},
    "position": lambda m: {k.replace("prev_log_index", "start_index"): m[k] for k in m},
    "text": lambda m: {k: json.dumps(m[k]) if k == "entries" else str(m[k]) for k in m},
    "by-index": lambda m: {k: dict(enumerate(m[k])) if k == "entries" else m[k] for k in m},
}
REPLIES = {
    "flag": lambda term, yes: {"term": term, "choice": yes},
    "word": lambda term, yes: {"term": term, "status": "Accepted" if yes else "Rejected"},
    "type": lambda term, yes: {"term": term, "body": VoteGranted() if yes else VoteDenied()},
    "none": lambda term, yes: {"term": term},
}
class Mine(Calls):
    def request(self, peer, method, **arguments):
        shown = REQUESTS.get(self.options["style"].split()[0], dict)(arguments)
        reply = self.call(peer, method, shown, json.dumps(arguments).encode().hex())
        return json.loads(bytes.fromhex(reply["host"]))
    def handle(self, method, shown, data):
        reply = getattr(self.node, method)(**json.loads(bytes.fromhex(data)))
        style = self.options["style"].split()[-1]
        shown = REPLIES.get(style, lambda *_: reply)(*reply.values())
        return shown | {"host": json.dumps(reply).encode().hex()}
"""


def described(driver):
    """The messages of a commit, and of a refused vote."""
    messages = driver.commit()
    driver.event("propose", 1, command="v2")
    driver.event("election_timeout", 2)
    return [(each["kind"], each["fields"]) for each in messages + driver.settle()]


def test_each_style_of_messages_is_read_as_the_usual_one(tmp_path):
    with driving_threads(tmp_path, STYLES) as driver:
        driver.init(style="usual")
        expected = described(driver)
        assert ("RequestVoteReply", {"term": 2, "vote_granted": False}) in expected
        for style in "owners flag", "position word", "text type", "by-index usual":
            driver.init(style=style)
            assert described(driver) == expected, style
        driver.init(style="none")
        assert [each for each in described(driver) if each not in expected] == [
            ("AppendEntriesReply", {"term": term, "success": False, "match_index": 0})
            for term in (1, 1)
        ]


@pytest.mark.parametrize("sentinel", ["[]", "[{'command': 'first'}]"])
def test_an_entry_without_a_term_has_that_of_its_leader(tmp_path, sentinel):
    source = f"""
    class Mine(Calls):
        def entry(self, entry):
            return entry["command"]
        def state(self):
            return super().state()._replace(log={sentinel} + self.node.log)
    """
    with driving_threads(tmp_path, source) as driver:
        assert any("terms in entries" in each for each in driver.init()["left_out"])
        driver.event("election_timeout", 1)
        driver.settle()
        driver.event("propose", 1, command="v1")
        driver.event("heartbeat_timeout", 1)
        driver.take(1, 3)
        driver.settle()
        driver.event("election_timeout", 2)
        driver.settle()
        driver.event("propose", 2, command="v2")
        for _ in range(3):
            driver.event("heartbeat_timeout", 2)
            driver.settle()
        driver.event("restart", 3)
    log = [{"term": 1, "command": "v1"}, {"term": 2, "command": "v2"}]
    assert [state["log"] for state in driver.states.values()] == [log] * 3


def test_the_unset_fields_of_a_heartbeat_are_no_indexes(tmp_path):
    source = """
    class Mine(Calls):
        def request(self, peer, method, **fields):
            for name in fields.keys() & {"prev_log_index", "last_log_index", "leader_commit"}:
                fields[name] -= 1
            if fields.get("entries") == []:
                fields |= {"prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
            return self.call(peer, method, **fields)
        def handle(self, method, **fields):
            if fields.get("entries") != []:
                for name in fields.keys() & {"prev_log_index", "last_log_index", "leader_commit"}:
                    fields[name] += 1
            return super().handle(method, **fields)
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        first = next(each for each in driver.commit() if each["kind"] == "AppendEntries")
    assert [first["fields"][name] for name in ("prev_log_index", "leader_commit")] == [0, 0]


def test_a_raft_may_only_elect_leaders(tmp_path):
    source = """
    class Mine(Calls):
        propose = ThreadedServer.propose
        def state(self):
            return State(self.node.term, bool(self.node.vote), self.node.role[0], None, None)
    """
    with driving_threads(tmp_path, source) as driver:
        declared = driver.init()
        driver.event("election_timeout", 1)
        driver.settle()
    assert (declared["unsupported"], declared["unobservable"]) == (["propose"], ["commit_index"])
    assert (driver.states[1]["role"], driver.states[2]["voted_for"]) == ("leader", 1)


def test_a_server_may_wait_for_peers_that_connect_silently(tmp_path):
    source = """
    import queue
    class Mine(Calls):
        def start(self):
            listener = socket.create_server(self.address(self.id))
            lower = range(1, self.id)
            self.links = {it: socket.create_connection(self.address(it)) for it in lower}
            self.links |= {it: listener.accept()[0] for it in self.peers if it > self.id}
            self.replies = {peer: queue.Queue() for peer in self.peers}
            super().start()
            for peer in self.peers:
                threading.Thread(target=self.read, args=[peer]).start()
        def read(self, peer):
            for line in self.links[peer].makefile():
                if "method" in line:
                    self.links[peer].sendall(self.answer(line) + b"\\n")
                else:
                    self.replies[peer].put(json.loads(line))
        def request(self, peer, method, **arguments):
            self.links[peer].sendall(json.dumps({"method": method, **arguments}).encode() + b"\\n")
            return self.replies[peer].get()
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        driver.event("restart", 2)
        driver.event("heartbeat_timeout", 1)
        assert {each["from"] for each in driver.settle()} == {1, 2, 3}
    assert [state["commit_index"] for state in driver.states.values()] == [1, 1, 1]


def test_the_class_may_reuse_the_names_of_the_kit(tmp_path):
    source = """
    class Mine(Calls):
        def start(self):
            super().start()
            self.peers = self.servers = {0: "first"}
            self.id = self.address = self.node_id = self.state = "mine"
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        driver.commit()
    assert [state["commit_index"] for state in driver.states.values()] == [1, 1, 1]


def test_a_server_may_have_a_second_port_for_clients(tmp_path):
    source = """
    import asyncio
    class Mine(Calls):
        async def start(self):
            await asyncio.start_server(self.serve_client, "localhost", 7000 + self.id)
            await super().start()
        async def serve_client(self, reader, writer):
            command = (await reader.readline()).decode().strip()
            await (super().propose(command) if self.id == 1 else self.submit(1, command))
            writer.close()
        async def submit(self, server, command):
            reader, writer = await asyncio.open_connection("localhost", 7000 + server)
            writer.write(command.encode() + b"\\n")
            assert await reader.read() == b""
        async def propose(self, command):
            await self.submit(self.id, command)
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        driver.event("propose", 2, command="v2")
        driver.settle()
    assert [each["command"] for each in driver.states[1]["log"]][-2:] == ["v1", "v2"]


def test_the_data_of_an_earlier_run_are_hidden_but_not_the_configuration(tmp_path):
    (tmp_path / "saved.json").write_text("7")
    (tmp_path / "settings.json").write_text("{}")
    source = """
    class Mine(Calls):
        def start(self):
            json.load(open("settings.json"))
            super().start()
            if os.path.exists("saved.json"):
                self.node.term = json.load(open("saved.json"))
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
    assert [state["current_term"] for state in driver.states.values()] == [0, 0, 0]


def test_a_mistake_in_the_class_is_no_crash_of_the_raft(tmp_path):
    source = """
    class Mine(Calls):
        def propose(self, command):
            self.node.sumbit(command)
    """
    with driving_threads(tmp_path, source) as driver, pytest.raises(AdapterError) as raised:
        driver.init()
    assert raised.match(r"10: mine.py:\d+ in propose: `self.node.sumbit.*correct Mine.propose")


def test_a_slow_method_is_named(tmp_path):
    source = """
    from raft_ref.aio import serving, slowness
    serving._SLOW_TRIAL = slowness._SLOW_SECONDS = 0
    class Mine(Calls):
        def state(self):
            sum(range(30_000))
            return super().state()
    """
    with driving_threads(tmp_path, source) as driver:
        assert "of it in Mine.state()" in driver.init()["slow"]
