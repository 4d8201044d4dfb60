"""Finds out whether a message resets a Raft's election timer, although that timer cannot be read.

The rules on timers need to know, for example, whether a refused vote request has put off an
election. So `is_reset` makes an experiment. It repeats the server's events on two *spare* servers,
copies that are thrown away. One gets the message just before its timeout. If it then starts its
election (*campaigns*) later than the other, the message has reset the timer.

`adapter` reports the result with the step. `sample_timeouts` shows whether timeouts are random.
"""

from contextlib import suppress
from functools import cache, lru_cache
from itertools import islice
from typing import Any

from raft_ref.aio import timers
from raft_ref.aio.loop import INSTANT
from raft_ref.aio.machine import Setup, deliver, spare_machine
from raft_ref.aio.messages import OTHER, REQUESTS
from raft_ref.aio.process import Process
from raft_ref.aio.snapshot import Snapshot

type History = tuple[tuple[Any, ...], ...]
"""The arguments of each `Machine.run` since a server's first start."""

LONGEST_HISTORY = 2
"""Resets are measured only after so few events, since each measurement repeats them twice."""
LAST_TERM = 2
"""Nor are they measured in later terms, whose many different messages would defeat the cache."""
_SAMPLES = 20
# The longest wait for a campaign, in election timeouts.
_PATIENCE = 10


def longest_history(process: Process) -> int:
    """`LONGEST_HISTORY`, or less if a start imports the Raft anew or runs a busy loop."""
    return 1 if process.loop.modules or process.traits.has_busy_loops else LONGEST_HISTORY


@cache
def sample_timeouts(setup: Setup, node: int) -> list[float]:
    """The times from a start to the second campaign, with new seeds until two differ."""
    samples = []
    with suppress(Exception):
        for seed in range(_SAMPLES):
            with spare_machine(setup, node, seed) as machine:
                if any(each.kind == OTHER for each in machine.process.sent):
                    return []  # its timers may begin only when a peer has answered this greeting
                start = machine.process.loop.now
                before = machine.process.state
                has_campaigned = False
                for event in [timers.election_timeout, Process.finish_jobs] * 2:
                    machine.run(event)
                    has_asked = any(each.kind in REQUESTS for each in machine.process.sent)
                    has_campaigned |= has_asked or machine.process.state != before
                if not has_campaigned:  # as if it waits for its peers to connect
                    return []
                samples.append(round(machine.process.loop.now - start, 4))
            if samples[-1] != samples[0]:
                break
        return samples
    return []


@lru_cache(maxsize=1 << 12)
def is_reset(setup: Setup, node: int, history: History, source: int, payload: str) -> bool | None:
    """Whether a message, arriving just before the election, would put it off. None if unclear."""

    def receive(process: Process) -> tuple[Snapshot, list[object]]:
        deliver(process, source, payload)
        process.finish_jobs()
        return process.state, [each.fields for each in process.sent]

    def receive_late(process: Process, ticks: int, time: float) -> bool | None:
        for _ in islice(timers.ticks(process, time - process.loop.now), ticks):
            process.finish_jobs()
        process.loop.now = max(process.loop.now, time - 2 * INSTANT)
        if receive(process) != reaction:  # as a server's vote may depend on the time
            return None
        _, campaign_time = _next_campaign(process)
        delay = campaign_time - time
        # A clear delay is a reset, and one within rounding is none. Anything between is unclear.
        if delay > setup.traits.election_timeout / 3:
            return True
        return False if delay < 10 * INSTANT else None

    with suppress(Exception):  # the check reports the Raft's exceptions, with a run
        given = setup, node, history
        reaction = _on_spare(*given, receive)
        verdict: bool | None = _on_spare(*given, receive_late, *_undisturbed_campaign(*given))
        return verdict
    return None


def _on_spare(setup: Setup, node: int, history: History, *experiment: Any) -> Any:
    """Return the result of the event ``experiment`` on a spare server with this history."""
    with spare_machine(setup, node) as machine:
        for event in history:
            machine.run(*event)
        return machine.run(*experiment)


@lru_cache(maxsize=1 << 12)
def _undisturbed_campaign(setup: Setup, node: int, history: History) -> Any:
    return _on_spare(setup, node, history, _next_campaign)


def _next_campaign(process: Process) -> tuple[int, float]:
    """The number of ticks before the server's next campaign, and the time of that."""
    before = process.state
    process.sent = []
    for number, _ in enumerate(timers.ticks(process, _PATIENCE * process.traits.election_timeout)):
        process.finish_jobs()
        state = process.state
        has_changed = state.term_and_vote != before.term_and_vote or state.role != before.role
        if has_changed or any(each.kind in REQUESTS for each in process.sent):
            return number, process.loop.now
    raise TimeoutError
