"""The values that Hypothesis draws for the functions of `programs`, by a parameter's name."""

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

KNOWN = {
    **dict.fromkeys(("i", "j", "k"), _SMALL),
    **dict.fromkeys(("x", "y"), _ANY),
    **dict.fromkeys(("xs", "ys"), _NUMBERS),
    **dict.fromkeys(("s", "t"), _TEXT),
    **dict.fromkeys(("f", "g"), _FLOAT),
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
