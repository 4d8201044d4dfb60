"""Finds the `Variant` of a user's code. Every command and the stateful test use `find_variant`.

The variant in use is the global ``variant`` of the module that the user has named, or else of the
module that defines the function. Any other that the code declares must be a part of it: a check
that left it out would pass without the user's timers and properties.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from inspect import unwrap
from pathlib import Path
from typing import Any

from model_check.raft.additions import NO_ADDITIONS, Additions
from model_check.raft.named_core import NamedCore
from model_check.raft.own_code import Globals, OwnCode, own_code
from spec import Variant
from spec.monitor.checker import RuleChecker
from spec.proof.observed import ObservedRule
from spec.proof.stated import StatedRules
from spec.variant import DECLARATIONS

_NAME = "variant"


def find_variant(
    functions: Sequence[Any],
    place: str,
    *,
    named: Globals | None = None,
    caller: Globals | None = None,
    given: Variant | None = None,
) -> tuple[Variant, tuple[type, ...]]:
    """The variant of the code that has these ``functions``, which may be empty, and its classes.

    Args:
        functions: a step function, or those that replace functions of the core.
        place: the name of their file or module, for messages.
        named: the globals of the file or module that an option names.
        caller: the globals of the module that passes a function itself.
        given: the variant that this module has chosen. All others are then ignored.

    Raises:
        ValueError: if the code declares a variant that is not in use.
    """
    modules = [] if named is None else [named]
    declaring = [module for each in DECLARATIONS for module in each.modules[:1]]
    packages = [place, *(str(each.get("__name__")) for each in (*modules, *declaring))]
    code = own_code([*modules, *functions], packages)
    if given is None:
        given = _bound_in(named or {}) or _of_definitions(functions, code) or NO_ADDITIONS.variant
        others = [each.variant for each in DECLARATIONS if any(map(code.has, each.modules))]
        if caller is not None:
            others += _meant_by(caller, functions[0], packages)
        for other in others:
            _require_in_use(other, given, place, is_passed=named is None)
    return given, code.classes


def _bound_in(module: Globals) -> Variant | None:
    return found if isinstance(found := module.get(_NAME), Variant) else None


def _of_definitions(functions: Sequence[Any], code: OwnCode) -> Variant | None:
    """The variant of the nearest module that has one of the ``functions`` under their own name."""
    for module in filter(_bound_in, code.modules):
        if any(_binds(module, it) for each in functions for it in (each, unwrap(each))):
            return _bound_in(module)
    return None


def _binds(module: Globals, function: Any) -> bool:
    """Whether ``module`` offers ``function``, and does not just call it under another name."""
    return any(module.get(name) is function for name in ("step", getattr(function, "__name__", "")))


def _meant_by(caller: Globals, step: object, packages: Sequence[str]) -> Iterator[Variant]:
    """The variants that a module may mean by ``step``, which does not show where it was taken from:
    its own, and those of the modules that it imports and that offer ``step`` too."""
    for module in own_code([caller], packages).modules:
        if module is caller or _binds(module, step):
            yield from filter(None, [_bound_in(module)])


def _require_in_use(other: Variant, used: Variant, place: str, *, is_passed: bool) -> None:
    is_used = used is not NO_ADDITIONS.variant
    lacking = ", ".join(_lacking(used, other))
    if other is used or other == NO_ADDITIONS.variant or (is_used and not lacking):
        return
    if is_passed:
        remedy = "say which variant to test, by variant=; variant=Variant() tests none"
    elif is_used:
        remedy = f"add that to the variant of {place}, or make it from this one by replace"
    else:
        remedy = f"bind it to the name {_NAME} in {place}, or do not load it there"
    why = f", since the one in use lacks {lacking}" if is_used else ""
    raise ValueError(f"{other.place} declares a Variant that is not in use{why}: {remedy}")


def _lacking(used: Variant, other: Variant) -> Iterator[str]:
    """The parts of ``other`` without which a check of ``used`` would be of less."""
    for name in ("initial", "stored"):
        if getattr(other, name) is not None and getattr(used, name) is None:
            yield name
    # By `replace`, the user has chosen the claims. But no step may lose a timer that it handles.
    is_derived = other.lineage == used.lineage[: len(other.lineage)]
    for name in ("timers",) if is_derived else ("timers", "properties", "rules"):
        kept = [*map(_known_as, _listed(getattr(used, name)))]
        declared = map(_known_as, _listed(getattr(other, name)))
        yield from (str(each) for each in declared if each not in kept)


def _listed(value: object) -> list[object]:
    """The items of a field. `Additions` reports a field of the wrong type."""
    return [*value] if isinstance(value, Sequence | Mapping) else [value]


def _known_as(item: object) -> object:
    """The name of a function, since another of that name takes its place; else the item itself."""
    return getattr(item, "__name__", item)


def additions_of(named: NamedCore) -> Additions:
    """The checked variant of the code that ``named`` names. It is the same object for as long as
    the file stays loaded.

    Raises:
        ValueError: if the file cannot be loaded, or a declaration is wrong or not in use.
    """
    return _additions(named, id(_globals_of(named))) if named.is_own else NO_ADDITIONS


@cache
def _additions(named: NamedCore, _loaded: int) -> Additions:
    module = _globals_of(named)
    wanted = (named.core or named.mutant or "").rpartition(":")[2].split(",")
    functions = filter(None, (module.get(each.rpartition(".")[2]) for each in wanted))
    variant, classes = find_variant([*functions], named.place, named=module)
    return Additions(variant, named.place, classes)


def _globals_of(named: NamedCore) -> Globals:
    # Imported here, so that a check of the reference core loads no mutant.
    from model_check.raft.own_core import globals_for

    return globals_for(named.core or named.mutant or "")


def names_of(named: NamedCore) -> Mapping[str, object]:
    """The classes of the user's code that ``named`` names, and the globals of its module."""
    if not named.is_own:
        return {}
    classes = {each.__name__: each for each in reversed(additions_of(named).classes)}
    return {**classes, **_globals_of(named)}


def files_of(named: NamedCore) -> list[Path]:
    """The files of the user's code that ``named`` names, with those that it imports."""
    modules = own_code([_globals_of(named)], [named.place]).modules if named.is_own else ()
    return [Path(file) for module in modules if (file := module.get("__file__"))]


def with_rules_of(stated: StatedRules, checker: RuleChecker) -> RuleChecker:
    """Return ``checker`` with the ``stated`` rules in place of Raft's."""
    rules = stated.rules
    return replace(checker, replaced=tuple((each.id, ObservedRule(each)) for each in rules))
