"""A Raft with threads commits a command on every transport, and its messages are understood."""

import pytest

from tests.aio.driver import ROOT, driving
from tests.aio.test_threads import driving_threads

THREADED = ROOT / "tests/peers/threaded_raft/adapter.py"
TRANSPORTS = "Stubs Lines XmlRpc Http Flask Grpc Script"
pytestmark = pytest.mark.expensive


@pytest.mark.parametrize("transport", TRANSPORTS.split())
def test_a_command_is_committed_and_survives_a_restart(tmp_path, transport):
    if transport == "Grpc":
        pytest.importorskip("grpc")
    with driving(tmp_path, THREADED, transport) as driver:
        driver.init()
        kinds = {message["kind"] for message in driver.commit()}
        assert kinds == {"RequestVote", "RequestVoteReply", "AppendEntries", "AppendEntriesReply"}
        assert [state["commit_index"] for state in driver.states.values()] == [1, 1, 1]
        assert driver.event("restart", 2)["state"]["log"] == [{"term": 1, "command": "v1"}]
        driver.event("heartbeat_timeout", 1)
        driver.settle()
        assert driver.states[2]["commit_index"] == 1


def test_a_grpc_server_may_start_late_and_a_failed_call_has_its_real_type(tmp_path):
    pytest.importorskip("grpc")
    source = """
    import grpc
    class Mine(Grpc):
        def listen(self):
            time.sleep(0.1)
            super().listen()
        def propose(self, command):
            if command != "v9":
                return
            call = grpc.insecure_channel("127.0.0.1:9002").unary_unary("/Raft/ping")
            try:
                call.future({}).result(0)
            except grpc.FutureTimeoutError:
                try:
                    call({})
                except grpc._channel._InactiveRpcError as error:
                    self.node.term = error.code().value[0]
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        driver.event("propose", 1, command="v9")
        assert driver.event("request_timeout", 1)["state"]["current_term"] == 14
        driver.event("election_timeout", 3)
        assert driver.deliver(3, 2)["messages"][0]["fields"]["vote_granted"]


def test_the_trial_waits_for_a_candidate_that_counts_its_votes_late(tmp_path):
    source = """
    count = Node.count_votes
    def count_later(self):
        def run():
            with self.lock:
                if self.role == "candidate":
                    count(self)
                    self.log.append({"term": self.term, "command": None})
        threading.Timer(0.29, run).start()
    Node.count_votes, Mine = count_later, Calls
    """
    with driving_threads(tmp_path, source) as driver:
        assert driver.init()["features"] == ["noop"]


@pytest.mark.parametrize(("splits", "reads"), [(False, 2), (True, 1)])
def test_with_split_frames_one_read_has_all_frames_that_have_arrived(tmp_path, splits, reads):
    source = f"""
    class Mine(Lines):
        split_frames = {splits}
        def start(self):
            self.may_read = threading.Event()
            threading.Thread(target=self.read).start()
            super().start()
        def read(self):
            connection, _ = socket.create_server(("", 9050 + self.id)).accept()
            self.may_read.wait()
            while data := connection.recv(4096):
                print(data.decode().replace("\\n", ""), flush=True)
        def propose(self, command):
            if command == "send":
                self.out = socket.create_connection((self.address(2)[0], 9052))
                self.out.sendall(b'{{"hello": 0}}\\n')
                self.out.sendall(b'{{"hello": 1}}\\n')
            elif command == "read":
                self.may_read.set()
            else:
                super().propose(command)
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init(output="printed")
        driver.event("propose", 1, command="send")
        driver.settle()
        driver.event("propose", 2, command="read")
    lines = [it for it in (tmp_path / "printed").read_text().splitlines() if "hello" in it]
    assert (len(lines), "".join(lines)) == (reads, '{"hello": 0}{"hello": 1}')
