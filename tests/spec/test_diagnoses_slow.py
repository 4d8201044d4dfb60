"""The large cases of `tests.spec.test_diagnoses`."""

from collections.abc import Iterator

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raft_ref import Apply, NotLeader
from spec.properties import PROPERTIES, RaftStep
from spec.property_forms import HistoryProperty, PairProperty, Property, Step, StepProperty
from tests.spec.test_diagnoses import ENTRIES, EVENTS, SERVERS, STATES
from tests.support.diagnoses import assert_reads_well

pytestmark = pytest.mark.slow("rules")


STEPS = st.builds(
    Step,
    st.integers(1, 3),
    STATES,
    EVENTS,
    STATES,
    st.lists(
        st.builds(Apply, st.integers(1, 3), ENTRIES) | st.builds(NotLeader, st.none() | SERVERS),
        max_size=3,
    ).map(tuple),
)


def violations(item: Property, steps: list[RaftStep]) -> list[str]:
    """All violations of a property in these steps."""
    return [text for text in _verdicts(item, steps) if text is not None]


def _verdicts(item: Property, steps: list[RaftStep]) -> Iterator[str | None]:
    match item:
        case StepProperty():
            yield from (item.violation(step) for step in steps)
        case PairProperty():
            views = [item.view(step.after) for step in steps]
            yield from (item.violation(1, one, 2, other) for one in views for other in views)
        case HistoryProperty():
            memory = item.initial()
            for step in steps:
                fact = item.fact(step)
                memory = memory if fact is None else item.remember(memory, fact)
                yield item.violation(memory)
        case _:
            raise AssertionError(item)


@pytest.mark.parametrize("item", PROPERTIES, ids=lambda item: item.name)
def test_the_explanation_of_any_violation_reads_well(item: Property) -> None:
    explanations: list[str] = []

    @given(st.lists(STEPS, min_size=5, max_size=6))
    @settings(max_examples=150, deadline=None, database=None, derandomize=True)
    def explain(steps: list[RaftStep]) -> None:
        for text in violations(item, steps):
            assert_reads_well(text)
            explanations.append(text)

    explain()
    assert explanations, "no step violated it"
