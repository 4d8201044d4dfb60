"""Which goals get a second attempt, with more instances of the laws."""

from model_check.proof.core.goals import CoreGoal
from model_check.proof.core.queries import GoalQueries
from model_check.proof.interpreter.terms import TRUE, ZERO
from tests.proof.interpreter.test_interpreter import interpreted


def test_a_goal_gets_more_instances_only_once_its_batch_is_split():
    _, end = interpreted(
        lambda n, xs, ids: len(ids) == sum(it > n for it in ids) + sum(it <= n for it in ids)
    )
    goals = [CoreGoal("invariant", name, TRUE, end.value) for name in ("one", "other")]
    queries = GoalQueries("z3", 0, ZERO, persists=True)
    assert [*queries.open_batches(goals)] == [goals]
    assert [*queries.open_goals([goals])] == []
