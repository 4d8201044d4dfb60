"""``raft-ref cluster demo``: a tutorial in which a cluster loses a leader and replaces a server."""

import textwrap
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

import click

from model_check.output.answer import Answer
from model_check.trace.answer import trace_answer
from model_check.trace.check import check_trace
from model_check.trace.files import read_trace
from raft_ref.cluster.io.client import ClientError, ReplyValue
from raft_ref.cluster.io.local_cluster import LocalCluster, Member, wait_for
from raft_ref.cluster.io.session import SessionClient
from spec.monitor.profiles import profile_named

SERVERS = 3
WRITES = 20
"""Number of writes while one server is down."""

SNAPSHOTS = "\n[snapshots]\nentries = 50\n"
"""Far fewer than by default, so that the new server needs a snapshot."""


def play(directory: Path) -> Answer:
    """Play the tutorial, and return the answer on the traces of the servers.

    Raises:
        ClientError, TimeoutError: if the cluster does not work as it should.
        SettingsError: if the directory cannot be used.
    """
    cluster = LocalCluster(directory, SERVERS, more=SNAPSHOTS)
    with cluster:
        Demo(cluster).play()
    return _judge(cluster)


def _judge(cluster: LocalCluster) -> Answer:
    verdict = check_trace(read_trace(cluster.traces, "raft-ref"), profile=profile_named("strict"))
    answer = trace_answer(verdict, ())
    steps = f"{verdict.matched:,} of {len(verdict.trace.steps):,} steps"
    if answer.is_pass:
        click.echo(f"\nthe traces conform: Raft allows {steps} that the servers took")
    else:
        click.echo(f"\nthe check of the traces is {answer.first_line}")
    return answer


@dataclass
class Demo:
    """The tutorial, on a cluster that has just been started."""

    cluster: LocalCluster
    _start: float = field(default_factory=time.monotonic)

    def play(self) -> None:
        """Play all parts."""
        first = self._elect()
        self._write(first)
        second = self._kill(first)
        self._write_on(second)
        self._restart(first, second)
        self._replace()

    def _elect(self) -> Member:
        self._title("An election")
        self._say(
            f"{SERVERS} servers have started, each in a process of its own. All are followers and "
            "wait for messages from a leader. There is none yet."
        )
        leader = self.cluster.wait_for_leader()
        self._say(
            f"The election timer of {leader} was the first to fire. It became a candidate "
            f"in term {_info(leader, 'term')}, a majority voted for it, and it is leader now "
            "(§5.2)."
        )
        return leader

    def _write(self, leader: Member) -> None:
        self._title("A write")
        one, other = self._others(leader)
        start = time.monotonic()
        self._call(one, "SET", "color", "blue")
        self._say(
            f"A client sent SET color blue to {one}, a follower. It forwarded the command "
            f"to {leader}, which appended it to its log and sent it to the others. The "
            "command was committed when two of three servers had it on disk. The client received "
            f"OK after {(time.monotonic() - start) * 1000:.0f} ms (§5.3)."
        )
        found = self._call(other, "GET", "color")
        self._say(f"GET color at {other}: {_shown(found)}.")

    def _kill(self, leader: Member) -> Member:
        self._title("The leader dies")
        pid = leader.pid
        leader.kill()
        self._say(
            f"{leader} (process {pid}) was killed with kill -9, so it could not tell "
            "anybody. The others just stop receiving messages from it."
        )
        start = time.monotonic()
        second = self.cluster.wait_for_leader()
        self._say(
            f"{time.monotonic() - start:.1f} s later, {second} is leader in term "
            f"{_info(second, 'term')}. Only a server with all committed entries can be elected "
            "(§5.4.1), so no acknowledged write is lost:"
        )
        self._say(f"GET color: {_shown(self._call(second, 'GET', 'color'))}.")
        return second

    def _write_on(self, leader: Member) -> None:
        self._title("Two of three are a majority")
        for number in range(WRITES):
            self._call(leader, "SET", f"key-{number}", str(number))
        self._say(
            f"{WRITES} more writes succeeded with one server down. With two down, nothing could be "
            "committed, and no write would succeed."
        )

    def _restart(self, back: Member, leader: Member) -> None:
        self._title("It comes back")
        back.start()
        wait_for(back.info, f"{back} to answer")
        self._say(
            f"{back} was started again. It found its term, its vote and its log on disk. "
            "All else is lost, so it is a follower now, and its log is behind."
        )
        last = wait_for(lambda: _common_commit_index(back, leader), f"{back} to catch up")
        self._say(
            f"{leader} has sent it the missing entries. Both have applied {last} entries: "
            "the commands of clients, and a first entry from each leader (§8)."
        )
        found = self._call(back, "GET", "color")
        self._say(f"GET color at {back}: {_shown(found)}.")

    def _replace(self) -> None:
        self._title("A server is replaced under load")
        is_over = threading.Event()
        with ThreadPoolExecutor(1) as pool:
            counting = pool.submit(self._count, is_over)
            try:
                new = self._add()
                self._remove_leader()
            finally:
                is_over.set()
        count, longest = counting.result()
        found = _shown(self._call(new, "GET", "counter"))
        if found != str(count):
            raise ClientError(f"ERR the counter is {found} after {count} increments")
        self._say(
            f"The client has counted to {count}, and GET counter at {new} gives {found}: nothing "
            f"was lost or applied twice. Its longest wait was {longest * 1000:.0f} ms."
        )

    def _count(self, is_over: threading.Event) -> tuple[int, float]:
        """Increment a counter until the end; returns how often, and the longest latency."""
        count = 0
        longest = 0.0
        with SessionClient(self.cluster.addresses) as client:
            while not is_over.wait(0.005):
                start = time.monotonic()
                client.incr("counter")
                count = count + 1
                longest = max(longest, time.monotonic() - start)
        return count, longest

    def _add(self) -> Member:
        leader = self.cluster.wait_for_leader()
        self._say("A client now increments a counter all the time, in a session (§8).")
        wait_for(lambda: _info(leader, "snapshot_index") not in "0?", "a snapshot")
        self._say(
            f"{leader} has written a snapshot of its store, and discarded its log up to entry "
            f"{_info(leader, 'snapshot_index')} (§7)."
        )
        new = self.cluster.new_member()
        new.start()
        self.cluster.admin().add(new.number, new.address)
        self._say(
            f"raft-ref cluster add: {new} is a learner. It gets the log, but has no vote yet."
        )
        wait_for(lambda: str(new.number) in _info(new, "voters").split(), f"the promotion of {new}")
        self._say(f"{new} has received a snapshot and the entries after it, and was promoted (§6).")
        return new

    def _remove_leader(self) -> None:
        old = self.cluster.wait_for_leader()
        self.cluster.admin().remove(old.number)
        wait_for(lambda: not old.is_running, f"{old} to stop")
        self._say(
            f"raft-ref cluster remove: {old}, the leader, has handed over to "
            f"{self.cluster.wait_for_leader()}, which has removed it. Then it stopped by itself."
        )

    def _others(self, leader: Member) -> tuple[Member, Member]:
        one, other = (each for each in self.cluster.members.values() if each is not leader)
        return one, other

    def _call(self, member: Member, *words: str) -> ReplyValue:
        with member.connect() as client:
            return client.call(*words)

    def _title(self, title: str) -> None:
        click.echo(f"\n{title}")

    def _say(self, text: str) -> None:
        seconds = f"{time.monotonic() - self._start:6.1f} s  "
        indent = " " * len(seconds)
        click.echo(textwrap.fill(text, 100, initial_indent=seconds, subsequent_indent=indent))


def _info(member: Member, fact: str) -> str:
    return (member.info() or {}).get(fact, "?")


def _common_commit_index(one: Member, other: Member) -> str | None:
    index = _info(one, "commit_index")
    return index if index != "?" and index == _info(other, "commit_index") else None


def _shown(reply: ReplyValue) -> str:
    return reply.decode() if isinstance(reply, bytes) else str(reply)
