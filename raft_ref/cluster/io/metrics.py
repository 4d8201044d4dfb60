"""The Prometheus metrics of one live Raft server, such as its steps and the duration of its writes.

The server's parts count into one `ServerMetrics`. It answers Prometheus through `metrics_server`,
and supplies totals for the Redis command ``INFO``. Counting is on the path of every request, so the
counters are plain numbers, which are converted only when they are collected.
"""

import asyncio
import time
from bisect import bisect_left
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from itertools import accumulate

from prometheus_client import CollectorRegistry, Gauge, Metric
from prometheus_client.core import CounterMetricFamily, HistogramMetricFamily
from prometheus_client.registry import Collector

from raft_ref.cluster.io.metrics_server import serve_metrics
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.server import Server

_SECONDS = (0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5)


@dataclass(slots=True)
class EventCounter:
    """A counter. Only the event loop uses it, so it needs none of the locks of the library's."""

    text: str
    value: int = 0

    def inc(self, amount: int = 1) -> None:
        """Count events."""
        self.value += amount


@dataclass(slots=True)
class Durations:
    """A histogram of seconds, likewise without locks."""

    text: str
    total: float = 0.0
    counts: list[int] = field(default_factory=lambda: [0] * (len(_SECONDS) + 1))

    def observe(self, seconds: float) -> None:
        """Add a duration."""
        self.total += seconds
        self.counts[bisect_left(_SECONDS, seconds)] += 1


class ServerMetrics(Collector):
    """The metrics of one server. Gauges read its state when they are requested."""

    def __init__(self, server: Server) -> None:
        self._registry = CollectorRegistry()
        self._created = time.time()
        self._counters: dict[str, EventCounter] = {}
        self._histograms: dict[str, Durations] = {}
        self.steps = self._counter("steps", "Steps that the server took.")
        self.sent = self._counter("frames_sent", "Frames sent to other servers.")
        self.dropped = self._counter("frames_dropped", "Frames dropped because a queue was full.")
        self.rejections = self._counter(
            "append_entries_rejected", "AppendEntries of this server that others rejected."
        )
        self.malformed = self._counter(
            "frames_malformed", "Malformed frames received; each closed its connection."
        )
        self.untrusted = self._counter(
            "connections_untrusted", "Connections between servers that failed authentication."
        )
        self.refused = self._counter(
            "requests_refused", "Requests of clients refused because too many were open."
        )
        self.snapshots_written = self._counter("snapshots_written", "Snapshots that it has taken.")
        self.snapshots_received = self._counter("snapshots_received", "Snapshots from leaders.")
        self.snapshot_failures = self._counter(
            "snapshot_failures", "Snapshots that could not be written, read or received."
        )
        self.save_seconds = self._histogram("save_seconds", "Time to make a change durable.")
        self.handle_seconds = self._histogram("handle_seconds", "Time to handle a batch of inputs.")
        self.encode_seconds = self._histogram("encode_seconds", "Time to encode a frame.")
        self.decode_seconds = self._histogram(
            "decode_seconds", "Time to decode and validate a frame."
        )
        self.request_seconds = self._histogram(
            "request_seconds", "Time from a request of a client to its reply."
        )
        self._registry.register(self)
        self._add_gauges(server)

    def totals(self) -> Mapping[str, float]:
        """Counts, and total times in seconds, since the server has started, for ``INFO``."""
        times = ("save_seconds", "handle_seconds", "encode_seconds", "decode_seconds")
        return {
            "saves": float(sum(self.save_seconds.counts)),
            "steps": float(self.steps.value),
            "snapshots_written": float(self.snapshots_written.value),
            "snapshots_received": float(self.snapshots_received.value),
            "rejections": float(self.rejections.value),
        } | {name: self._histograms[name].total for name in times}

    def collect(self) -> Iterator[Metric]:
        """The counters and histograms, as the registry asks for them."""
        for name, counter in self._counters.items():
            yield CounterMetricFamily(
                f"raft_{name}", counter.text, counter.value, created=self._created
            )
        bounds = [*(str(float(each)) for each in _SECONDS), "+Inf"]
        for name, each in self._histograms.items():
            buckets = list(zip(bounds, accumulate(each.counts), strict=True))
            family = HistogramMetricFamily(f"raft_{name}", each.text, buckets, each.total)
            family.add_sample(f"raft_{name}_created", {}, self._created)
            yield family

    async def serve(self, address: Address) -> asyncio.Server:
        """Serve the metrics over HTTP. Raises `OSError` if the address is not available."""
        return await serve_metrics(address, self._registry)

    def _counter(self, name: str, text: str) -> EventCounter:
        return self._counters.setdefault(name, EventCounter(text))

    def _histogram(self, name: str, text: str) -> Durations:
        return self._histograms.setdefault(name, Durations(text))

    def _add_gauges(self, server: Server) -> None:
        gauges = {
            "term": ("The current term.", lambda: server.state.current_term),
            "is_leader": ("1 if the server is leader.", lambda: server.is_leader),
            "commit_index": ("The last committed index.", lambda: server.state.commit_index),
            "last_index": ("The last index of the log.", lambda: server.state.log.last_index),
            "snapshot_index": (
                "The last compacted index.",
                lambda: server.state.log.snapshot_index,
            ),
            "voters": ("The number of voters.", lambda: len(server.replica.members.voters)),
            "open_requests": ("Requests without a reply yet.", lambda: server.open_requests),
        }
        for name, (text, read) in gauges.items():
            Gauge(f"raft_{name}", text, registry=self._registry).set_function(read)
