"""The situations that the reference core reaches, to compare another subject's with."""

from __future__ import annotations

from model_check.drive.core import CoreServers, Swarm
from model_check.drive.guided.search import GuidedSearch
from model_check.kernel.deadline import Deadline
from model_check.ladder.subject import F
from model_check.ladder.verdict import PlanResult
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.situations import Situation
from spec.rules import RULES_BY_ID

SHARE = 0.04
"""The core takes this share of the subject's steps."""
OFTEN = 3
"""It must reach a situation so often, so that the subject is unlikely to miss it by chance."""


def missed_situations(result: PlanResult[F], deadline: Deadline) -> tuple[Situation, ...]:
    """The situations that the core often reaches with the subject's features, and the subject has
    not reached; the most frequent first.

    Raises:
        OutOfTime: at the deadline.
    """
    subject = result.subject
    if subject.is_reference:
        return ()
    setup = Setup(
        bounds=Bounds(), properties=(), ignored=frozenset(RULES_BY_ID), network=subject.network
    )
    required = subject.features if subject.kind == "adapter" else frozenset()
    servers = CoreServers(setup, Swarm(features=subject.features, required=required))
    search = GuidedSearch(servers, str(subject.seed), deadline.check)
    search.violating_run(int(SHARE * result.steps))
    counted = search.reach.situations.most_common()
    return tuple(
        each for each, count in counted if count >= OFTEN and each not in result.situations
    )
