"""Functions whose result depends on when Python evaluates a part, or on which object it makes."""

from collections.abc import Hashable


class _Lag:
    def __init__(self, left):
        self.left = left

    def __repr__(self):
        return f"Lag({10 // self.left})"

    def refill(self):
        self.left = 1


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
