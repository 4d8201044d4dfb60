"""Containers whose content is not followed. No exception may be missed."""

import copy
import json
from collections import deque
from typing import Any

from tests.proof.symbolic.drawn import for_each


@for_each("get", "pop", "setdefault")
def lookups(name: str, table: dict[str, str], line: str, atom: object) -> object:
    return getattr(table, name)(line, atom), getattr(table, name)(line), line in table


def subscripts(table: dict[str, str], line: str, s: str) -> object:
    found = table[line]
    del table[s]
    return found, table[line]


def values_of_another_class(table: dict[str, Any], line: str, atom: object) -> object:
    table[line] = atom
    return table["a"] + "!"


def change_by_an_alias(table: dict[str, str], line: str) -> object:
    alias = table
    if line in table:
        alias.clear()
        return table[line]
    return None


def change_in_a_loop(table: dict[str, Any], a: int) -> object:
    table["a"] = "b"
    for _ in range(a):
        table["a"] = table["a"] + "c"
        del table["a"]
    return table["a"]


def class_changed_in_a_loop(table: dict[str, Any], a: int) -> object:
    for _ in range(a):
        table["a"] = None
    return table.get("a", "").upper()


def counting(tally: dict[str, int], line: str, a: int) -> object:
    tally[line] += a
    return a / tally["a"]


def views(table: dict[str, str]) -> object:
    return [key + value for key, value in table.items()], [table[key] for key in table], len(table)


@for_each("pop", "remove", "append", "extend")
def methods_of_a_list(name: str, history: list[float], x: object) -> object:
    return getattr(history, name)(x), history[-1]


def positions(history: list[float], a: int, bound: int | None) -> object:
    history[a] = 0.5
    del history[:bound]
    return history[a:], history.pop(), sum(history) / len(history)


def latest_events(a: int, atom: object) -> object:
    latest: deque[Any] = deque(maxlen=2)
    latest.append(a)
    latest.append(atom)
    return latest.popleft() + 1, latest[0], latest[1]


@for_each(dict, list, set, copy.copy, copy.deepcopy, lambda it: json.loads(json.dumps(it)))
def copies(function: Any, table: dict[str, str], line: str) -> object:
    other = function(table)
    table.pop(line, None)
    return other, line in other, other == table


def concatenation(history: list[float], f: float) -> object:
    longer = history + [f]  # noqa: RUF005
    history += [f]
    return longer, history != []


def questions_to_a_view(table: dict[str, str], s: str) -> object:
    return bool(table.values()), s in table.keys()  # noqa: SIM118
