"""Drives a cluster of a user's Raft without faults, to learn its `Traits` before the check.

Such a run is a *trial*, and its servers are *spare*: they are thrown away afterwards. `calibration`
and the other trials call `spare_cluster`, `elect` a leader, and `exchange` messages until none is
left. On the way, this module notices messages that the kit cannot read. The check then stops with
advice, since it would otherwise report a correct Raft.
"""

from collections import deque
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from raft_ref.adapter import Unsupported
from raft_ref.aio import timers
from raft_ref.aio.machine import DEFAULT_THRESHOLD, Machine, Setup, deliver, spare_machine
from raft_ref.aio.messages import APPEND, OTHER, REQUESTS, VOTE_REPLY, Message
from raft_ref.aio.process import Process
from raft_ref.aio.snapshot import Snapshot

ROUNDS = 3
_MOST_DELIVERIES = 200


def refuse_unreadable(process: Process, kind: str) -> None:
    """Raise `Unsupported` if the server has sent something unknown in place of ``kind``."""
    written = process.network.streams.written
    unknown = [each.fields["content"] for each in process.sent if each.kind == OTHER]
    unknown += [f"{each.unsent!r:.200}" for each in written]
    if unknown:
        error = process.network.decoder.error
        advice = "return them from decode(self, data), as a dict; None if the data are incomplete"
        if not written and all("call" in each.packet for each in process.sent):
            advice = "put them into a dict where you call or answer self.call() or self.send()"
        raise Unsupported(
            f"the kit recognizes no {kind} in {unknown[-1]}: name its fields in field_names, or "
            f"{advice}{f'. decode() raises {error!r}' if error else ''}"
        )


class NewTrait(Exception):
    """The trial must begin again, with a trait that changes how servers start or are read."""


class NewSleeps(Exception):
    """A handler sleeps at sites that were taken for timers so far."""


@contextmanager
def spare_cluster(setup: Setup, threshold: int = DEFAULT_THRESHOLD) -> Iterator[dict[int, Machine]]:
    """Provide new servers, which have exchanged the messages of their starts."""
    with ExitStack() as stack:
        cluster = {
            each: stack.enter_context(spare_machine(setup, each, 0, threshold))
            for each in setup.nodes
        }
        for machine in cluster.values():
            sent = [each for step in machine.process.steps.finished for each in step.messages]
            # Only greetings: an election that a start has begun is left for `elect`.
            if sent and all(each.kind == OTHER for each in sent):
                exchange(cluster, machine)
        yield cluster


def elect(cluster: dict[int, Machine]) -> Machine | None:
    """Return the first server that wins an election. The others may have to time out before."""
    for machine in [*cluster.values()] * 2:
        machine.run(timers.election_timeout)
        if is_elected(cluster, machine):
            return machine
    return None


def is_elected(cluster: dict[int, Machine], candidate: Machine) -> bool:
    """Return whether a server that has begun an election wins it."""
    process = candidate.process
    exchange(cluster, candidate)
    # The votes may wait in a queue that the Raft polls.
    if process.state.role == "candidate":
        candidate.run(timers.await_poll)
        if candidate.process.state.role == "leader":
            process.traits.polled.add(VOTE_REPLY)
        elif _has_majority(cluster, candidate):
            candidate.run(timers.election_timeout)  # it may count its votes after a long sleep
    return process.state.role == "leader"


def _has_majority(cluster: dict[int, Machine], candidate: Machine) -> bool:
    votes = [each.process.state.term_and_vote for each in cluster.values()]
    return 2 * votes.count((candidate.process.state.current_term, candidate.node)) > len(cluster)


def exchange(cluster: dict[int, Machine], first: Machine) -> list[Message]:
    """Deliver the messages of ``first``, and all that follow from them, to the servers of
    ``cluster``. Return those messages."""
    delivered: list[Message] = []
    in_flight = deque(_take_messages(first))
    traits = first.setup.traits
    for _ in range(_MOST_DELIVERIES):
        if not in_flight:
            break
        source, message = in_flight.popleft()
        if message.peer not in cluster:
            continue
        delivered.append(message)
        receiver = cluster[message.peer]
        before = receiver.process.state
        # Record the sleeps that this delivery begins, in case they delay the reply.
        traits.sleeps.begun = []
        receiver.run(deliver, source, message.payload())
        sent = _take_messages(receiver)
        # A reply names its ``request``. If none has come, see whether a little time brings it.
        if message.kind in REQUESTS and not any(each.request for _, each in sent):
            sent += _late_messages(receiver, before)
            if any(each.request for _, each in sent):
                traits.polled.add(message.kind)
        _check_reply(receiver.process, message, [each for _, each in sent])
        _check_entries(receiver.process, before, message)
        in_flight += sent
    return delivered


def _check_reply(receiver: Process, request: Message, sent: list[Message]) -> None:
    """Refuse an unknown reply, unless the kit has read other replies to such a request. Then it is
    the answer of a handler that has failed, which the check itself must judge."""
    if request.kind not in REQUESTS or (request.kind == APPEND and not request.fields["entries"]):
        return
    if any(each.request for each in sent):
        receiver.traits.answered.add(request.kind)
    elif request.kind not in receiver.traits.answered:
        receiver.sent = sent
        refuse_unreadable(receiver, f"{request.kind}Reply")


def _check_entries(receiver: Process, before: Snapshot, message: Message) -> None:
    """Notice entries that have reached a follower in a form that the kit overlooks, or a log that
    ``state`` hides. The rules would take either for a bug."""
    messages = receiver.outbox.messages
    state = receiver.state
    if message.kind == APPEND and message.fields["entries"] and not receiver.traits.shows_log:
        raise Unsupported(
            "the leader sends entries, but state() gives None for the log: return the log and the "
            "commit index. None is only for a Raft that has no log yet"
        )
    if state.last_index > before.last_index and state.role != "leader" and not messages.has_entries:
        # First try again, and search whole requests for commands. Give up if that fails too.
        if not receiver.traits.hides_entries:
            receiver.traits.hides_entries = True
            raise NewTrait
        shown = message.fields.get("content", f"the last {message.kind}")
        raise Unsupported(
            f"a follower gains entries, but the kit sees none in {shown}: name their field, as in "
            'field_names = {"yours": "entries"}, or return them from decode(self, data)'
        )


def _late_messages(receiver: Machine, before: Snapshot) -> list[tuple[int, Message]]:
    """Wait for the reply to a request, and learn why it is late."""
    traits = receiver.setup.traits
    sent = []
    for _ in range(ROUNDS):
        if traits.sleeps.unclassified():
            raise NewSleeps
        state = receiver.process.state
        receiver.run(timers.await_poll)
        sent += _take_messages(receiver)
        if any(each.request for _, each in sent):
            traits.answers_late |= state.persistent != before.persistent
            break
        if receiver.process.state is state:
            # A server that has done nothing since its start may not be ready yet.
            if state is receiver.process.first_state and not sent and not traits.warm_up:
                receiver.run(_time_warm_up)
                sent += _take_messages(receiver)
            break
    return sent


def _time_warm_up(process: Process) -> None:
    """Notice a new server that answers only after a sleep, in which it waits for its peers."""
    loop = process.loop
    traits = process.traits
    while (timer := loop.next_timer()) and timer.when < process.began + traits.election_timeout:
        loop.advance(timer.when)
        process.finish_jobs()
        if any(each.request for each in process.sent):
            traits.warm_up = loop.now - process.began
            raise NewTrait
        if process.sent:
            return


def _take_messages(machine: Machine) -> list[tuple[int, Message]]:
    machine.run(Process.finish_jobs)
    steps = machine.process.steps.finished
    sent = [(machine.node, each) for step in steps for each in step.messages]
    steps.clear()
    return sent
