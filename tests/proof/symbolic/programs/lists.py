"""Lists of unknown length, outside loops."""

import bisect
from collections import deque

from tests.proof.symbolic.programs.records import Draft, Log, Record


def length_and_truth(log: Log) -> object:
    return len(log), bool(log), log[-1].term if log else 0


def index(a: int, log: Log) -> object:
    return log[a]


def index_of_a_known_list(a: int, b: int) -> object:
    return [b, 5, b + 1][a], ("x", None, 2.5)[a]


def slice_between(a: int, b: int, log: Log) -> object:
    return log[a:b]


def slices_to_the_ends(a: int, log: Log) -> object:
    return log[:a], log[a:], log[-2:]


def slice_of_a_slice(a: int, log: Log) -> object:
    return log[1:][:a][-1]


def slice_of_a_known_list(a: int, b: int) -> object:
    return [10, 20, 30][a:b]


def reversal(a: int, log: Log) -> object:
    log.append(Record(a, "new"))
    backwards = log[::-1]
    log.reverse()
    return backwards[1:]


def concatenation(a: int, log: Log) -> object:
    return [Record(0, "first"), *log[:a]] + log + [Record(a, "last")]  # noqa: RUF005


def elements_of_several_forms(a: int, log: Log) -> object:
    return [None, *log, a][a]


def truncation(a: int, log: Log, text: str) -> None:
    del log[a:]
    log.append(Record(a, text))


def assignment_to_an_index(a: int, log: Log) -> None:
    log[a] = Record(9, "new")


def assignment_to_a_slice(a: int, b: int, log: Log) -> None:
    log[a:b] = log[:1]


def deletion(a: int, log: Log) -> None:
    del log[a]


def insertion(a: int, log: Log) -> None:
    log.insert(a, Record(9, "new"))


def pops(a: int, log: Log) -> object:
    return log.pop(), log.pop(a)


def extension_by_itself(log: Log) -> None:
    log.extend(log)
    log += log[:1]


def alias_sees_changes(a: int, log: Log) -> object:
    alias, copy = log, log.copy()
    alias += [Record(a, "new")]
    copy.clear()
    return alias, copy, alias is log, copy is log


def empty_list_takes_any_length(log: Log) -> object:
    inner: Log = []
    outer = {"inner": inner}
    inner.extend(log)
    return outer


def equality(a: int, log: Log) -> object:
    return log[:a] == log[-a:]


def tuples(a: int, log: Log) -> object:
    entries = before = tuple(log)
    entries += (Record(a, "new"),)
    return before, entries[a:], isinstance(entries, tuple)


def list_plus_tuple(log: Log) -> object:
    return log + tuple(log)  # type: ignore[operator]


def unpacking(log: Log) -> object:
    first, second = log
    return second, first


def queue(a: int, log: Log) -> object:
    waiting = deque(log)
    waiting.appendleft(Record(a, "new"))
    return waiting.pop(), waiting.popleft(), list(waiting)


def membership(a: int, log: Log) -> object:
    return Record(a, "x") in log


def position_and_removal(log: Log) -> object:
    position = log.index(Record(2, "y"))
    log.remove(Record(1, "x"))
    return position


def bisection(a: int, log: Log) -> object:
    return bisect.bisect_left(range(len(log)), a, key=lambda it: 2 * it)


def new_element_stays_mutable(a: int, drafts: list[Draft]) -> None:
    draft = Draft(0, "new")
    drafts.append(draft)
    draft.term = a


def identity_of_elements(a: int, drafts: list[Draft]) -> object:
    return drafts[a] is drafts[-1]


def element_equals_itself(drafts: list[Draft]) -> object:
    return drafts[0] == drafts[0], drafts[-1] in drafts


def position_between_bounds(a: int, log: Log) -> object:
    return log.index(Record(2, "x"), 1, a)


def list_is_no_deque(log: Log) -> object:
    return log.popleft()  # type: ignore[attr-defined]


def deque_has_no_slices(log: Log) -> object:
    return deque(log)[1:]  # type: ignore[index]


def _with_count(count: int, *records: object) -> object:
    return count == len(records), records


def any_number_of_arguments(a: int, log: Log) -> object:
    return _with_count(a, None, *log[1:])


def extension_of_a_list_that_python_has_made(a: int, log: Log) -> object:
    _, *rest = [a, a]
    alias = rest
    rest += log[:1]  # type: ignore[arg-type]
    return alias


def rest_in_an_assignment(log: Log) -> object:
    first, *rest, last = log
    return first, rest, last


def patterns_of_sequences(a: int, log: Log) -> object:
    match log[a:]:
        case []:
            return 0
        case {"term": _}:
            return None
        case [Record(term=1) as only]:
            return only
        case [_, *rest, Record(term=term)]:
            return rest, term
    return 1


def columns(a: int, log: Log) -> object:
    terms, commands = zip(*[(each.term, each.command) for each in log[a:]], strict=True)
    return terms, commands


def equality_of_records(a: int, log: Log) -> object:
    return log[:a] + log[a:] == log, log[1:] != log[:-1], log == [Record(a, "x")], log == []


def equality_of_other_values(log: Log) -> object:
    terms = [each.term for each in log]
    return terms == [each.term > 0 for each in log], [(it,) for it in terms] == [
        [it] for it in terms
    ]


def recent_values(a: int) -> object:
    recent = deque([1, 2], maxlen=2)
    recent.append(a)
    return len(recent) > 2
