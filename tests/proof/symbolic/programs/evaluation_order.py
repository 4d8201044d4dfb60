"""Functions whose result depends on when Python evaluates a part, or on which object it makes."""

from collections.abc import Hashable


class _Lag:
    def __init__(self, left):
        self.left = left

    def __repr__(self):
        return f"Lag({10 // self.left})"

    def refill(self):
        self.left = 1

    @property
    def refilled(self):
        self.left = 1
        return 3


class _Counting:
    tests = 0

    def __bool__(self):
        self.tests += 1
        return False


def _drain(queue):
    queue.clear()
    return 0


def generator_that_reads_a_variable_of_the_loop(a):
    last, distinct = None, 0
    for each in (it for it in (7, 7) if it != last):
        last = each
        distinct += a
    return distinct


def field_that_a_later_one_changes(flag):
    lag = _Lag(1 if flag else 0)
    return f"{lag} {lag.refill()}" is None


def starred_member_that_a_later_one_changes(a):
    queue = [5]
    return len({*queue, _drain(queue)}) + a


def set_of_unknown_members_is_not_hashable(a):
    return isinstance(set([a]), Hashable)  # noqa: C405 - the call is what is tested


def slice_bound_that_may_be_none(vote, log):
    return log[:vote]


def field_that_a_later_property_changes(flag):
    lag = _Lag(1 if flag else 0)
    return f"{lag} {lag.refilled}" is None


def field_that_its_specification_changes(flag):
    lag = _Lag(1 if flag else 0)
    return f"{lag!r:{lag.refilled}}" is None


def starred_argument_that_a_keyword_changes(a):
    queue = [a, a]
    return (lambda *values, key: len(values))(*queue, key=_drain(queue))


def target_of_a_mere_annotation(a):
    queue = [a]
    queue[_drain(queue)]: int  # noqa: B032 - Python evaluates its parts
    return queue


def truth_of_a_loop_condition(a):
    counting = _Counting()
    while counting and a:
        pass
    return counting.tests


def assignment_in_a_default(a):
    last = 0
    for each in (1, a):
        _ = lambda it=(last := each): it  # noqa: E731
    return last


def iterator_of_a_value_that_has_none(vote):
    return enumerate(vote) is None
