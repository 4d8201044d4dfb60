"""A cycle of a quotient is shown only if the servers really take it, lap after lap."""

import pytest

from model_check.kernel.interning import Memo
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.lasso import LAPS, PathEdge, replayed_lasso
from model_check.liveness.marks import state_marks, step_marks
from model_check.liveness.quotient import ViewQuotient
from model_check.liveness.servers import TimedCore
from model_check.liveness.timing import Stimulus, TimingNetwork
from raft_ref import NodeId

REQUEST = Stimulus("request", 1)


def endless_requests(max_log: int) -> tuple[ViewQuotient, list[PathEdge], list[PathEdge]]:
    """A quotient, a stem in which S1 is elected and gets a request, and a cycle of one request.

    The quotient ignores the length of the logs, which have ``n`` entries before lap ``n``.
    """
    network = TimingNetwork(TimedCore(2, ()), Assumptions(servers=2, max_log=max_log))
    quotient, state = ViewQuotient(network), network.initial()
    path: list[PathEdge] = []
    for stimulus in (Stimulus("change"), Stimulus("timeout", 1), REQUEST, REQUEST):
        (after,) = network.take(state, stimulus)
        marks = state_marks(network, state) | step_marks(network, state, stimulus, after)
        path.append(PathEdge(marks, quotient.representative(after)))
        state = after
    assert path[-1].target == path[-2].target
    return quotient, path[:-1], path[-1:]


@pytest.mark.parametrize(("max_log", "is_shown"), [(2, False), (LAPS, False), (LAPS + 1, True)])
def test_each_lap_must_be_possible_under_the_assumptions(max_log: int, *, is_shown: bool) -> None:
    assert (replayed_lasso(*endless_requests(max_log)) is not None) == is_shown


@pytest.mark.parametrize(
    ("entries", "is_shown"), [(0, False), (1, False), (LAPS, False), (LAPS + 1, True)]
)
def test_whether_a_leader_commits_is_verified_in_the_stem_and_in_the_first_and_last_lap(
    entries: int, *, is_shown: bool
) -> None:
    quotient, stem, cycle = endless_requests(LAPS + 1)
    network, committing = quotient.network, quotient.network.committing

    def stalling(nodes: tuple[int, ...]) -> NodeId | None:
        """Unlike on the path, the leader commits nothing while it has so many entries."""
        return None if network.states(nodes)[0].log.last_index == entries else committing[nodes]

    network.committing = Memo(stalling)
    assert (replayed_lasso(quotient, stem, cycle) is not None) == is_shown


def test_a_lasso_has_the_stem_the_first_lap_and_the_run_of_all_laps() -> None:
    lasso = replayed_lasso(*endless_requests(LAPS + 1))
    assert lasso is not None
    assert [each.stimulus.kind for each in lasso.stem] == ["change", "timeout", "request"]
    assert [each.stimulus for each in lasso.cycle] == [REQUEST]
    assert [each.committing for each in (*lasso.stem, *lasso.cycle)] == [None, 1, 1, 1]
    assert lasso.terms == ((1, 1),) * LAPS
    assert [each.log.last_index for each in lasso.run.last] == [LAPS + 1] * 2
