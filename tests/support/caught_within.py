"""The known bugs that a complete exploration within some bounds would find.

``python -m tests.support.caught_within OPTION...`` takes the options of ``raft-ref check``.

A bug counts if a run within the bounds shows it: its kept run, or one that a short search finds
with the same timeouts, requests and restarts. Other runs may show further bugs.
"""

import sys
from dataclasses import replace
from typing import cast

from model_check.cli.check import CheckOptions, check_command
from model_check.cli.options.groups import read_options
from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import replay
from model_check.kernel.explore import Beam, Budget
from model_check.raft.check import Means, Setup, explore_system
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.catalogue import harmful_mutants
from model_check.raft.runs.stored import kept_actions
from model_check.raft.scripts import scripted
from model_check.raft.system import AnyDiskAction

BASIC_BUGS = harmful_mutants(())
SHORT_SEARCH = Budget(max_states=200_000), Means(workers=1, symmetry=False, beam=Beam(width=300))


def script_of(bug: str) -> tuple[str, ...]:
    """The events of the environment in the kept run of a mutant."""
    events = (each for each in kept_actions(bug) if isinstance(each, Occur))
    return tuple(filter(None, (scripted(each.node, each.event) for each in events)))


def is_caught(bug: str, setup: Setup) -> bool:
    setup, own, bounds = replace(setup, mutant=bug), MUTANTS[bug].bounds, setup.bounds
    if own.disk != bounds.disk or own.servers > bounds.servers or own.restarts > bounds.restarts:
        return False
    system = setup.system()
    if replay(system, cast("tuple[AnyDiskAction, ...]", kept_actions(bug))).violation is not None:
        return True
    if own.max_term > bounds.max_term or own.max_log > bounds.max_log:
        return False
    narrow = replace(setup, bounds=replace(bounds, heartbeats=True, script=script_of(bug)))
    found = explore_system(narrow.system(), *SHORT_SEARCH)
    return replay(system, found.actions).violation is not None


def caught_within(options: list[str]) -> list[str]:
    setup = read_options(CheckOptions, check_command.make_context("check", options)).setup()
    return [bug for bug in BASIC_BUGS if is_caught(bug, setup)]


if __name__ == "__main__":
    caught = caught_within(sys.argv[1:])
    sys.stdout.write(f"at least {len(caught)} of {len(BASIC_BUGS)}: {', '.join(caught)}\n")
