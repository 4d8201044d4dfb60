"""Models the making of text: f-strings, `str`, `repr`, `format`, ``%``, `print` and logging.

A text with an unknown in it is `Unknown`, so no comparison with it is silently false. Methods such
as ``__repr__`` of the user's classes are still called, since they may raise or change something.
"""

import inspect
import operator
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import fields as fields_of
from dataclasses import is_dataclass, replace
from enum import Enum
from string import Formatter
from types import MemberDescriptorType
from typing import Any

from model_check.proof.interpreter.terms import ONE, TRUE, disjunction, term_of
from model_check.proof.symbolic.branches import with_merged_paths
from model_check.proof.symbolic.copies import is_rebuilt_from_repr, own_method
from model_check.proof.symbolic.descriptions import ATOMS, OneOf, Rows
from model_check.proof.symbolic.domains import ANY_TEXT, ANYTHING, AnyObject
from model_check.proof.symbolic.encodings import REPR, Encoded, written
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN, note_traceback
from model_check.proof.symbolic.formats import Placeholder, refuse_format
from model_check.proof.symbolic.formulas import POSITION, always, within
from model_check.proof.symbolic.heap import copy_described, element_of, is_constant
from model_check.proof.symbolic.objects import contents
from model_check.proof.symbolic.opaques import domain_of, opaque_of
from model_check.proof.symbolic.operands import refuse
from model_check.proof.symbolic.orders import is_unordered
from model_check.proof.symbolic.scalars import Choice, Number
from model_check.proof.symbolic.stand_ins import (
    StandIn,
    Store,
    SubsetStore,
    Unknown,
    may_be_too_long,
)
from model_check.proof.symbolic.unordered_lists import in_one_order

_SHOWING = ("__format__", "__str__", "__repr__")
_VIEWS: tuple[type, ...] = type({}.keys()), type({}.values()), type({}.items())
_AGAIN = object()


def _own_method(value: object, names: tuple[str, ...] = _SHOWING) -> str | None:
    return own_method(type(value), names)


def _is_of_object(value: object, name: str) -> bool:
    """Whether a value inherits a method from `object`."""
    return getattr(type(value), name) is getattr(object, name)


def _shown_within(value: Any, seen: dict[int, object]) -> Iterator[Any]:
    """A value, and all that its `repr` shows. An object that is met again is given as `_AGAIN`."""
    if type(value) in ATOMS:
        return
    if type(value) is Rows:
        yield value
        return
    if id(value) in seen:
        yield _AGAIN
        return
    yield value
    is_leaf = issubclass(type(value), StandIn) and not issubclass(type(value), Store)
    is_shown = not is_leaf and not _is_of_object(value, "__repr__") and not callable(value)
    found = contents(value) if is_shown and not _own_method(value) else None
    parts = [*value] if type(value) in _VIEWS else [*found.values] if found else []
    parts += found.keys if found and isinstance(value, dict | set | frozenset) else ()
    parts += value.args if issubclass(type(value), BaseException) else ()
    for part in parts:
        yield from _shown_within(part, seen | {id(value): value})


def _call_own(value: object, name: str) -> Any:
    def call() -> Any:
        text = getattr(value, name)(*[""] * (name == "__format__"))
        if not issubclass(text.__class__, str):
            RUN.refuse(f"a `{name}` that may return no string", "Let it return one.")
        return text

    return with_merged_paths(call, is_pure=True)


def show(*values: object, **_: object) -> None:
    """Have the effects of making a text of these values, as a logger does."""
    for value in values:
        for part in _shown_within(value, {}):
            if type(part) is Rows:
                _show_rows(part)
            elif type(part) in (Unknown, Encoded, Choice):
                _require_shown_plainly(part)
            elif is_dataclass(type(part)):
                _require_fields(part)
            for name in _SHOWING:
                if _own_method(part, (name,)):
                    _show_by(part, name)


def _require_fields(value: Any) -> None:
    """Refuse a dataclass whose `repr` would miss a field, or would compute one."""
    for name in (each.name for each in fields_of(value) if each.repr):
        member = inspect.getattr_static(value, name, _AGAIN)
        is_slot = type(member) is MemberDescriptorType
        is_computed = member is _AGAIN or inspect.isdatadescriptor(member)
        if not hasattr(value, name) if is_slot else is_computed:
            RUN.refuse(f"the text of a dataclass that does not hold `{name}`", "Set that field.")


def _show_by(value: object, name: str) -> None:
    """Call a method that Python may or may not call here. So it must raise nothing."""
    try:
        _call_own(value, name)
    except Exception as error:
        what = f"a `{name}` that may raise {type(error).__name__}"
        RUN.refuse(
            what, "Let it only show the fields.", next(reversed(note_traceback(error)), None)
        )


def _require_shown_plainly(value: Any) -> None:
    if type(value) is Choice:
        if any(_own_method(option.value) for _, option in value.one_of.options):
            with_merged_paths(lambda: show(value.decided()))
    elif type(value) is Unknown and AnyObject in value.domain.kinds | value.opaque.keys.kinds:
        value.refuse()


def _show_rows(rows: Rows) -> None:
    """The methods change nothing, so any one element stands for all."""

    def show_any() -> None:
        if RUN.decide(rows.length > 0):
            RUN.assume(within(position := RUN.fresh(), rows.length))
            show(element_of(rows, position))

    if domain_of(rows) == ANYTHING:
        with_merged_paths(show_any)


def printed(*values: object) -> None:
    """`print`."""
    RUN.assumptions["Writing to the standard streams does not fail."] = None
    _show_digits(*values)


def _show_digits(*values: object) -> None:
    show(*values)
    for value in values:
        for part in _shown_within(value, {}):
            if type(part) is Rows:
                may_be_too_long(part)
            elif type(part) in (Number, Unknown):
                may_be_too_long(part.description())


def _is_few(value: object) -> bool:
    """Whether a value is one of a few constants, each of which has one text."""
    if type(value) is Choice:
        options = (option.value for _, option in value.one_of.options)
        return not value.one_of.may_be_text and all(map(_is_few, options))
    if not is_constant(value):
        return False
    parts = [*_shown_within(value, {})]
    has_address = any(_is_of_object(it, "__repr__") for it in parts if not isinstance(it, Enum))
    return not (has_address or any(map(_own_method, parts)) or any(map(is_unordered, parts)))


def _made(make: Callable[..., Any], sample: Iterable[Any]) -> Any:
    try:
        return make(*sample)
    except (TypeError, ValueError, LookupError, AttributeError, OverflowError) as error:
        return error


def _with_placeholders(make: Callable[..., Any], values: tuple[Any, ...], template: str) -> Unknown:
    """Any text, unless the format is wrong, as ``"%d"`` is for a string or for None."""
    own = [it if type(it) is not Choice and _is_few(it) else Placeholder(it) for it in values]
    text = _made(make, own)
    if isinstance(text, Exception):
        raise deliberate(text)
    # The sample may lack what other values get, such as the character that fills a field.
    sources = text, template, *(str(it) for it in own if isinstance(it, str | Placeholder))
    return Unknown.of(replace(ANY_TEXT, is_ascii=all(each.isascii() for each in sources)))


def _require_strings(items: list[Any]) -> None:
    """Raise what `str.join` raises for a list with these `ListStore.items`."""
    for item in items:
        cases = item.cases() if type(item) is Rows else [(TRUE, copy_described(item))]
        for when, form in cases:
            kinds = domain_of(form).kinds
            is_wrong = term_of(kinds != {str})
            if isinstance(form, OneOf):
                others = (code for code, it in form.options if not isinstance(it.value, str))
                is_wrong = disjunction(map(form.code.equals, others))
            length = item.length if type(item) is Rows else ONE
            if RUN.decide(~always(~(within(POSITION, length) & when & is_wrong))):
                if not isinstance(form, OneOf) and (str in kinds or not domain_of(form).is_typed):
                    RUN.refuse("`join` of values that may be no strings", "Apply `str` to each.")
                raise deliberate(TypeError("sequence item: expected str instance"))


def joined(separator: str, parts: Any, /) -> Any:
    """`str.join`."""
    given = RUN.models.to_list(parts)
    values = in_one_order(given)
    if values is given and values.is_known and all(map(_is_few, values.items)):
        return text_from(lambda *own: separator.join(own), *values.items)
    _require_strings(values.items)
    is_ascii = separator.isascii() and opaque_of(copy_described(values)).values.is_ascii
    return Unknown.of(replace(ANY_TEXT, is_ascii=is_ascii))


def text_from(make: Callable[..., Any], *values: Any, template: str = "") -> Any:
    """The text that a function of the standard library makes of some values."""
    if not all(map(_is_few, values)):
        _show_digits(*values)
        return _with_placeholders(make, values, template)

    def real() -> Any:
        text = _made(make, [each.decided() if type(each) is Choice else each for each in values])
        if isinstance(text, Exception):
            raise deliberate(text)
        return text

    return with_merged_paths(real) if Choice in map(type, values) else real()


def representation(value: Any) -> Any:
    """`repr`. That of plain data can be evaluated again."""
    if _own_method(value, ("__repr__",)):
        return _call_own(value, "__repr__")
    if type(value) in ATOMS or type(value) in (Choice, Unknown):
        return text_from(repr, value)
    parts = list(_shown_within(value, {}))
    is_data = all(
        issubclass(type(each), SubsetStore | Choice | Number | Encoded | Unknown | Rows)
        or (contents(each) is not None and not callable(each) and _is_shown_by_parts(each))
        for each in parts
    )
    if is_data and is_rebuilt_from_repr(copy := copy_described(value)):
        return written(REPR, copy)
    return text_from(repr, value)


def _is_shown_by_parts(value: object) -> bool:
    return not _is_of_object(value, "__repr__") and not _own_method(value)


def string(value: Any = "", *codec: object, **options: object) -> Any:
    """`str`."""
    if codec or options:
        if value.__class__ is not bytes:
            refuse()
        return RUN.models.called(value.decode, *codec, **options)
    if issubclass(type(value), StandIn) and _is_text(value):
        return value
    if type(value) is Choice and value.one_of.may_be_text:
        return string(value.decided())
    name = _own_method(value, ("__str__", "__repr__"))
    if name and (name == "__str__" or _is_of_object(value, "__str__")):
        return _call_own(value, name)
    is_container = contents(value) is not None and not callable(value)
    return representation(value) if is_container or type(value) is Number else text_from(str, value)


def _is_text(value: Any) -> bool:
    if type(value) is Choice:
        return all(type(option.value) is str for _, option in value.one_of.options)
    return value.__class__ is str


def formatted(*parts: Any) -> Any:
    """An f-string. Each part is a string, or a value with its conversion and its specification."""
    fields = [each for each in parts if type(each) is tuple]
    if len(parts) == 1 and fields and type(fields[0][2]) is str and not fields[0][2]:
        value, conversion, _ = fields[0]
        if conversion != "a" and not _own_method(value, ("__format__",)):
            return representation(value) if conversion == "r" else string(value)

    def make(*values: Any) -> str:
        if Placeholder in map(type, values[1::2]):
            refuse_format()
        given = iter(values)
        return "".join(
            each if type(each) is str else format(_CONVERSIONS[each[1]](next(given)), next(given))
            for each in parts
        )

    return text_from(
        make, *(it for value, _, specification in fields for it in (value, specification))
    )


_CONVERSIONS: dict[str, Callable[[Any], Any]] = {"": lambda it: it, "s": str, "r": repr, "a": ascii}


def by_template(template: str, /, *values: Any, **named: Any) -> Any:
    """`str.format`."""

    def make(*own: Any) -> str:
        if Placeholder in map(type, own):
            for _, field, specification, _ in Formatter().parse(template):
                if re.search(r"[.\[]", field or "") or "{" in (specification or ""):
                    refuse_format()
        positional, others = own[: len(values)], own[len(values) :]
        return template.format(*positional, **dict(zip(named, others, strict=True)))

    return text_from(make, *values, *named.values(), template=template)


def modulo(left: Any, right: Any) -> Any:
    """The operator ``%``."""
    left = left.decided() if type(left) is Choice and _is_text(left) else left
    if type(left) is not str:
        is_format = issubclass(type(left), str | bytes) and not is_constant(right)
        return refuse() if is_format else real_call(operator.mod, left, right)
    if type(right) is not tuple and issubclass(right.__class__, tuple | Unknown):
        refuse()  # its elements would be the arguments
    values = right if type(right) is tuple else (right,)
    if re.search(r"%(\(.*\))?[-+ #\d.]*[*c]", left.replace("%%", "")) and not _is_few(right):
        refuse_format()  # Python wants a real integer or character for these
    if type(right) is dict and "%(" in left:
        if re.search("%[^(]", left.replace("%%", "")):
            refuse()
        return text_from(lambda *own: left % dict(zip(right, own, strict=True)), *right.values())
    is_one = type(right) is not tuple
    if is_one and not _is_few(right) and "%" not in left.replace("%%", ""):
        refuse()  # Python takes a container for a mapping, which may stay unused
    return text_from(lambda *own: left % (own[0] if is_one else own), *values)
