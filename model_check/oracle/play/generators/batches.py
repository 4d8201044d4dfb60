"""Random runs in batches. A batch has its own seed, so any worker can generate any batch."""

from __future__ import annotations

import random
from collections.abc import Collection
from itertools import islice
from typing import Literal, TypeAlias, assert_never

from model_check.oracle.play.generators.elections import election_runs
from model_check.oracle.play.generators.membership import membership_runs
from model_check.oracle.play.generators.partitions import partitioned_runs
from model_check.oracle.play.generators.reads import read_runs
from model_check.oracle.play.generators.snapshots import snapshot_runs
from model_check.oracle.play.generators.walks import random_walks
from model_check.raft.system import RaftAction

RandomKind: TypeAlias = Literal[
    "random", "partitions", "elections", "snapshots", "reads", "membership"
]

BATCH = 50
"""The number of runs of a full batch."""


def random_runs(
    kind: RandomKind,
    servers: int,
    features: Collection[str] = (),
    *,
    voters: int | None = None,
    seed: int = 0,
    batch: int = 0,
    count: int = BATCH,
) -> list[list[RaftAction]]:
    """The first ``count`` runs of this batch, always the same for the same ``seed``.

    If only some servers are ``voters`` at the start, runs without changes take place among those.
    """
    chance = random.Random(f"{seed}, {batch}")  # noqa: S311 - no secret
    voters = voters or servers
    match kind:
        case "random":
            runs = random_walks(voters, chance)
        case "partitions":
            runs = partitioned_runs(voters, features, chance)
        case "elections":
            runs = election_runs(voters, features, chance)
        case "snapshots":
            runs = snapshot_runs(voters, features, chance)
        case "reads":
            runs = read_runs(voters, features, chance)
        case "membership":
            runs = membership_runs(servers, voters, features, chance)
        case _:
            assert_never(kind)
    return [*islice(runs, count)]
