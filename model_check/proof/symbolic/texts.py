"""Models the making of text: f-strings, `str`, `repr`, `format`, ``%`` and `print`.

A text with an unknown in it is `Unknown`, so no comparison with it is silently false. `showing`
still calls methods such as ``__repr__``, since they may raise or change something.
"""

import operator
import re
from collections.abc import Callable, Iterable
from dataclasses import replace
from enum import Enum
from string import Formatter
from typing import Any

from model_check.proof.interpreter.terms import ONE, TRUE, disjunction, term_of
from model_check.proof.symbolic.branches import with_merged_paths
from model_check.proof.symbolic.copies import is_rebuilt_from_repr
from model_check.proof.symbolic.descriptions import ATOMS, OneOf, Rows
from model_check.proof.symbolic.domains import ANY_TEXT
from model_check.proof.symbolic.encodings import REPR, Encoded, written
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formats import Placeholder, refuse_format
from model_check.proof.symbolic.formulas import POSITION, always, within
from model_check.proof.symbolic.heap import copy_described, is_constant
from model_check.proof.symbolic.objects import contents
from model_check.proof.symbolic.opaques import domain_of, opaque_of
from model_check.proof.symbolic.operands import refuse
from model_check.proof.symbolic.orders import is_unordered
from model_check.proof.symbolic.scalars import Choice, Number
from model_check.proof.symbolic.showing import (
    inherits_from_object,
    show,
    showing_method,
    shown_within,
    text_by,
)
from model_check.proof.symbolic.stand_ins import StandIn, SubsetStore, Unknown
from model_check.proof.symbolic.unordered_lists import in_one_order


def printed(*values: object) -> None:
    """`print`."""
    RUN.assumptions["Writing to the standard streams does not fail."] = None
    show(*values)


def _is_few(value: object) -> bool:
    """Whether a value is one of a few constants, each of which has one text."""
    if type(value) is Choice:
        options = (option.value for _, option in value.one_of.options)
        return not value.one_of.may_be_text and all(map(_is_few, options))
    if not is_constant(value):
        return False
    parts = [*shown_within(value)]
    has_address = any(
        inherits_from_object(it, "__repr__") for it in parts if not isinstance(it, Enum)
    )
    return not (has_address or any(map(showing_method, parts)) or any(map(is_unordered, parts)))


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
    own = opaque_of(copy_described(values)).values
    is_ascii = separator.isascii() and own.is_typed and own.is_ascii
    return Unknown.of(replace(ANY_TEXT, is_ascii=is_ascii))


def text_from(make: Callable[..., Any], *values: Any, template: str = "") -> Any:
    """The text that a function of the standard library makes of some values."""
    if not all(map(_is_few, values)):
        show(*values)
        return _with_placeholders(make, values, template)

    def real() -> Any:
        text = _made(make, [each.decided() if type(each) is Choice else each for each in values])
        if isinstance(text, Exception):
            raise deliberate(text)
        return text

    return with_merged_paths(real) if Choice in map(type, values) else real()


def representation(value: Any) -> Any:
    """`repr`. That of plain data can be evaluated again."""
    if showing_method(value, ("__repr__",)):
        return text_by(value, "__repr__")
    if type(value) in ATOMS or type(value) in (Choice, Unknown):
        return text_from(repr, value)
    parts = list(shown_within(value))
    is_data = all(
        type(each) in (Choice, Number, Encoded, Unknown, Rows)
        or (contents(each) is not None and not callable(each) and _is_shown_by_parts(each))
        for each in parts
    )
    if is_data and is_rebuilt_from_repr(copy := copy_described(value)):
        return written(REPR, copy)
    return text_from(repr, value)


def _is_shown_by_parts(value: object) -> bool:
    is_whole = not issubclass(type(value), SubsetStore)  # the order of its keys is not known
    return is_whole and not inherits_from_object(value, "__repr__") and not showing_method(value)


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
    name = showing_method(value, ("__str__", "__repr__"))
    if name and (name == "__str__" or inherits_from_object(value, "__str__")):
        return text_by(value, name)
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
        if conversion != "a" and not showing_method(value, ("__format__",)):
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
    if type(left) is not str:
        if issubclass(type(left), str | bytes) and not (is_constant(right) and _is_few(right)):
            refuse()
        return real_call(operator.mod, left, right)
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
