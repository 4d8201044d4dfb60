"""The classes and functions of `model_check` that have changed, and their old forms."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from functools import wraps
from typing import TYPE_CHECKING, Any

from model_check.compat.renamed_ids import RENAMED_MUTANTS
from raft_ref.compat.changes import (
    Adaptation,
    all_of,
    of_method,
    renamed_fields,
    renamed_keys,
    renamed_keywords,
    renamed_methods,
    renamed_values,
    with_members,
)
from raft_ref.compat.deprecation import deprecated
from raft_ref.compat.imports import also_a_module

if TYPE_CHECKING:
    from model_check.kernel.deadline import Deadline
    from model_check.kernel.explore import Budget


# --- Budget(max_seconds=) ------------------------------------------------------------------------


class _Seconds(float):
    """A `Budget.deadline` that starts anew with each exploration, as ``max_seconds`` did."""

    @property
    def seconds(self) -> float:
        return float(self)


def _starting_anew(begun: Callable[[Budget], tuple[Budget, Deadline]]) -> Callable[..., Any]:
    @wraps(begun)
    def starting(self: Budget) -> tuple[Budget, Deadline]:
        from model_check.kernel.deadline import Deadline

        limit: object = self.deadline
        if isinstance(limit, _Seconds):
            self = replace(self, deadline=Deadline(limit.seconds))
        return begun(self)

    return starting


def _seconds(budget: Budget) -> float | None:
    return None if budget.deadline is None else budget.deadline.seconds


@deprecated("Budget.exhausted_at", "Budget.deadline.check")
def _exhausted_at(self: Budget, seconds: float) -> str | None:
    most = _seconds(self)
    return None if most is None or seconds < most else f"the budget of {most:g} seconds"


_BUDGET = all_of(
    renamed_keywords(
        {"max_seconds": "deadline"}, lambda seconds: None if seconds is None else _Seconds(seconds)
    ),
    of_method("begun", _starting_anew),
    with_members(
        max_seconds=property(deprecated("Budget.max_seconds", "Budget.deadline.seconds")(_seconds)),
        exhausted_at=_exhausted_at,
    ),
)


# --- Property.exercised_by -----------------------------------------------------------------------


def _with_sets_of_milestones(unexercised: Callable[..., Any]) -> Callable[..., Any]:
    """`Property.exercised_by` was one set of milestones, all of which had to be reached."""

    @wraps(unexercised)
    def accepting(exercised_by: Mapping[str, Iterable[Any]], reached: Collection[str]) -> Any:
        sets = {
            name: [frozenset({each}) if isinstance(each, str) else each for each in needed]
            for name, needed in exercised_by.items()
        }
        return unexercised(sets, reached)

    return accepting


CHANGED: dict[str, Adaptation] = {
    # --- after d06e224 ---
    "model_check.kernel.counterexample:minimal_replay": renamed_keywords({"broken": "violated"}),
    "model_check.kernel.explore:Budget": _BUDGET,
    "model_check.kernel.explore:explore": also_a_module("model_check.explore"),
    "model_check.kernel.monitor:Monitor": renamed_methods(
        judge="check_history",
        is_beyond="exceeds_limit",
        compare="check_pair",
        survey="check_global",
    ),
    "model_check.kernel.monitor:PropertyMonitor": renamed_methods(seen="visible_step"),
    "model_check.kernel.node:Node": renamed_methods(
        foresee="prefetch", is_outdated="is_dead_message"
    ),
    "model_check.kernel.system:System": renamed_fields(watch="monitor"),
    "model_check.kernel.means:Means": all_of(
        renamed_values("engine", {None: "compiled"}),
        with_members(
            chosen_engine=property(
                deprecated("Means.chosen_engine", "Means.engine")(lambda self: self.engine)
            )
        ),
    ),
    "model_check.raft.setup:Setup": renamed_values("mutant", RENAMED_MUTANTS),
    "model_check.raft.check:check": also_a_module("model_check.check"),
    "model_check.raft.vacuity:unexercised": _with_sets_of_milestones,
    "model_check.raft.mutants.catalogue:MUTANTS": renamed_keys("MUTANTS", RENAMED_MUTANTS),
}
