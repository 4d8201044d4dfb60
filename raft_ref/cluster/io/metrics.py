"""The counters and histograms of a live server, for Prometheus."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

from raft_ref.cluster.io.metrics_server import serve_metrics
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.server import Server

_SECONDS = (0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5)


class ServerMetrics:
    """The metrics of one server. Gauges read its state when they are requested."""

    def __init__(self, server: Server) -> None:
        self._registry = CollectorRegistry()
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
        self._add_gauges(server)

    def totals(self) -> Mapping[str, float]:
        """Counts, and total times in seconds, since the server has started, for ``INFO``."""
        times = ("save_seconds", "handle_seconds", "encode_seconds", "decode_seconds")
        return {
            "saves": _sample(self.save_seconds, "_count"),
            "steps": _sample(self.steps, "_total"),
            "snapshots_written": _sample(self.snapshots_written, "_total"),
            "snapshots_received": _sample(self.snapshots_received, "_total"),
            "rejections": _sample(self.rejections, "_total"),
        } | {name: _sample(getattr(self, name), "_sum") for name in times}

    async def serve(self, address: Address) -> asyncio.Server:
        """Serve the metrics over HTTP. Raises `OSError` if the address is not available."""
        return await serve_metrics(address, self._registry)

    def _counter(self, name: str, text: str) -> Counter:
        return Counter(f"raft_{name}", text, registry=self._registry)

    def _histogram(self, name: str, text: str) -> Histogram:
        return Histogram(f"raft_{name}", text, registry=self._registry, buckets=_SECONDS)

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


def _sample(metric: Counter | Histogram, suffix: str) -> float:
    """One number of a metric. The registry would search all metrics for it."""
    samples = (sample for family in metric.collect() for sample in family.samples)
    return next(sample.value for sample in samples if sample.name.endswith(suffix))
