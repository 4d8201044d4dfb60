"""Tells a user why the check of a Python Raft is slow, if one function takes most of the time.

`slow_part` is a small sampling profiler. It runs a separate cluster for a few heartbeats, and
returns a sentence for the report. `serving` calls it only if the first trial run has taken long.
"""

import signal
import traceback
from collections import Counter
from contextlib import suppress
from time import process_time
from types import FrameType

from raft_ref.aio import timers
from raft_ref.aio.errors import is_installed, is_ours
from raft_ref.aio.machine import Setup
from raft_ref.aio.trial import elect, exchange, spare_cluster

_SLOW_SECONDS = 0.002
_SAMPLE_SECONDS = 0.001
_HEARTBEATS = 3
_OBSERVERS = "state", "applied_state", "last_included", "entry", "decode"


def slow_part(setup: Setup) -> str:
    """A sentence on where the time of an event goes; empty unless one part makes events slow."""
    samples = Counter[str]()
    name = setup.server_type.__name__
    methods = (getattr(setup.server_type, each, None) for each in _OBSERVERS)
    observers = {getattr(each, "__code__", None) for each in methods}

    def sample(_: int, frame: FrameType | None) -> None:
        frames = [it for it, _ in traceback.walk_stack(frame) if not is_ours(it.f_code.co_filename)]
        frames = [each for each in frames if each.f_code.co_name != "<module>"]
        if observer := next((each for each in frames if each.f_code in observers), None):
            samples[f"{name}.{observer.f_code.co_name}(), which runs often: read only memory"] += 1
        elif own := next((it for it in frames if not is_installed(it.f_code.co_filename)), None):
            file = own.f_code.co_filename.rpartition("/")[2]
            samples[f"{own.f_code.co_name}() of {file}, and the libraries that it calls"] += 1
        else:
            samples[""] += 1

    with suppress(Exception), spare_cluster(setup) as cluster:  # the check reports a failure
        if (leader := elect(cluster)) is None:
            return ""
        before = signal.signal(signal.SIGPROF, sample)
        start = process_time()
        signal.setitimer(signal.ITIMER_PROF, _SAMPLE_SECONDS, _SAMPLE_SECONDS)
        try:
            for _ in range(_HEARTBEATS):
                leader.run(timers.heartbeat_timeout)
                exchange(cluster, leader)
        finally:
            signal.setitimer(signal.ITIMER_PROF, 0)
            signal.signal(signal.SIGPROF, before)
        # A heartbeat consists of the leader's timeout, and a request and a reply per follower.
        seconds = (process_time() - start) / _HEARTBEATS / (2 * len(cluster) - 1)
        total = samples.total()
        del samples[""]
        # Only a part that takes more than a third of the time is named.
        if seconds > _SLOW_SECONDS and 3 * max(samples.values(), default=0) > total:
            [(part, count)] = samples.most_common(1)
            return f"an event takes {1000 * seconds:.0f} ms, {count / total:.0%} of it in {part}"
    return ""
