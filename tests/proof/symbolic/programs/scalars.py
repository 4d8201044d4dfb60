"""Integers, flags and choices among constants."""

import math
import random
import statistics
import time

from tests.proof.symbolic.programs.records import Role


def linear_arithmetic(a: int, b: int) -> object:
    return a + b, 3 - a, -b, ~a, +a, 2 * a - b * 3, abs(a - b)


def division_by_constants(a: int) -> object:
    return a // 2, a % 3, divmod(a, 4), a >> 1, a << 2, a & 3, math.floor(a)


def division_by_an_unknown(a: int, b: int) -> object:
    return a // b, a % b


def nonlinear_arithmetic(a: int, b: int) -> object:
    return a * b, a | b, a // -2, a & 5


def few_values(a: int) -> object:
    return (2**a, a * a, {a: "key"}) if 0 <= a < 4 else None


def comparisons(a: int, b: int) -> object:
    return a < b, a <= b, a == b, a != b, 0 < a <= b


def comparisons_with_floats(a: int) -> object:
    return a < 1.5, a <= -1.5, a > 2.0, a >= 3.5, a == 2.0, a != 0.5, a < math.inf


def majority_by_true_division(a: int) -> object:
    return a > 3 / 2, a / 2 > 1


def truth_of_numbers(a: int, b: int) -> object:
    return a and b, a or b, not a, bool(b)


def tuples_compare_in_order(a: int, b: int) -> object:
    return (a, b) >= (1, 2), [a, b] < [b, a]


def least_and_greatest(a: int, b: int) -> object:
    return min(a, b), max(a, b, 1), max([a, b], key=lambda it: -it), min((), default=a)


def medians(a: int, b: int) -> object:
    values = [a, 2, b, 0]
    return sorted(values, reverse=True), statistics.median_low(values), sorted(values)[2]


def stable_sorting(a: int, b: int) -> object:
    pairs = [(a, "first"), (b, "second"), (1, "third")]
    return sorted(pairs, key=lambda pair: pair[0], reverse=True)


def membership(a: int, vote: int | None) -> object:
    return a in (1, 2), a in range(3), a not in {4: 0}, vote in {None, 2}


def lookup_by_a_number(a: int) -> object:
    names = {1: "one", 2: "two"}
    return names.get(a, "many"), names[a + 1]


def lookup_by_a_choice(vote: int | None) -> object:
    counts: dict[int | None, int] = {1: 0}
    counts[vote] = counts.get(vote, 5) + 1
    return counts, counts.pop(2, None)


def optional_number(a: int, vote: int | None) -> object:
    return vote is None, vote == a, vote or 7, isinstance(vote, int)


def none_has_no_order(a: int, vote: int) -> object:
    return vote < a


def flags_are_numbers(a: int, flag: bool) -> object:
    return flag + a, flag is True, flag == 1, int(flag), ("no", "yes")[flag], flag & True


def classes_of_values(a: int, flag: bool, text: str) -> object:
    return type(a), type(flag), type(text), isinstance(flag, int), isinstance(a, bool | str)


def members_of_an_enum(role: Role) -> object:
    return role is Role.LEADER, role != Role.LEADER, role.name, Role(role.value)


def member_by_value(text: str) -> object:
    return Role(text)


def match_on_scalars(a: int, vote: int | None) -> object:
    match vote, a:
        case None, _:
            return "nobody"
        case 1, 0 | 1:
            return "early"
        case int(server), term if term > server:
            return term - server
    return None


def assignment_expression(a: int, b: int) -> object:
    return gap if (gap := a - b) > 0 else -gap


def clocks_and_chance(a: int) -> object:
    deadline = time.monotonic() + random.uniform(1, 2)  # noqa: S311
    return time.monotonic() > deadline, random.randint(max(a, -9), 2) <= 2  # noqa: S311


def negative_shift(a: int) -> object:
    return 1 << min(a, 60)


def rounding(a: int, flag: bool) -> object:
    return round(a), round(a, 1), +flag  # noqa: RUF057


def stand_ins_hide_their_attributes(a: int, role: Role) -> object:
    return getattr(a, "term", 0), role.description, hasattr(role, "_value_"), callable(role)


def power_of_zero(a: int) -> object:
    return 0**a
