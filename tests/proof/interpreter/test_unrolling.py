"""For small inputs, an unrolled term has the value of the original."""

from bisect import bisect_left

import pytest

from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.terms import INDEXES, TRUE, variable
from model_check.proof.interpreter.unrolling import Unrolling
from model_check.proof.interpreter.values import Stretch, SymSequence, set_of
from tests.proof.interpreter.test_interpreter import ELEMENT, MEMBER, SIZE, N, interpreted

INPUTS = [
    (0, (), ()),
    (1, (2,), (1,)),
    (2, (1, 2, 3), (0, 2)),
    (3, (3, -1, 3), (0, 1, 2)),
    (3, (0, 1, 2), (2,)),
]


def searches(n, xs, ids):
    first = next((x for x in xs if x > n), 9)
    return bisect_left(range(len(xs)), n, key=lambda at: xs[at]), max(xs, default=9), first


def counts(n, xs, ids):
    return len(ids), sum(x for x in xs if x in ids), n in xs, max(ids, default=9)


def loops(n, xs, ids):
    forward = backward = 1
    for x in xs:
        forward = 2 * forward + x
    for x in reversed(xs):
        backward = 2 * backward + x
    while n > 0:
        n, forward = n - 1, 2 * forward
    return forward, backward


@pytest.mark.parametrize("function", [searches, counts, loops])
def test_an_unrolled_result_is_that_of_python(function):
    key = variable(INDEXES)
    sequence = SymSequence((Stretch(key, TRUE, ELEMENT(key), (N(), N() + SIZE())),))
    unrolling = Unrolling([N(), sequence, set_of(MEMBER)], range(3), elements=3, keys=3)
    terms = [unrolling.of(part.value) for part in interpreted(function)[1].value.parts]
    for n, xs, ids in INPUTS:
        given = {(N, ()): n, (SIZE, ()): len(xs)}
        given |= {(ELEMENT, (place,)): x for place, x in enumerate(xs)}
        given |= {(MEMBER, (server,)): 1 for server in ids}
        values = {unknown.data: given.get(at, 0) for at, unknown in unrolling.unknowns().items()}
        valuation = Valuation(lambda it, _, values=values: values[it], ())
        assert (*map(valuation.value, terms),) == function(n, xs, frozenset(ids))
