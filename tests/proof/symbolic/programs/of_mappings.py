"""The models of dicts and sets, and the classes that inherit their methods from the library."""

from collections import Counter, OrderedDict, defaultdict
from collections.abc import MutableMapping, MutableSequence
from types import MappingProxyType
from typing import Any, NamedTuple

from tests.proof.symbolic.drawn import for_each
from tests.proof.symbolic.programs.records import Log, Record, attempt

FIXED = MappingProxyType({1: 2, 3: 4})


class _Table(MutableMapping[int, int]):
    def __init__(self, counts: dict[int, int]) -> None:
        self.counts = dict(counts)

    def __getitem__(self, key: int) -> int:
        return self.counts[key]

    def __setitem__(self, key: int, value: int) -> None:
        self.counts[key] = value

    def __delitem__(self, key: int) -> None:
        del self.counts[key]

    def __iter__(self) -> Any:
        return iter(self.counts)

    def __len__(self) -> int:
        return len(self.counts)


class _Row(MutableSequence[int]):
    def __init__(self, values: list[int]) -> None:
        self.values = values

    def __getitem__(self, index: Any) -> Any:
        return self.values[index]

    def __setitem__(self, index: Any, value: Any) -> None:
        self.values[index] = value

    def __delitem__(self, index: Any) -> None:
        del self.values[index]

    def __len__(self) -> int:
        return len(self.values)

    def insert(self, index: int, value: int) -> None:
        self.values.insert(index, value)


class _Pair(NamedTuple):
    first: int
    second: int


@for_each(dict, OrderedDict)
def construction(kind: Any, x: Any, xs: list[int]) -> object:
    return kind((it, -it) for it in xs), kind.fromkeys(xs, 0), kind(x, last=1)


@for_each(dict, OrderedDict, _Table)
def methods_of_a_mapping(kind: Any, counts: dict[int, int], i: int, j: int) -> object:
    own = kind(counts)
    found = [own.get(i), own.setdefault(j, 7), attempt(own.pop, i), attempt(own.popitem)]
    own.update({i: j})
    found += [list(own), list(own.keys()), list(own.values()), list(own.items()), len(own.keys())]
    own.clear()
    return found, len(own)


@for_each(dict, OrderedDict)
def operators_by_name(kind: Any, counts: dict[int, int], i: int, j: int) -> object:
    own = kind(counts).copy()
    own.__init__({j: 0})
    own.__setitem__(i, j)
    return own.__getitem__(i), own.__delitem__(j), dict(own).__contains__(i), list(own.items())


def key_that_is_unknown(a: int, counts: dict[int, int]) -> object:
    return counts.get(a), attempt(counts.pop, a), FIXED.get(1)


def views(counts: dict[int, int], xs: list[int]) -> object:
    return counts.keys().isdisjoint(xs), [*FIXED.keys()], [*FIXED.values()], [*FIXED.items()]


def order(counts: dict[int, int], i: int) -> object:
    own = OrderedDict(counts)
    return attempt(own.move_to_end, i), [*reversed(own)]


def update_reads_what_it_has_written(xs: list[int], counts: dict[int, int]) -> object:
    members: set[int] = set()
    members.update(len(members) for _ in xs)
    counts.update((each, counts.get(each, 0) + 1) for each in xs)
    return members


def change_after_an_iterator_is_made(counts: dict[int, int], i: int) -> object:
    keys = (each for each in counts)
    counts[i] = 0
    return attempt(lambda: [each for each in keys])  # noqa: C416 - in the user's own frame


def default_dict(atom: Any, xs: list[int]) -> object:
    own: defaultdict[int, list[int]] = defaultdict(list)
    for each in xs:
        own[each % 2].append(each)
    return dict(own.copy()), attempt(lambda: defaultdict(atom)[0])


def counter(xs: list[int], ys: list[int]) -> object:
    own: Counter[int] = Counter()
    own.update(each for each in xs)
    own.subtract(ys)
    return own.most_common(2), own.total(), own.copy()[1]


def inherited_methods_of_a_sequence(xs: list[int], i: int) -> object:
    own = _Row(xs)
    own.append(1)
    own.extend([i, 2])
    found = own.count(i), attempt(own.index, 3), own.pop(), attempt(own.remove, 0), list(own)
    own.clear()
    return found


def named_tuple(i: int, xs: list[int]) -> object:
    return _Pair(i, 0)._asdict(), _Pair(0, 0)._replace(first=i), _Pair._make([*xs, 1, 2][:2])


@for_each(set, frozenset)
def questions_to_a_set(kind: Any, xs: list[int], ys: list[int]) -> object:
    own = kind(xs).copy()
    made = own.union(ys), own.intersection(ys), own.difference(ys), own.symmetric_difference(ys)
    return made, own.issubset(ys), own.issuperset(ys), own.isdisjoint(each for each in ys)


def changes_of_a_set(xs: list[int], ys: list[int], i: int) -> object:
    found = []
    names = "update", "intersection_update", "difference_update", "symmetric_difference_update"
    for name, argument in [*((it, ys) for it in names), ("add", i), ("discard", i), ("remove", i)]:
        own = set(xs)
        found.append((attempt(getattr(own, name), argument), own))
    own.clear()
    return found, {i}.pop()


def set_of_unknowns(a: int, b: int) -> object:
    own = {each + 1 for each in (a, b)}
    return bool(own), 3 in own | {2}, len(frozenset({1}) | own), hasattr(own, "append")


def subset_as_a_dict(a: int, acks: dict[int, int]) -> object:
    found = bool(acks), len(acks.values()), a in acks.values(), acks.setdefault(1, a)
    del acks[1]
    return found


def subset_in_a_library(voters: list[int]) -> object:
    return {1, 2}.issuperset(voters), voters.__len__()


def subset_changed_within_a_loop(acks: dict[int, int]) -> object:
    for server, _ in acks.items():  # noqa: PERF102
        acks[server + 1] = 0
    return len(acks)


def log_by_index(a: int, indexed: dict[int, Record]) -> object:
    found = len(indexed), a in indexed, indexed.get(a), attempt(lambda: indexed[a])
    indexed[len(indexed) + 1] = Record(a, "new")
    return found, indexed.pop(len(indexed)), indexed.pop(0, None), hasattr(indexed, "append")


def views_of_a_log_by_index(indexed: dict[int, Record]) -> object:
    values = indexed.values()
    indexed[len(indexed) + 1] = Record(0, "new")
    return list(values), list(indexed.items()), 2 in indexed.keys()  # noqa: SIM118


def log_by_index_backwards(indexed: dict[int, Record]) -> object:
    return list(reversed(indexed)), list(reversed(indexed.values()))


def log_by_index_cut_within_a_loop(a: int, indexed: dict[int, Record]) -> None:
    for index in indexed:
        if index > a:
            indexed.clear()


def copy_of_a_log_by_index(a: int, log: Log, indexed: dict[int, Record]) -> object:
    copy = indexed.copy()
    for index in range(max(a, 1), len(indexed) + 1):
        del indexed[index]
    return len(copy), len(log)
