"""Functions that do, or do not, change what a module holds. They run in plain Python."""

import enum
from collections import defaultdict
from types import MappingProxyType

TERMS: MappingProxyType[str, int] = MappingProxyType(defaultdict(int))


class Server:
    count = 0


class Bits(enum.Flag):
    LOW = 1
    HIGH = 2


def behind_a_proxy() -> object:
    return TERMS["new"]


def class_attribute() -> None:
    Server.count += 1


def default_argument(seen: set[int] = set()) -> None:  # noqa: B006
    seen.add(1)


def caches_of_constants() -> object:
    return Bits.LOW | Bits.HIGH, Server.__annotations__
