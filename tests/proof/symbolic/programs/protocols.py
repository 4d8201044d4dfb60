"""Functions whose result depends on how Python finds a special method or a handler."""

from abc import ABCMeta
from collections import Counter
from dataclasses import dataclass


@dataclass(frozen=True)
class _StaleError(Exception):
    term: int


class _VirtualError(Exception, metaclass=ABCMeta):
    pass


_VirtualError.register(KeyError)


class _Swallowing:
    def __enter__(self):
        return self

    def __exit__(self, *_):
        return True


class _Callable:
    def __call__(self):
        return 1


class _Empty:
    @staticmethod
    def __iter__(*arguments):
        return iter(arguments)


class _Hiding(dict):
    def __iter__(self):
        return iter(())


class _Disguised:
    @property
    def __class__(self):
        return int


_DISGUISED = _Disguised()


def frozen_exception(a):
    try:
        with _Swallowing():
            raise _StaleError(a)
        raise _StaleError(a)
    except _StaleError as error:
        return error.term


def handler_for_a_virtual_base(a):
    try:
        raise KeyError(a)
    except _VirtualError:
        return 1
    except KeyError:
        return 2


def manager_that_swallows_everything(a, b):
    count = 0
    with _Swallowing():
        for _ in range(a):
            for bound in (1, 2, 3):  # the run starts over here, to merge the paths of this loop
                if b > bound:
                    count += 0
            count += 1
    return count


def call_method_of_an_instance(a):
    function = _Callable()
    function.__call__ = lambda: a
    return function()


def static_special_method(a):
    return [a, *_Empty()]


def lookup_that_does_not_iterate(a):
    values = _Hiding()
    values[1] = 5
    return values.get(a)


def class_that_an_object_claims(a):
    return _DISGUISED.__class__ is int, a.__class__ is int


def argument_that_the_library_tests_for_none(vote):
    counts = Counter()
    counts["a"], counts["b"] = 1, 2
    return counts.most_common(vote)


def range_with_too_many_arguments(a):
    return range(a, 5, 1, 1) is None


class _Entry:
    __hash__ = None

    def __init__(self, term, command):
        self.term, self.command = term, command

    def __eq__(self, other):
        if not isinstance(other, _Entry):
            return NotImplemented
        return self.term == other.term and (self.command,) == (other.command,)


def kept_object_that_compares_its_attributes(a, b):
    entry = _Entry(a, "x")
    return entry, entry == _Entry(b, "x")
