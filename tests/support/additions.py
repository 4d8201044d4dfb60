"""Random histories of a counter or a set, and a brute-force judge for small ones."""

from model_check.linearizability.check import SearchBudget
from model_check.linearizability.stores.check import OrderedLines, RefutedLines, check_lines


def timed(chance, count, clients, unknown=0.0, applied=0.5):
    """Yield the fields of calls in the order of their effects, and whether each has an effect.

    The share ``unknown`` has no response, and the share ``applied`` of these takes effect.
    """
    for number in range(count):
        before, after = (int(chance.expovariate(2 / clients)) for _ in range(2))
        is_unknown = chance.random() < unknown
        invoked = number - before * (chance.choice((1, 10)) if is_unknown else 1)
        fields = {"client": number, "key": None, "invoked": invoked}
        fields["responded"] = None if is_unknown else number + after
        yield fields, not is_unknown or chance.random() < applied


def has_order(lines, state, apply, until=float("inf")):
    """Whether some order explains all answers up to ``until``. Every order is tried.

    ``apply`` gives the state after a line, or None if the line's answer is wrong.
    """
    due = [line.responded for line in lines if line.responded is not None]
    if min(due, default=float("inf")) > until or not due:
        return True
    return any(
        has_order([other for other in lines if other is not line], after, apply, until)
        for line in lines
        if line.invoked <= min(due) and (after := apply(state, line)) is not None
    )


def assert_like_brute_force(lines, initial, state, apply):
    """Compare the verdict and the time of the first wrong answer. Returns the verdict."""
    found = check_lines(lines, initial, SearchBudget())
    assert isinstance(found, OrderedLines if has_order(lines, state, apply) else RefutedLines)
    if isinstance(found, RefutedLines):
        assert found.is_furthest
        assert not has_order(lines, state, apply, found.wrong_answer_time)
        assert has_order(lines, state, apply, found.wrong_answer_time - 1)
    return found
