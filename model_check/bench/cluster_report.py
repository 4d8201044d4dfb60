"""The report of ``raft-ref bench cluster``."""

from collections.abc import Sequence
from typing import Annotated, Literal

from msgspec import Meta

from model_check.bench.against_etcd import EtcdComparison
from model_check.bench.catch_up import CatchUp
from model_check.bench.cluster import ClusterMeasurement
from model_check.bench.report import MeasuredReport


class ClusterBenchReport(MeasuredReport, frozen=True, kw_only=True):
    """Live clusters, measured on one machine."""

    command: Literal["bench cluster"] = "bench cluster"
    measurements: Annotated[Sequence[ClusterMeasurement], Meta(min_length=1)]
    catch_up: CatchUp
    etcd: EtcdComparison | None = None
    """With ``--against-etcd``."""
