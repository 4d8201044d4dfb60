"""Classes, closures, copies, patterns and exceptions."""

import contextlib
import copy
import dataclasses
import functools
import itertools
import operator
import queue
import threading
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from tests.proof.symbolic.programs.records import Draft, Log, Record


@dataclass
class Server:
    term: int
    log: Log = field(default_factory=list)

    def __len__(self) -> int:
        return len(self.log)

    @property
    def last_term(self) -> int:
        return self.log[-1].term if self else 0

    def advance(self, by: int) -> None:
        self.term += by


class Leader(Server):
    def advance(self, by: int) -> None:
        for _ in range(2):
            super().advance(by)


@dataclass(frozen=True, order=True, slots=True)
class Position:
    term: int
    index: int


class Pair(NamedTuple):
    first: int
    second: int


def methods_and_properties(a: int, log: Log) -> object:
    server = Server(a)
    server.log += log
    server.advance(server.last_term)
    return server, len(server)


def class_by_a_condition(a: int, flag: bool) -> object:
    server = (Leader if flag else Server)(1)
    server.advance(a)
    return server


def change_of_class(a: int, b: int) -> object:
    server = Server(0)
    for term in (a, b, a + b):
        if term > 1:
            server.__class__ = Leader
        server.advance(1)
    return server


def aliases_after_a_merge(a: int, b: int) -> object:
    one, other = Server(0), Server(0)
    chosen = one
    for term in (a, b, a - b):
        if term > 0:
            chosen = other if chosen is one else one
        chosen.term += 1
    return one, other, chosen


def generated_comparisons(a: int, b: int) -> object:
    return Position(a, b) < Position(1, 2), Position(a, 1) == Position(1, b)


def replacement(a: int, log: Log) -> object:
    return dataclasses.replace(log[0], term=a), Pair(a, 0)._replace(second=a + 1)


def frozen_dataclass(a: int, log: Log) -> None:
    log[0].term = a  # type: ignore[misc]


def attributes_by_name(a: int) -> object:
    server = Server(a)
    setattr(server, "extra", getattr(server, "missing", a + 1))  # noqa: B010
    return hasattr(server, "extra"), dict(vars(server))


def copies(a: int, log: Log) -> object:
    server = Server(a, log)
    shallow, deep = copy.copy(server), copy.deepcopy(server)
    server.log.append(Record(a, "new"))
    server.term += 1
    return shallow, deep


def copy_of_an_element_is_mutable(a: int, drafts: list[Draft]) -> None:
    draft = copy.copy(drafts[0])
    draft.term = a
    drafts[0] = draft


def as_dict_and_tuple(a: int, log: Log) -> object:
    return dataclasses.asdict(Server(a, log)), dataclasses.astuple(Position(a, 1))


def closure(a: int, log: Log) -> object:
    def note() -> None:
        nonlocal a
        a += 2

    for _ in log:
        note()
    return a


def closure_sees_the_last_value(a: int) -> object:
    readers = []
    for term in (a, a + 1):
        readers.append(lambda: term)  # noqa: B023, PERF401
    return [read() for read in readers]


def partial_and_keywords(a: int, b: int) -> object:
    def weighted(*values: int, factor: int = 1, **named: int) -> int:
        return factor * sum(values) + named["offset"]

    return functools.partial(weighted, a, factor=3)(*[b, 1], **{"offset": b})  # noqa: PIE804


def recursion(a: int) -> object:
    def depth(left: int) -> int:
        return 0 if left <= 0 else 1 + depth(left - 1)

    return depth(min(a, 3))


def default_dict(a: int, vote: int | None) -> object:
    terms: defaultdict[int | None, list[int]] = defaultdict(list)
    terms[vote].append(a)
    terms[1].append(0)
    return dict(terms)


def match_on_classes(a: int, log: Log) -> object:
    match log[a] if a >= 0 else Pair(a, 1):
        case Record(1, "x"):
            return "first"
        case Record(term=term):
            return term
        case (-1, second):
            return second
    return None


def match_on_containers(a: int, flag: bool) -> object:
    message: dict[str, Any] = {"ok": flag, "terms": [a, 2, 3]}
    match message:
        case {"ok": True, "terms": [1, *rest]}:
            return rest
        case {"ok": False, **others}:
            return others
    return None


def try_with_all_clauses(a: int, log: Log) -> object:
    steps = []
    try:
        steps.append(log[a].term)
    except KeyError:
        steps.append(-1)
    except ValueError, IndexError:
        steps.append(-2)
    else:
        steps.append(-3)
    finally:
        steps.append(-4)
    return steps


def bare_except(a: int) -> object:
    try:
        assert a > 0, f"{a} is too small"
    except:  # noqa: E722
        return None
    return a


def suppression(a: int, log: Log) -> object:
    with threading.Lock(), contextlib.suppress(IndexError):
        a = log[a].term
    return a


@contextlib.contextmanager
def _raised_term(server: Server) -> Iterator[int]:
    server.term += 10
    try:
        yield server.term
    finally:
        server.term -= 1


def context_manager(a: int) -> object:
    server = Server(a)
    with _raised_term(server) as term:
        if term > 11:
            return server
    return term, server


class Indexes(Mapping[int, int]):
    def __init__(self, *indexes: int) -> None:
        self.indexes = indexes

    def __getitem__(self, server: int) -> int:
        return self.indexes[server]

    def __iter__(self) -> Iterator[int]:
        return (server for server in range(len(self)))

    def __len__(self) -> int:
        return len(self.indexes)


def mapping_of_ones_own(a: int, b: int) -> object:
    return sorted(Indexes(a, 1, b).values())


def object_within_a_key_or_an_exception(log: Log) -> object:
    members, error = {Draft(0, "key")}, ValueError(Draft(0, "argument"))
    for _ in log:
        for draft in (*members, *error.args):
            draft.term += 1
    return [draft.term for draft in (*members, *error.args)]


def getters(a: int, log: Log) -> object:
    return operator.itemgetter(a, 0)(log), operator.attrgetter("term")(log[0])


def lambdas_in_a_comprehension(a: int) -> object:
    readers = [lambda term=term: term for term in (a, a + 1)]
    return [max((1, 2), key=lambda it: it * sign) for sign in (1, -1)], readers[0]()


def objects_of_the_library(a: int, log: Log) -> object:
    waiting: queue.Queue[object] = queue.Queue()
    waiting.put(a)
    numbered = list(zip(itertools.count(a), log))
    return waiting.get_nowait(), waiting.empty(), numbered, waiting


def function_keeps_its_identity(a: int, b: int) -> object:
    server: Any = Server(0)
    server.handler = handler = lambda: a
    for term in (a, b, a + b):
        if term > 1:
            server.term += 1
    return server.handler is handler, server.handler in [handler]


def object_behind_super(log: Log) -> object:
    leader = Leader(0)
    base = super(Leader, leader)
    for _ in log:
        base.advance(1)
    return leader


class _Counted:
    def __len__(self) -> int:
        return 0


class _True:
    def __bool__(self) -> bool:
        return True


class _CountedAndTrue(_Counted, _True):
    pass


def truth_of_a_further_base() -> object:
    return bool(_Counted()), "yes" if _CountedAndTrue() else [][0]


def generators_share_the_variable_of_a_loop(a: int) -> object:
    generators = []
    for term in (a, a + 1):
        generators.append(term + each for each in (0, 1))  # noqa: PERF401
    return [list(each) for each in generators]
