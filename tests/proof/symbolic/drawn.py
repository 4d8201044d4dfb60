"""The values that Hypothesis draws for the functions of `programs`, by a parameter's name."""

import math
from collections.abc import Callable

from hypothesis import strategies as st

_SMALL = st.integers(-3, 6)
_TEXT = st.text("ab1 ,é", max_size=4)
_FLOAT = st.sampled_from([0.5, 0.1, 2.0, -1.5, 0.0, 1e16, 1e308])
_ATOM = st.one_of(_SMALL, st.none(), st.booleans(), _TEXT, _FLOAT)
_NUMBERS = st.lists(_SMALL, max_size=5)
_COUNTS = st.dictionaries(_SMALL, _SMALL, max_size=3)
_ANY = st.one_of(
    _ATOM, _NUMBERS, st.tuples(_ATOM, _ATOM), _COUNTS, st.frozensets(_SMALL, max_size=1)
)
_ODD_NUMBERS = st.sampled_from([2**63, -(2**64), 10**400, -1e300, 5e-324, math.inf, math.nan])
_SPECIFICATION = st.from_regex(r"(.?[<=^])?[+#z]?(0|12)?,?(\.[03])?[bcdefgnosx%]?", fullmatch=True)
_FIELD = st.from_regex(r"\{(0(\[6\]|\.real)?)?(![rsa])?(:(\{1\}|é>9|d|c|\.1f))?\}", fullmatch=True)
_OLD_FIELD = st.from_regex(r"%(\(a\))?[-+0]?(\*|9)?(\.2)?[acdefirsx]", fullmatch=True)

KNOWN = {
    **dict.fromkeys(("i", "j", "k"), _SMALL),
    **dict.fromkeys(("x", "y"), _ANY),
    **dict.fromkeys(("xs", "ys"), _NUMBERS),
    **dict.fromkeys(("s", "t"), _TEXT),
    **dict.fromkeys(("f", "g"), _FLOAT),
    "argument": st.one_of(_ATOM, _ODD_NUMBERS, st.text(max_size=2), st.tuples(_TEXT, _ATOM)),
    "handler": st.sampled_from(["strict", "ignore", "replace", "backslashreplace"]),
    "specification": _SPECIFICATION,
    "template": _FIELD,
    "old_template": _OLD_FIELD.map(lambda field: f"{field} %s"),
    "atom": _ATOM,
    "bound": st.none() | _SMALL,
    "counts": _COUNTS,
    "data": st.binary(max_size=4),
}
"""The symbolic run gets these values as they are. So it runs again for each example."""


def unknown_values(record: type, draft: type) -> dict[str, st.SearchStrategy[object]]:
    """Values for those of `inputs.INPUTS` that have more than their samples."""
    fields = st.integers(0, 3), st.sampled_from("xy")
    return {
        **dict.fromkeys(("a", "b"), st.integers(-4, 12)),
        "any_text": st.text(st.characters()) | st.text("01-_.e ") | st.just("1" * 5000),
        "ascii_text": st.text(st.characters(codec="ascii")),
        "any_bytes": st.binary(),
        "any_float": st.floats(),
        "any_integer": st.integers() | st.integers(-(10**400), 10**400),
        "large": st.integers(-(2**64), 2**64) | st.floats(-(2.0**64), 2.0**64),
        "log": st.lists(st.builds(record, *fields), max_size=6),
        "drafts": st.lists(st.builds(draft, *fields), max_size=6),
    }


def for_each[F: Callable[..., object]](*functions: object) -> Callable[[F], F]:
    """Makes a test case for each of these values, which its first parameter gets."""

    def mark(case: F) -> F:
        vars(case)["for_each"] = functions
        return case

    return mark


def as_constructor[F: Callable[..., object]](case: F) -> F:
    """Lets a test case configure what all servers share, as their constructors may."""
    vars(case)["is_starting"] = True
    return case
