"""Functions that the rewriting would misread. A comment marks the line that each refusal names."""

import contextlib
import enum
import functools
import itertools
from dataclasses import dataclass, field
from types import MethodType, SimpleNamespace

_NUMBERS = itertools.count()
_MADE = {}
exec(compile("def is_none(*values): return values[-1] is None", __file__, "exec"), _MADE)  # noqa: S102


class _Pair(enum.Enum):
    FIRST = (1, 2)
    __getitem__ = eval("lambda _, value: value is None")  # noqa: S307


class _Kind(enum.Enum):
    OF = 1
    __getitem__ = staticmethod(type)


@dataclass(slots=True)
class _SlottedError(Exception):
    entries: list


@dataclass
class _NumberedError(Exception):
    number: int = field(default_factory=_NUMBERS.__next__)


class _Base:
    def weight(self):
        return 1


class _Derived(_Base):
    @property
    def kind(self):
        return int

    def last(self):
        for __each in (1, 2):  # refused
            pass
        return _Derived__each  # noqa: F821

    def total(self):
        return sum(super().weight() for _ in (1,))  # refused


class _Watched:
    def __getattribute__(self, name):
        return super().__getattribute__(name)


class _Moving:
    place = 0

    def __hash__(self):
        return self.place

    def moved(self):
        self.place += 1
        return self


class _Box[T]:
    pass


@functools.lru_cache(maxsize=1)
def _doubled(value):
    return 2 * value


def _no_contextmanager(function):
    return function


@_no_contextmanager
def _closing(queue):
    try:
        yield 1  # refused
    finally:
        queue.clear()


def _firsts(function, first=None, *_):
    yield first


def lambda_that_reads_a_named_value(a):
    return [lambda: y for x in (1, a) if (y := x)]  # refused


def lambda_that_a_dict_keeps(a):
    return [dict(key=lambda: x) for x in (1, a)]  # noqa: C408  # refused


def generator_that_max_returns(a):
    return [max((x for _ in (0,)), (), key=bool) for x in (1, a)]  # refused


def named_value_of_an_earlier_element(a):
    return [(first := x) if x == 1 else first for x in (1, 2)]  # refused


def variable_of_a_later_clause(a):
    return [x for x in (0, 1) if x == 0 or a for a in (5,)]  # refused


def super_in_a_generator(a):
    return _Derived().total()


def closure_among_entries(log):
    return [*log, lambda: log][len(log) // 2]  # refused


def union_in_a_handler(a):
    try:
        raise KeyError(a)
    except KeyError | ValueError:  # noqa: B030  # refused
        return 1


def generator_that_a_library_has_begun(a):
    values = (each for each in (1, 2, 3))
    {1}.isdisjoint(each for each in values)
    return list(values)  # refused


def iterator_that_a_library_has_begun(a):
    keys = iter({1: a, 2: a})
    {1}.isdisjoint(each for each in keys)
    return list(keys)  # refused


def generator_over_a_number(a):
    return (each for each in a) is None  # refused


def generator_that_runs_code_when_it_is_closed(a):
    return next(_closing([a]))


def keys_replaced_within_a_loop(a):
    values = {1: a, 2: a}
    for key in values:  # refused
        values[key + 10] = values.pop(key)


def shared_iterator_for_several_targets(a):
    _ = first, _ = _NUMBERS  # refused
    return first


def set_for_the_targets_of_a_with(a):
    with contextlib.nullcontext({"a", "b"}) as (first, _):  # refused
        return first


def set_for_a_constructor_in_c(a):
    return SimpleNamespace({("term", 1), ("term", 2)})  # refused


def class_of_an_iterator_in_a_pattern(a):
    match zip((), (), strict=True):
        case zip():  # refused
            return a


def property_for_the_class_of_a_pattern(a):
    owner = _Derived()
    match a:
        case owner.kind():  # refused
            return a


def call_of_generated_code(vote):
    return _MADE["is_none"](vote)  # refused


def generated_code_as_an_operator(vote):
    return _Pair.FIRST[vote]  # refused


def function_in_c_as_an_operator(a):
    return _Kind.OF[a]  # refused


def variable_with_two_names(a):
    return _Derived().last()


def exception_with_slots(a):
    return _SlottedError(entries=[a])  # refused


def cause_of_an_exception(a):
    return KeyError(a).__cause__  # refused


def annotations_of_an_inner_function(a):
    def inner(term: int):
        return term

    return inner.__annotations__  # refused


def class_of_a_method_in_a_pattern(log):
    match log.append:
        case MethodType():  # refused
            return 1


def factory_of_an_exception(a):
    return _NumberedError().number  # refused


def class_that_watches_its_attributes(a):
    return _Watched()  # refused


def change_to_such_a_class(a):
    _Base().__class__ = _Watched  # refused


def change_of_the_class_by_a_call(a):
    setattr(_Base(), "__" + "class__", _Watched)  # refused


def member_that_a_later_one_changes(a):
    moving = _Moving()
    return len({moving.moved() for _ in (1, 2)})  # refused


def class_with_type_arguments(a):
    return vars(_Box[int]())  # refused


def member_by_several_values(a):
    return _Pair(1, 2)  # refused


def keyword_that_only_the_model_has(log):
    return len(value=log)  # refused


def hash_of_a_text_by_its_method(a):
    return "leader".__hash__()  # refused


def cache_that_drops_results(a):
    return _doubled(1)  # refused


def entries_behind_a_partial_argument(log):
    return list(functools.partial(_firsts, _firsts)(*log))  # refused


def template_string(a):
    return t"{a}"  # refused


def type_alias(a):
    type Later = a  # refused
    return Later
