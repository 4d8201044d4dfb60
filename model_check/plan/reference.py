"""Finds gaps in the coverage of a check, by comparing it with a short search on the reference Raft.

A *situation* is a class of steps, such as "a leader gets a vote request of a later term". If
raft-ref's own Raft, the *reference*, easily reaches one that the Raft under test never did, the
report lists that situation as untested.
"""

from model_check.plan.verdict import PlanResult
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.situations import Situation
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.guided.search import GuidedSearch
from model_check.support.deadline import Deadline
from spec.rules import RULES_BY_ID

STEP_SHARE = 0.04
"""The length of the search on the reference, as a share of the steps taken on the subject."""
MIN_OCCURRENCES = 3
"""How often the reference must reach a situation, so that a miss is hardly chance."""


def missed_situations[CounterexampleT](
    result: PlanResult[CounterexampleT], deadline: Deadline
) -> tuple[Situation, ...]:
    """Return the situations that the reference often reaches with the subject's features, and the
    subject has not reached; the most frequent first.

    Raises:
        OutOfTime: at the deadline.
    """
    subject = result.subject
    if subject.is_reference or subject.why_unsearchable:
        return ()
    setup = Setup(
        bounds=Bounds(servers=subject.fixed_servers or Bounds().servers),
        properties=(),
        ignored=frozenset(RULES_BY_ID),
        network=subject.network,
    )
    # An adapter cannot turn its features off. For a core, each run draws some of them.
    required = subject.features if subject.kind == "adapter" else frozenset()
    servers = CoreServers(setup, Swarm(features=subject.features, required=required))
    search = GuidedSearch(servers, str(subject.seed), deadline.check)
    search.violating_run(int(STEP_SHARE * result.steps))
    counted = search.coverage.situations.most_common()
    return tuple(
        situation
        for situation, count in counted
        if count >= MIN_OCCURRENCES and situation not in result.situations
    )
