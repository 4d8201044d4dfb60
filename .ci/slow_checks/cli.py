"""Run the checks that take too long for every commit. They are the parts in parts.toml.

The parts run in a virtual environment of their own, so a fresh clone will do. A part that fails
does not stop the others. --release and named parts record their results in results.toml.
Exit codes: 0 all have passed, 1 one has failed, 2 usage or a damaged file, 130 interrupted.
"""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Sequence
from datetime import date
from math import inf
from pathlib import Path

from slow_checks.changes import GitError, merge_base, project_files
from slow_checks.distance import Dependencies
from slow_checks.parts import PARTS, DamagedFileError, Part, read_parts
from slow_checks.planning import BUDGET, Planner, next_piece, nights, within_budget
from slow_checks.record import Record
from slow_checks.running import run

PROGRAM = ".ci/slow"
_PRODUCT = ("raft_ref/", "spec/", "model_check/")


class UsageError(Exception):
    """The command line asks for something impossible."""


def main(root: Path, arguments: Sequence[str]) -> int:
    """Run a command line on the project in ``root``, and return the exit code."""
    parser = _parser()
    given = parser.parse_args(arguments)
    if given.parts and (given.release or given.changed is not None or given.nightly is not None):
        parser.error("give parts or a tier, not both")
    if given.budget is not None and given.changed is None and not given.release:
        parser.error("--budget needs --changed or --release")
    try:
        check = _check_tier if given.changed is None else _check_change
        return 0 if check(root, read_parts(root), Record(root), given) else 1
    except UsageError as error:
        parser.error(str(error))
    except DamagedFileError as error:
        parser.exit(2, f"{PROGRAM}: {error}\n")
    except KeyboardInterrupt:
        parser.exit(130, f"\n{PROGRAM}: interrupted\n")


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(PROGRAM, description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help="these parts or shards")
    tier = parser.add_mutually_exclusive_group()
    tier.add_argument(
        "--changed",
        nargs="?",
        const="origin/main",
        metavar="BASE",
        help="the parts nearest to the changes since BASE (default: origin/main)",
    )
    tier.add_argument(
        "--nightly",
        nargs="?",
        const=date.today().toordinal(),
        type=int,
        metavar="NIGHT",
        help="about an hour of parts, in rotation (default: by the date)",
    )
    tier.add_argument(
        "--release",
        action="store_true",
        help="all parts, except those whose recorded pass still holds; the default",
    )
    parser.add_argument(
        "--budget",
        type=_parse_minutes,
        metavar="TIME",
        help="the most to select, such as 45m, 2h or all "
        f"(default: {BUDGET}m for --changed, all for --release)",
    )
    parser.add_argument(
        "--list", action="store_true", help="show the chosen parts and why, and run nothing"
    )
    return parser


def _parse_minutes(text: str) -> float:
    if text == "all":
        return inf
    if match := re.fullmatch(r"(\d+(?:\.\d+)?)([mh])", text):
        return float(match[1]) * (60 if match[2] == "h" else 1)
    raise argparse.ArgumentTypeError(f"{text!r} is not a time; write it like 45m, 2h or all")


def _check_change(root: Path, parts: list[Part], record: Record, given: argparse.Namespace) -> bool:
    """Print and run the parts for ``--changed``, and return whether all have passed."""
    checks = [part for part in parts if not part.benchmark]
    try:
        reasons = Planner(root, record).affected(checks, merge_base(root, given.changed))
    except GitError:
        raise UsageError(
            f"cannot compare with {given.changed}; name a commit: --changed BASE"
        ) from None
    budget = BUDGET if given.budget is None else given.budget
    chosen = within_budget(reasons, budget, record)
    for part in chosen:
        _print_row(part.name, _cost([part], record), f"{part.what} [{reasons[part]}]")
    _print_row("in all", _cost(chosen, record))
    passed = given.list or not chosen or run(root, chosen, None)
    if deferred := [part for part in reasons if part not in chosen]:
        print(f"\n== deferred: {_cost(deferred, record)} beyond the budget of {budget:g} min")
        for part in deferred:
            _print_row(part.name, _cost([part], record), f"[{reasons[part]}]")
        print("To run them:", PROGRAM, *_shortest_names(deferred))
    return passed


def _check_tier(root: Path, parts: list[Part], record: Record, given: argparse.Namespace) -> bool:
    """Print and run a night, a release or the named parts, and return whether all have passed."""
    is_night = given.nightly is not None
    if is_night:
        rotation = nights([part for part in parts if not part.benchmark], record)
        parts = rotation[given.nightly % len(rotation)]
    elif given.parts:
        parts = [part for name in given.parts for part in _parts_named(name, parts)]
    planner = Planner(root, record)
    states = {part: planner.state(part) for part in parts}
    due = [part for part, (is_due, _) in states.items() if is_due or is_night or given.parts]
    chosen = due if given.budget is None else next_piece(due, given.budget, record)
    if due and not chosen:
        raise UsageError(f"no remaining part fits into {given.budget:g} min; raise --budget")
    for part, (_, reason) in states.items():
        cost = _cost([part], record) if part in chosen else "deferred" if part in due else "done"
        _print_row(part.name, cost, f"{part.what} [{reason}]")
    _print_row("in all", _cost(chosen, record))
    if given.list and not (is_night or given.parts):
        _warn_of_gaps(root, [part for part in parts if not part.benchmark], record)
    passed = given.list or not chosen or run(root, chosen, None if is_night else record)
    if deferred := [part for part in due if part not in chosen]:
        print(f"\n== the release is not complete: {_cost(deferred, record)} are deferred")
        print("To continue, repeat the command.")
    return passed


def _warn_of_gaps(root: Path, parts: Sequence[Part], record: Record) -> None:
    """Name the parts that ``--changed`` always defers, and the files that no part lists."""
    for part in parts:
        if record.minutes(part) > BUDGET:
            excess = f"{part.name} takes {_cost([part], record)}, over the budget of {BUDGET:g}"
            print(f"warning: {excess}; give it more shards in {PARTS}", file=sys.stderr)
    try:
        files = project_files(root)
    except GitError:  # without a clone, there is no --changed either
        return
    dependencies = Dependencies(root, files)
    whole = Part("all", "", sources=[*{path for part in parts for path in part.sources}])
    for file in files:
        is_product = file.startswith(_PRODUCT) and not file.endswith("py.typed")
        if is_product and dependencies.distance(whole, file) is None:
            print(f"warning: no part lists {file}; add it to sources in {PARTS}", file=sys.stderr)


def _parts_named(name: str, parts: Sequence[Part]) -> list[Part]:
    if named := [part for part in parts if name in (part.name, part.table)]:
        return named
    raise UsageError(f"no part {name}; there are: {' '.join(part.name for part in parts)}")


def _shortest_names(parts: Sequence[Part]) -> list[str]:
    """The arguments that run ``parts``. The name of a table stands for all its shards."""
    tables = [part.table for part in parts]
    names = (part.table if tables.count(part.table) == part.shards else part.name for part in parts)
    return list(dict.fromkeys(names))


def _cost(parts: Sequence[Part], record: Record) -> str:
    """The planned time of ``parts``, with a ``~`` if it includes an estimate."""
    is_estimate = any(record.measured(part) is None for part in parts)
    return f"{'~' if is_estimate else ''}{record.total(parts):.1f} min"


def _print_row(name: str, cost: str, remark: str = "") -> None:
    print(f"{name:16}{cost:>10}  {remark}".rstrip())
