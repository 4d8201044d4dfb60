"""Threads act as real ones, may be preempted, and their failures are reported."""

import subprocess
import sys
from textwrap import dedent

import pytest

from tests.aio.driver import ROOT, AdapterError, driving, driving_source

THREADED = ROOT / "tests/peers/threaded_raft"
pytestmark = pytest.mark.expensive


def driving_threads(directory, source):
    """Drive the class ``Mine`` in ``source``, which sees the names of the example's adapter."""
    head = f"import os, sys, time; sys.path.insert(0, {str(THREADED)!r})\nfrom adapter import *"
    (directory / "mine.py").write_text(f"{head}\n{dedent(source)}\nserve(Mine)\n")
    return driving(directory, "mine.py")


def test_programs_have_the_same_results_as_on_real_threads(tmp_path):
    command = sys.executable, ROOT / "tests/support/thread_programs.py"
    real = subprocess.run(command, capture_output=True, text=True, check=True).stdout  # noqa: S603
    source = """
    from tests.support.thread_programs import results
    class Mine(Calls):
        def propose(self, command):
            if command == "v9":
                print(results(), flush=True)
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init(output="printed")
        driver.event("propose", 1, command="v9")
        for _ in range(9):
            driver.event("election_timeout", 1)
    assert (tmp_path / "printed").read_text().endswith(real)


FAILURES = {
    "spawn(lambda: {}[0])": "13: KeyError",
    "ThreadPoolExecutor().submit(lambda: {}[0])": "13: KeyError",
    "spawn(lambda: os._exit(3))": "the server exits with 3",
    "with A, A: pass": "a lock that it holds itself",
    "spawn(forget).join(); forget()": "did not release before it ended",
    "spawn(lambda: nest(A, B)); nest(B, A)": "2 threads wait for each other",
    "with A: spawn(lambda: nest(A, B)).join()": "2 threads wait for each other",
    "multiprocessing.Process(target=print).start()": r"10: mine.py:\d+ .* threading.Thread instead",
    "socket.create_connection(('127.0.0.1', 1))": r"10: mine.py:\d+ .* no server's address",
    "APP.get('/')(print)": "10: .* that all servers would share. .*import_fresh",
}
HARMLESS = [
    "spawn(sys.exit)",
    "assert spawn(input).isAlive()",
    "close_during(lambda own: select.select([own], [], [], 0.01))",
    "close_during(lambda own: own.recv(1))",
    "spawn(lambda: (_ for _ in ()).throw(ConnectionResetError))",
    "ThreadPoolExecutor().submit(lambda: {}[0]).exception()",
    "A.acquire(); threading.Timer(0.01, getattr(A, 're' + 'lease')).start(); A.acquire()",
    "spawn(first_reader).join(); threading.Timer(0.01, A.release).start(); nest(A, B)",
    "spawn(catch_everything); spawn(exit_at_the_end); spawn(input)",
]


def test_failures_of_threads_are_reported_and_odd_habits_are_not(tmp_path):
    source = """
    import multiprocessing, select
    from concurrent.futures import ThreadPoolExecutor
    from flask import Flask
    APP = Flask("shared")
    A, B = threading.Lock(), threading.Lock()
    threading.Thread.isAlive = threading.Thread.is_alive
    def spawn(function):
        (thread := threading.Thread(target=function)).start()
        return thread
    def nest(outer, inner):
        with outer:
            time.sleep(0.01)
            with inner:
                pass
    def forget(releases=False):
        A.acquire()
        if releases:
            A.release()
    def close_during(wait):
        own, other = socket.socketpair()
        spawn(lambda: wait(own)), time.sleep(0.001), own.close(), other.close()
    def first_reader():
        B.acquire()
        A.acquire()
        B.release()
    def catch_everything():
        while True:
            try:
                time.sleep(1)
            except:
                pass
    def exit_at_the_end():
        try:
            threading.Event().wait()
        finally:
            os._exit(1)
    class Mine(Calls):
        def start(self):
            super().start()
    """
    lines = [*FAILURES, *HARMLESS]
    source = dedent(source) + "".join(
        f"        if self.options['do'] == '{number}':\n            spawn(do_{number})\n"
        for number in range(len(lines))
    )
    source += "".join(f"def do_{number}():\n    {line}\n" for number, line in enumerate(lines))
    with driving_threads(tmp_path, source) as driver:
        for number, expected in enumerate(FAILURES.values()):
            with pytest.raises(AdapterError, match=expected):  # noqa: PT012 - it may take time
                driver.init(do=str(number))
                driver.commit()
        for number in range(len(FAILURES), len(lines)):
            driver.init(do=str(number))
            driver.commit()
            assert driver.event("restart", 1)["state"]["current_term"] == 1


def test_a_crashed_thread_changes_nothing_that_a_lock_guards(tmp_path):
    source = """
    def actor():
        try:
            time.sleep(1000)
        except BaseException:
            with threading.Lock():
                json.stopped_all = True  # a module that all servers share
    class Mine(Calls):
        def start(self):
            assert not hasattr(json, "stopped_all")
            threading.Thread(target=actor).start()
            super().start()
    """
    with driving_threads(tmp_path, f"import json\n{dedent(source)}") as driver:
        driver.init()
        assert driver.event("restart", 1)["state"]["role"] == "follower"


def test_a_lock_may_be_passed_to_another_thread(tmp_path):
    source = """
    class Mine(Calls):
        busy = threading.Lock()
        def propose(self, command):
            self.busy.acquire()
            if self.node.role != "leader":
                return self.busy.release()
            super().propose(command)
            threading.Timer(0.01, self.busy.release).start()
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        driver.event("propose", 1, command="v2"), driver.event("propose", 1, command="v3")
        driver.event("heartbeat_timeout", 1), driver.settle()
        assert len(driver.states[1]["log"]) == 3


def test_the_votes_of_a_raft_without_voted_for_are_those_that_it_sends(tmp_path):
    source = """
    class Mine(Calls):
        def state(self):
            return super().state()._replace(voted_for=None)
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        assert driver.event("election_timeout", 1)["state"]["voted_for"] == 1
        assert driver.deliver(1, 2)["state"]["voted_for"] == 1
        assert driver.event("restart", 2)["state"]["voted_for"] == 1
        state = driver.event("election_timeout", 2)["state"]
        assert (state["current_term"], state["voted_for"], state["role"]) == (2, 2, "candidate")


def test_a_start_includes_a_sleep_in_which_the_server_answers_nothing(tmp_path):
    source = """
    class Mine(Calls):
        def start(self):
            self.node = Node(self.id, self.peers, self.request)
            self.is_up = threading.Event()
            time.sleep(5)
            self.node.start(), self.is_up.set()
        def handle(self, method, **request):
            self.is_up.wait()
            return super().handle(method, **request)
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        driver.event("election_timeout", 1)
        assert driver.deliver(1, 2)["messages"][0]["fields"]["vote_granted"]


def test_a_server_may_start_as_a_candidate_and_wait_for_greetings(tmp_path):
    source = """
    from raft_ref.aio.loop import running
    class Mine(Calls):
        def start(self):
            self.node, greetings = Node(self.id, self.peers, self.request), threading.Semaphore(0)
            self.node.role, self.node.hello = "candidate", greetings.release
            for peer in self.peers:
                self.send(peer, "hello")
            for _ in self.peers:
                greetings.acquire()
            self.node.start()
            print(running().threads.traits.election_timeout)
    """
    with driving_threads(tmp_path, source) as driver:
        assert driver.init(output="printed")["states"][0]["state"]["role"] == "follower"
        assert not driver.init(output="printed").get("election_timeouts")
        driver.settle()
        assert driver.event("election_timeout", 1)["state"]["current_term"] == 1
    assert 0.3 < float((tmp_path / "printed").read_text().split()[0]) < 0.6


def test_entries_under_an_unusual_name_are_found_or_asked_for(tmp_path):
    source = """
    class Mine(Calls):
        def request(self, peer, method, entries=(), **arguments):
            hides = "hidden" in self.options
            batch = repr(entries).encode().hex() if hides else entries
            arguments |= {"batch": batch} if entries else {}
            return self.call(peer, f"/v1/{method}", **arguments)
        def handle(self, method, batch=(), **request):
            if (method := method[4:]) == "append_entries":
                request["entries"] = eval(bytes.fromhex(batch)) if type(batch) is str else batch
            return super().handle(method, **request)
    """
    with driving_threads(tmp_path, source) as driver:
        with pytest.raises(AdapterError, match=r'10: a follower gains entries.*"entries"'):
            driver.init(hidden="")
        driver.init()
        sent = [each["fields"].get("entries") for each in driver.commit()]
        assert [{"term": 1, "command": "v1"}] in sent
        assert [] in sent


def test_a_thread_that_an_import_starts_is_refused(tmp_path):
    source = """
    def tick():
        time.sleep(60)
    threading.Thread(target=tick, daemon=True).start()
    Mine = Calls
    """
    refusal = pytest.raises(AdapterError, match=r"10: .* a thread for tick.*import_fresh")
    with driving_threads(tmp_path, source) as driver, refusal:
        driver.init()


def preempt_everywhere(driver, node):
    for point in range(16):
        driver.custom(node, "Preempt", point)


def test_a_preempted_handler_is_overtaken(tmp_path):
    with driving(tmp_path, THREADED / "adapter.py", "Calls") as driver:
        for bug, grants in ("", [True, False]), ("vote-across-unlock", [True, True]):
            driver.init(**{"bug": bug} if bug else {})
            driver.event("election_timeout", 1), driver.event("election_timeout", 3)
            preempt_everywhere(driver, 2)
            reply = driver.deliver(1, 2)
            if bug:
                assert reply["state"]["due"] == [{"name": "ThreadResumes", "argument": 0}]
                assert "request_vote: a thread is preempted before `with self.lock:`" in str(reply)
            driver.deliver(3, 2), driver.finish(2)
            votes = [each["fields"] for each in driver.in_flight if each["from"] == 2]
            assert [each["vote_granted"] for each in votes] == grants


@pytest.mark.parametrize(
    "between",
    ["with self.other: pass", "time.sleep(0.001)", "self.in_a_thread(lambda: None)"],
    ids=["lock", "sleep", "join"],
)
def test_a_state_within_a_critical_section_is_never_shown(tmp_path, between):
    source = f"""
    def see(self, term):
        if term > self.term:
            self.vote, self.role = self.name, "leader"
            {between}
            self.term, self.vote, self.role = term, None, "follower"
    def in_a_thread(self, function):
        (thread := threading.Thread(target=function)).start(), thread.join()
    Node.see, Node.in_a_thread, Node.other, Mine = see, in_a_thread, threading.Lock(), Calls
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        driver.event("election_timeout", 1)
        preempt_everywhere(driver, 2)
        states = [each["state"] for each in (driver.deliver(1, 2), *driver.finish(2))]
        assert {each["role"] for each in states} == {"follower"}
        assert states[-1]["voted_for"] == 1


def test_a_thread_that_waits_at_its_queue_has_finished_its_step(tmp_path):
    with driving(tmp_path, THREADED / "actor.py") as driver:
        driver.init()
        preempt_everywhere(driver, 2)
        for _ in range(2):
            driver.event("election_timeout", 1), driver.deliver(1, 2)
        steps = [each for each in driver.finish(2) if "continues" in each]
        terms = {
            each["continues"]["message"]["fields"]["term"]: each["state"]["current_term"]
            for each in steps
        }
        assert terms == {1: 1, 2: 2}


def test_an_overdue_election_after_a_new_term_is_a_step_of_its_own(tmp_path):
    source = """
    class Mine(Calls):
        def handle(self, method, **request):
            node, reply = self.node, super().handle(method, **request)
            if request["term"] == 2 and self.id == 1:
                node.timer = threading.current_thread()
                node.timer.cancel = bool
                node.on_timer()
            return reply
    """
    with driving_threads(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        driver.event("election_timeout", 2)
        adoption, election, *_ = driver.deliver(2, 1), *driver.finish(1)
        assert (adoption["state"]["current_term"], adoption["state"]["role"]) == (2, "follower")
        assert election["state"]["current_term"] == 3
        assert election["continues"] == {"type": "election_timeout"}


def test_an_asyncio_raft_may_use_threads(tmp_path):
    source = """
    import threading
    from concurrent.futures import ThreadPoolExecutor
    class Mine(Calls):
        async def propose(self, command):
            loop, pool = asyncio.get_running_loop(), ThreadPoolExecutor()
            command = pool.submit(str, command).result()
            def submit():
                asyncio.run_coroutine_threadsafe(Calls.propose(self, command), loop).result()
            threading.Thread(target=submit).start()
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        driver.commit()
        assert driver.states[3]["commit_index"] == len(driver.states[1]["log"]) > 0
