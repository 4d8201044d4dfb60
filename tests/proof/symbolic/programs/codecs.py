"""Encoders with their decoders, and copies."""

import ast
import base64
import copy
import json
import pickle
from collections import deque
from dataclasses import asdict, astuple, dataclass
from typing import Any

from tests.proof.symbolic.drawn import for_each
from tests.proof.symbolic.programs.records import Role

# ruff: noqa: S301, S307 - they decode what was just encoded

_CODECS = ("utf-8", "ascii", "latin-1")


@dataclass
class Box:
    inner: object


@for_each(*((one, other) for one in _CODECS for other in _CODECS))
def codecs(pair: tuple[str, str], line: str, a: int) -> object:
    texts = line, json.dumps([line, a]), json.dumps(line, ensure_ascii=False)
    return [each.encode(pair[0]).decode(pair[1]) == each for each in texts]


@for_each("ignore", "replace")
def handlers(errors: str, line: str) -> object:
    return line.encode(errors=errors).decode() == line


@for_each(
    copy.deepcopy,
    lambda it: pickle.loads(pickle.dumps(it).decode("latin-1").encode("latin-1")),
    lambda it: json.loads(json.dumps(it, separators=(",", ":")).encode()),
    lambda it: eval(repr(it)),
    lambda it: ast.literal_eval(repr(it)),
    lambda it: asdict(Box(Box(it))),
    lambda it: astuple(Box(deque([Box(it)]))),
)
def round_trips(function: Any, a: int, x: object, vote: int | None) -> object:
    return function([a, x, vote])


class Counting:
    def __init__(self, count: int) -> None:
        self.count = count

    def __call__(self) -> None:
        self.count += 1


def shallow_copy_of_a_callable(a: int) -> object:
    original = Counting(a)
    copy.copy(original)()
    return original.count


def defaults(a: int, role: Role, data: bytes) -> object:
    def default(value: Any) -> object:
        return value.hex() if isinstance(value, bytes) else value.value

    return json.loads(json.dumps([a, role, data], default=default))


def texts_with_other_options(a: int, b: int) -> object:
    one, other = json.dumps([a, 1]), json.dumps([b, 1], separators=(",", ":"))
    return one == other, one == "[1, 1]", one == "[1,1]", other == "[1,1]"


def texts_of_a_dict_by_server(acks: dict[int, int]) -> object:
    return json.dumps(acks) == json.dumps(dict(sorted(acks.items(), reverse=True)))


def known_texts(data: bytes, s: str) -> object:
    return base64.b64decode(base64.b64encode(data)), bytes.fromhex(s)
