"""Finds the `Variant` that a user's file declares."""

from collections.abc import Mapping
from dataclasses import replace
from functools import cache

from model_check.raft.additions import NO_ADDITIONS, Additions
from model_check.raft.named_core import NamedCore
from spec import Variant
from spec.monitor.checker import RuleChecker
from spec.proof.observed import ObservedRule
from spec.proof.stated import StatedRules


def variant_of(named: NamedCore) -> Variant:
    """The variant of the file or module that ``named`` names; an empty one if there is none.

    Raises:
        ValueError: if the file cannot be loaded, or its declaration is wrong.
    """
    return variant_in(names_of(named), named.place)


def names_of(named: NamedCore) -> Mapping[str, object]:
    """The globals of the user's file or module that ``named`` names, if there is one."""
    if not named.is_own:
        return {}
    # Imported here, so that a check of the reference core loads no mutant.
    from model_check.raft.own_core import globals_for

    return globals_for(named.core or named.mutant or "")


def stated_by(named: NamedCore) -> StatedRules:
    """The rules, invariants and sizes of the variant that ``named`` names.

    Raises:
        ValueError: if the file cannot be loaded, or its declaration is wrong.
    """
    return additions_of(named).stated


def with_rules_of(stated: StatedRules, checker: RuleChecker) -> RuleChecker:
    """Return ``checker`` with the ``stated`` rules in place of Raft's."""
    rules = stated.rules
    return replace(checker, replaced=tuple((each.id, ObservedRule(each)) for each in rules))


def variant_in(names: Mapping[str, object], place: str) -> Variant:
    """The variant among the global ``names`` of the file or module ``place``.

    Raises:
        ValueError: if one is bound to another name than ``variant``.
    """
    if isinstance(found := names.get("variant"), Variant):
        return found
    for name, value in names.items():
        if isinstance(value, Variant):
            raise ValueError(f"{place}: its Variant is named {name}: name it variant")
    return Variant()


@cache
def _additions(named: NamedCore, _loaded: int) -> Additions:
    return Additions(variant_of(named), named.place)


def additions_of(named: NamedCore) -> Additions:
    """The checked `variant_of`. It is the same object for as long as the file stays loaded."""
    return _additions(named, id(names_of(named))) if named.is_own else NO_ADDITIONS
