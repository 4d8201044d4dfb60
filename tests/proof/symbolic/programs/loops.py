"""Loops, comprehensions and generators, most of them of unknown length."""

import functools
import itertools
from collections import deque
from collections.abc import Iterator

from tests.proof.symbolic.programs.records import Log, Record


def search(a: int, log: Log) -> object:
    for position, record in enumerate(log, start=1):
        if record.term == a:
            return position, record
    return None


def search_backwards(a: int, log: Log) -> object:
    for index in range(len(log), a, -1):
        if log[index - 1].term == 1:
            return index
    return 0


def break_and_else(a: int, log: Log) -> object:
    for record in reversed(log):
        if record.term < a:
            break
    else:
        return "none"
    return record


def variable_after_the_loop(a: int) -> object:
    for index in range(a):  # noqa: B007
        pass
    return index


def count(a: int, log: Log) -> object:
    found = 0
    for record in log:
        if record.term < a:
            continue
        found += 1
    return found


def total(log: Log) -> object:
    return sum(record.term for record in log)


def last_match(a: int, log: Log) -> object:
    last = -1
    for position in range(len(log)):
        if log[position].term == a:
            last = position
    return last


def flag_in_a_loop(log: Log, text: str) -> object:
    is_found = False
    for record in log:
        is_found = is_found or record.command == text
    return is_found


def greatest(log: Log) -> object:
    return max(record.term for record in log)


def previous_element(log: Log) -> object:
    previous = 0
    for record in log:
        if record.term < previous:
            return False
        previous = record.term
    return previous


def strides(a: int, b: int) -> object:
    return list(range(a, b, 2)), list(range(a, b, -3))


def long_known_range(a: int) -> object:
    return next((each for each in range(12) if each > 2 * a), None)


def append(a: int, log: Log) -> object:
    applied = [(0, "first")]
    while a < len(log):
        a += 1
        applied.append((a, log[a - 1].command))
    return applied


def append_twice(log: Log) -> object:
    flat: list[object] = []
    for record in log:
        flat.append(record.term)
        flat.append(record.command)
    return flat


def append_to_a_tuple(log: Log) -> object:
    terms: tuple[int, ...] = ()
    for record in log:
        terms += (record.term,)
    return terms


def pop_from_the_end(a: int, log: Log) -> None:
    while log and log[-1].term > a:
        log.pop()


def pop_from_the_front(a: int, log: Log) -> object:
    taken = []
    while len(log) > a:
        taken.append(log.pop(0))
    return taken


def merge_entries(log: Log) -> object:
    own = log[1:]
    for position, record in enumerate(log):
        if position < len(own) and own[position].term != record.term:
            del own[position:]
        if position >= len(own):
            own.append(record)
    return own


def while_true(a: int, b: int) -> object:
    while True:
        if a >= b:
            break
        a += 2
    return a


def while_and_else(a: int, log: Log) -> object:
    while (a := a - 1) >= 0:
        if log[a].term == 1:
            break
    else:
        return None
    return a


def known_loop_in_an_unknown_one(a: int, b: int, log: Log) -> object:
    for index in range(len(log), 0, -1):
        if sum(1 for match in (a, b) if match >= index) >= 1:
            return index
    return 0


def unknown_loop_in_a_known_one(log: Log) -> object:
    return {term: any(record.term == term for record in log) for term in (1, 3)}


def nested_unknown_loops(log: Log) -> object:
    for later in range(len(log)):
        for earlier in range(later):
            if log[earlier].term == log[later].term:
                return earlier, later
    return None


def merged_iterations(a: int, b: int) -> object:
    matches = {1: a, 2: b, 3: a + b}
    best = None
    for server, match in matches.items():
        if match > 1:
            matches[server], best = 0, server
    return matches, best


def exception_in_a_loop(a: int, log: Log) -> object:
    done = 0
    try:
        for record in log:
            if record.term > a:
                raise LookupError(record.term)
            done += 1
    except LookupError as error:
        return done, error.args[0]
    return done


def finally_in_a_loop(a: int, log: Log) -> object:
    begun = 0
    for record in log:
        try:
            if record.term == a:
                break
        finally:
            begun += 1
    return begun


def comprehension(a: int, log: Log) -> object:
    return [Record(record.term + a, record.command) for record in log]


def filtering_comprehension(a: int, log: Log) -> object:
    return [record.command for record in log if record.term >= a]


def comprehension_with_two_forms(log: Log) -> object:
    return [record if record.term > 1 else None for record in log]


def any_and_all(a: int, log: Log) -> object:
    return any(it.term > a for it in log), all(it.command == "x" for it in log)


def zipped(a: int, log: Log) -> object:
    return [(one.term, other.command) for one, other in zip(log, log[a:], strict=False)]


def is_sorted(log: Log) -> object:
    return all(one.term <= other.term for one, other in itertools.pairwise(log))


def map_and_reduce(a: int, log: Log) -> object:
    terms = map(lambda record: record.term, log)  # noqa: C417
    return functools.reduce(lambda result, term: result - term, terms, a)


def take_and_chain(a: int, log: Log) -> object:
    early = itertools.takewhile(lambda record: record.term < a, log)
    return list(itertools.chain(early, [None]))


def _terms_up_to(limit: int, log: Log) -> Iterator[int]:
    yield 0
    for record in log:
        if record.term > limit:
            return
        yield record.term
    yield from (8, 9)


def generator_function(a: int, log: Log) -> object:
    return list(_terms_up_to(a, log))


def generator_is_lazy(a: int, log: Log) -> object:
    terms = (record.term + a for record in log)
    log.append(Record(5, "late"))
    a += 1
    return list(terms), list(terms)


def reading_what_was_appended(log: Log) -> object:
    sums = [0]
    for record in log:
        sums.append(sums[-1] + record.term)
    return sums[1:]


def deque_changed_in_a_loop(a: int) -> None:
    waiting = deque([a, a])
    for _ in waiting:
        waiting.pop()


def generator_sees_the_variable_of_a_later_loop(a: int) -> object:
    offset = 0
    terms = (term + offset for term in (1, 2))
    for offset in (a,):  # noqa: B007
        pass
    return list(terms)


def shorter_copy_in_each_iteration(a: int, log: Log) -> object:
    kept = log
    while kept and kept[-1].term > a:
        kept = kept[:-1]
    kept.append(Record(a, "x"))
    return kept, log


def longer_copy_in_each_iteration(log: Log) -> object:
    first: list[int] = []
    terms = first
    for record in log:
        terms = [*terms, record.term]
    terms.append(0)
    return first, terms


def greatest_of_a_set(a: int, log: Log) -> object:
    indexes = {index for index in range(len(log)) if log[index].term == a}
    return max(indexes) if indexes else None, a in indexes, isinstance(indexes, set)


def set_of_a_few_numbers(a: int, b: int) -> object:
    numbers = {*(a, b), a + 1}
    return len(numbers), sorted(numbers, reverse=True)


def _pairs(*records: Record) -> Iterator[tuple[int, str]]:
    for record in records:
        yield record.term, record.command


def generator_of_any_arguments(log: Log) -> object:
    return list(_pairs(*log))


def strict_map(log: Log, a: int) -> object:
    return list(map(lambda entry, number: (entry.term, number), log, (a, 2), strict=True))
