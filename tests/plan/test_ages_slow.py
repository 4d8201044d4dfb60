"""The guided runs of the plain check find each bug of `tests.support.age_bugs`."""

import pytest

from model_check.plan.core import CoreSubject
from model_check.plan.plan import plan_of
from model_check.plan.search import RandomRuns
from model_check.support.deadline import Deadline
from tests.support import age_bugs

pytestmark = pytest.mark.slow("ladder")


BUGS = [
    name
    for name, each in vars(age_bugs).items()
    if getattr(each, "__module__", None) == age_bugs.__name__ and not name.startswith("_")
]


@pytest.mark.parametrize("function", BUGS)
def test_a_bug_of_age_is_found(function):
    subject = CoreSubject(mutant=f"{age_bugs.__file__}:{function}")
    searches = (
        each
        for each in plan_of("core", "standard", subject.features)
        if isinstance(each, RandomRuns)
    )
    assert any(subject.run(each, frozenset(), Deadline()).findings for each in searches)
