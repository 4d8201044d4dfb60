"""Run the checks that take too long for every commit. They are the parts in parts.toml.

The parts run in a virtual environment of their own, so a fresh clone will do. A part that fails
does not stop the others. Except with --changed, the results are recorded in results.toml.
Exit codes: 0 all have passed, 1 one has failed or the gate is not passed, 2 usage or a damaged
file, 130 interrupted.
"""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence
from math import inf
from pathlib import Path

from slow_checks.changes import GitError, changed_files, merge_base
from slow_checks.gate import has_passed, obstacles, record_pass
from slow_checks.parts import DamagedFileError, Part, read_parts
from slow_checks.planning import CHANGE_MINUTES, NIGHT_MINUTES, affected, nights, within_budget
from slow_checks.record import RECORD, Record
from slow_checks.running import run

PROGRAM = ".ci/slow"


class UsageError(Exception):
    """The command line asks for something impossible."""


def main(root: Path, arguments: Sequence[str]) -> int:
    """Run a command line on the project in ``root``, and return the exit code."""
    parser = _parser()
    given = parser.parse_args(arguments)
    if given.parts and (given.release or given.changed is not None or given.nightly is not None):
        parser.error("give parts or a tier, not both")
    if given.parts and given.budget is not None:
        parser.error("--budget needs --changed, --nightly or --release")
    if given.changed is not None:
        check = _check_change
    else:
        check = _check_parts if given.parts or given.nightly is not None else _check_release
    try:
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
        help="the parts whose sources have changed since BASE (default: origin/main)",
    )
    tier.add_argument(
        "--nightly",
        nargs="?",
        const=0,
        type=int,
        metavar="NIGHT",
        help="the parts of the rotation that have waited longest; or those due in NIGHT nights",
    )
    tier.add_argument(
        "--release",
        action="store_true",
        help="the gate, except the parts that have passed on this source; the default",
    )
    parser.add_argument(
        "--budget",
        type=_parse_minutes,
        metavar="TIME",
        help=f"the most to select, such as 45m, 2h or all (default: {CHANGE_MINUTES}m for "
        f"--changed, {NIGHT_MINUTES}m for --nightly, all for --release)",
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
    try:
        files = changed_files(root, merge_base(root, given.changed))
    except GitError:
        raise UsageError(
            f"cannot compare with {given.changed}; name a commit: --changed BASE"
        ) from None
    reasons = affected([part for part in parts if not part.benchmark], files, record)
    budget = CHANGE_MINUTES if given.budget is None else given.budget
    chosen = within_budget(reasons, budget, record)
    for part in chosen:
        _print_row(part.name, _cost([part], record), f"{part.what} [{reasons[part]}]")
    _print_row("in all", _cost(chosen, record))
    passed = given.list or not chosen or run(root, chosen, None)
    if deferred := [part for part in reasons if part not in chosen]:
        print(f"\n== deferred: {_cost(deferred, record)} beyond the budget of {budget:g} min")
        for part in deferred:
            _print_row(part.name, _cost([part], record), f"[{reasons[part]}]")
        print("To run them:", PROGRAM, *(part.name for part in deferred))
    return passed


def _check_parts(root: Path, parts: list[Part], record: Record, given: argparse.Namespace) -> bool:
    """Print and run the named parts or those of a night, and return whether all have passed."""
    if given.parts:
        chosen = [part for name in given.parts for part in _parts_named(name, parts)]
    else:
        budget = NIGHT_MINUTES if given.budget is None else given.budget
        rotation = [*nights([part for part in parts if not part.gate], budget, record)]
        chosen = rotation[given.nightly % len(rotation)] if rotation else []
    for part in chosen:
        _print_row(part.name, _cost([part], record), _described(part, record))
    _print_row("in all", _cost(chosen, record))
    return given.list or not chosen or run(root, chosen, record)


def _check_release(
    root: Path, parts: list[Part], record: Record, given: argparse.Namespace
) -> bool:
    """Print and run the rest of the gate, and return whether the source may be released."""
    gate = [part for part in parts if part.gate]
    if not gate:
        raise UsageError("no part is in the gate")
    due = [part for part in gate if not has_passed(root, record, part.name)]
    # A part that has failed comes last, or it could take the budget of every piece.
    fitting = within_budget(
        sorted(due, key=lambda part: record.has_failed(part.name)),
        inf if given.budget is None else given.budget,
        record,
    )
    chosen = [part for part in due if part in fitting]
    if due and not chosen:
        raise UsageError(f"no remaining part fits into {given.budget:g} min; raise --budget")
    for part in gate:
        cost = _cost([part], record) if part in chosen else "deferred" if part in due else "done"
        _print_row(part.name, cost, _described(part, record))
    _print_row("in all", _cost(chosen, record))
    if given.list:
        print("\n== in rotation")
        for part in parts:
            if not part.gate:
                _print_row(part.name, _cost([part], record), _described(part, record))
        return True
    _require_clean_commit(root)
    if chosen:
        run(root, chosen, record)
    record.reload()
    if reasons := [*obstacles(root, parts, record)]:
        print("\n== the gate is not passed", *reasons, sep="\n")
        return False
    print(f"\n== the gate is passed at {record_pass(root, parts, record)}; commit {RECORD}")
    return True


def _require_clean_commit(root: Path) -> None:
    """Refuse a run of the gate whose results could not be recorded."""
    try:
        files = changed_files(root, "HEAD")
    except GitError:
        raise UsageError("the gate runs on a commit, so it needs git and a clone") from None
    if files:
        raise UsageError(f"the gate runs on a commit: commit or remove {', '.join(files)}")


def _parts_named(name: str, parts: Sequence[Part]) -> list[Part]:
    if named := [part for part in parts if name in (part.name, part.table)]:
        return named
    raise UsageError(f"no part {name}; there are: {' '.join(part.name for part in parts)}")


def _described(part: Part, record: Record) -> str:
    entry = record.entries.get(part.name)
    return f"{part.what} [{f'{entry.result} at {entry.commit}' if entry else 'no recorded run'}]"


def _cost(parts: Sequence[Part], record: Record) -> str:
    """The planned time of ``parts``, with a ``~`` if it includes an estimate."""
    is_estimate = any(record.measured(part.name) is None for part in parts)
    return f"{'~' if is_estimate else ''}{record.total(parts):.1f} min"


def _print_row(name: str, cost: str, remark: str = "") -> None:
    print(f"{name:18}{cost:>10}  {remark}".rstrip())
