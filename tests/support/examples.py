"""Examples of Hypothesis that several tests share: drawing takes far longer than checking."""

from functools import cache
from itertools import cycle

from hypothesis import given, settings

SHARED = settings().max_examples * 2 // 3
"""The number of examples of a strategy that tests share."""
FEWER = settings(max_examples=settings().max_examples // 2)
"""For a test that draws large examples of its own."""


def _search(strategy, count, visit):
    """Call ``visit`` with ``count`` examples. With the profile ``ci``, they are always the same."""

    @settings(max_examples=count, database=None)
    @given(strategy)
    def search(example):
        visit(example)

    search()


@cache
def examples(strategy, count=SHARED):
    """Up to ``count`` examples, drawn once in a process."""
    found = []
    _search(strategy, count, found.append)
    return tuple(found)


def for_all(strategy, *others):
    """Like `hypothesis.given`, with the `examples` of strategies that other tests use too.

    They are shared by the identity of the strategy, so name it once. A profile that draws new
    examples in every run shares none.
    """

    def decorate(check):
        if not settings().derandomize:
            return given(strategy, *others)(check)

        def test():
            further = (cycle(examples(each)) for each in others)
            for first, *rest in zip(examples(strategy), *further, strict=False):
                try:
                    check(first, *rest)
                except Exception:
                    # The same search meets the example again, and shrinks and reports it.
                    _search(strategy, SHARED, lambda example: check(example, *rest))  # noqa: B023
                    raise

        test.__name__, test.__doc__ = check.__name__, check.__doc__
        return test

    return decorate
