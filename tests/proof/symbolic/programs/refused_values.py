"""Uses of sets, unknown values, codecs and copies that the engine must refuse, as in `refused`."""

import ast
import copy
import itertools
import json
import pickle
import random
import threading
import time
import uuid
from collections import Counter, OrderedDict, deque, namedtuple
from dataclasses import asdict, dataclass, field
from datetime import datetime, timedelta
from typing import Any

from tests.proof.symbolic.programs import records
from tests.proof.symbolic.programs.records import Log, Role

# ruff: noqa: S307 - they decode what was just encoded
# ruff: noqa: S311 - no secret is drawn

_PEERS = frozenset({1, 2, 3})
_NO_OP = object()
_HUGE = 9 * 10**4299


@dataclass
class Box:
    inner: Any


def first_member() -> object:
    return next(iter(_PEERS))  # refused


def first_of_a_set_of_indexes(a: int, b: int) -> object:
    return next(iter({each for each in (a, b + 1)}))  # noqa: C416  # refused


def popped_member(votes: set[int]) -> object:
    return votes.pop()  # refused


def position_in_a_list_of_members() -> object:
    return [each * 2 for each in _PEERS][0]  # noqa: RUF015  # refused


def unpacked_members() -> object:
    first, _, _ = _PEERS  # refused
    return first


def members_in_a_nested_target() -> object:
    (first, _, _), term = _PEERS, 1  # refused
    return first, term


def members_in_a_chain_of_targets() -> object:
    peers = first, _, _ = _PEERS  # refused
    return first, peers


def _guarded_members() -> Any:
    try:
        yield from _PEERS  # refused
    finally:
        pass


def members_from_a_generator() -> object:
    return next(_guarded_members())


def members_in_an_ordered_dict() -> object:
    return OrderedDict.fromkeys(_PEERS)  # refused


def members_beside_a_list() -> object:
    return sorted(zip(_PEERS, "abc", strict=True))  # refused


def first_members() -> object:
    return sorted(itertools.islice(_PEERS, 2))  # refused


def keys_that_change_places() -> object:
    table = {**dict.fromkeys(_PEERS, 0), "x": 0, "y": 0}
    for name in {"x", "y"}:  # refused
        table[name] = table.pop(name)
    return table


def list_as_a_key(a: int) -> object:
    return [a] in {1: 2}  # type: ignore[comparison-overlap]  # refused


def identity_of_floats(now: float) -> object:
    return now + 1 is now + 1  # refused


def members_as_arguments() -> object:
    return range(*_PEERS)  # refused


def numbered_members() -> object:
    return dict(enumerate(_PEERS))  # refused


def tie_of_the_greatest(a: int) -> object:
    return max(_PEERS, key=lambda it: min(it, a))  # refused


def tie_in_sorting() -> object:
    return sorted(_PEERS, key=lambda it: it % 2)  # refused


def last_member_wins() -> object:
    last = None
    for each in _PEERS:  # refused
        last = each
    return last


def one_order_of_six_differs() -> object:
    state = 0
    for each in _PEERS:  # refused
        state = state + 1 if (state, each) in ((0, 2), (1, 3), (2, 1)) else 9
    return state == 3


def first_key_of_a_copied_dict() -> object:
    by_peer = json.loads(json.dumps({**dict.fromkeys([9], 0), **{it: 0 for it in _PEERS}}))  # noqa: C420
    return [*by_peer][1]  # refused


def dict_from_keys() -> object:
    return dict.fromkeys(_PEERS).popitem()  # refused


def counted_members() -> object:
    counts: Counter[int] = Counter()
    counts.update(_PEERS)  # refused
    return counts


def list_read_while_it_is_filled() -> object:
    seen: list[int] = []
    for each in _PEERS:  # refused
        seen.append(each + len(seen))
    return sorted(seen)


def lists_of_members_compared() -> object:
    return list(_PEERS) == [1, 2, 3]  # refused


def part_of_data_without_a_class(a: int) -> object:
    return deque([(a, 1)], maxlen=1)[0][0]  # refused


def decoded_command(text: str) -> object:
    return json.loads(text)  # refused


def growing_backoff(a: int) -> object:
    return 0.1 * 2 ** abs(a)  # refused


def number_too_long_for_a_text(a: int) -> object:
    return f"term {a * _HUGE}"  # refused


def format_that_some_numbers_lack(amount: float) -> object:
    return "%d" % amount  # noqa: UP031  # refused


def identity_of_strings(text: str) -> object:
    return text is Role.LEADER.value  # refused


def dict_changed_in_a_loop_over_it(table: dict[str, str]) -> None:
    for key in table:  # refused
        del table[key]


def other_codec(text: str) -> object:
    return ast.literal_eval(repr([text]).encode().decode("latin-1"))  # refused


def sentinel_in_a_pickle(a: int) -> object:
    return pickle.dumps([a, _NO_OP])  # refused


def sentinel_in_a_copy(a: int) -> object:
    return copy.deepcopy({_NO_OP: a})  # refused


def closure_in_a_copy(a: int) -> object:
    return copy.deepcopy(Box(lambda: a))  # refused


def lock_in_a_pickle() -> object:
    return pickle.dumps(Box(threading.Lock()))  # refused


def counter_in_a_dataclass() -> object:
    return asdict(Box(Counter()))  # refused


def class_out_of_scope(a: int) -> object:
    return eval(repr(records.Record(a, "x")))  # refused


def class_hidden_by_a_variable(a: int) -> object:
    text, Box = repr(_box(a)), None  # noqa: N806
    return eval(text), Box  # refused


def _box(a: int) -> object:
    return Box(a)


def dataclass_as_a_literal(a: int) -> object:
    return ast.literal_eval(repr(Box(a)))  # refused


def infinity_in_a_repr(amount: float) -> object:
    return eval(repr([amount]))  # refused


def enum_in_a_repr(role: Role) -> object:
    return eval(repr([role]))  # refused


def json_that_fails_only_for_a_filled_log(log: Log) -> object:
    return json.dumps(log)  # refused


def hook_on_a_dict_that_is_not_followed(table: dict[str, str]) -> object:
    return json.loads(json.dumps(table), object_hook=len)  # refused


class Fragile:
    def __init__(self, term: int) -> None:
        self.term = term

    def __repr__(self) -> str:
        return str(1 // self.term)  # refused


def text_of_an_element_that_may_raise(log: Log) -> object:
    return f"log {[Fragile(each.term) for each in log]}"


def character_in_a_template(text: str) -> object:
    return "{0[6]}".format(text)  # noqa: UP030, UP032  # refused


def width_that_varies(a: int, b: int) -> object:
    return f"{a:{b}}"  # refused


def attribute_that_is_not_listed(date: Any) -> object:
    return date.tzinfo  # refused


def part_of_a_number(a: int) -> object:
    return a.real  # refused


def bytes_of_an_identifier() -> object:
    return uuid.uuid4().bytes  # refused


def long_sleep(a: int) -> None:
    time.sleep(a)  # refused


def many_random_bits() -> object:
    return random.getrandbits(128)  # refused


def random_backoff(a: int) -> object:
    return random.randint(a, 2 * a)  # refused


def tiny_rate() -> object:
    return random.expovariate(1e-320)  # refused


def doubled_period(date: Any) -> object:
    period = date - datetime.now()
    return period + period  # refused


def postponed_date(date: Any) -> object:
    return date + timedelta(days=36_000)  # refused


def text_of_any_integer(any_integer: int) -> object:
    return f"{[any_integer]}"  # refused


def text_repeated_at_will(a: int) -> object:
    return "-" * a  # refused


def data_nested_again_and_again(table: dict[str, Any], a: int) -> None:
    for _ in range(a):
        table["backup"] = copy.deepcopy(table)  # refused


def tuple_nested_again_and_again(history: list[Any]) -> object:
    for _ in range(17):
        history.append(0)
        history.append((history[-1],))
    return repr(history)  # refused


def element_changed_by_another_name(table: dict[str, Any]) -> object:
    inner: list[object] = []
    table["x"] = inner
    inner.append(_NO_OP)
    return pickle.dumps(table)  # refused


def position_of_a_wrong_character(text: str) -> object:
    try:
        return text.encode("ascii")
    except UnicodeEncodeError as error:
        return error.start  # refused


def hidden_attribute_of_a_template(text: str) -> object:
    return "{.__class__.__name__}".format(text)  # noqa: UP032  # refused


@dataclass
class Unfinished:
    term: int
    vote: int = field(init=False)


def text_of_an_unset_field(a: int) -> object:
    return f"state {Unfinished(a)}"  # refused


_Pair = namedtuple("Couple", "term index")  # type: ignore[name-match]


def element_that_pickle_cannot_find(table: dict[str, Any], a: int) -> object:
    table["x"] = _Pair(a, 0)
    return pickle.dumps(table)  # refused
