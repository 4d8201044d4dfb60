"""No line of a release's surface goes. `tests.compatibility.surface` says how to record one."""

from functools import cache

import pytest

from tests.compatibility import surface
from tests.compatibility.surface import recorded

_AMONG = "the kinds of extensions were added, which are drawn only for a Config that has them"
_AUTO = "auto chose the compiled engine, which is now the default by name"
_PROFILE = "the default is still paper, unless the directory has a raft-ref.toml"
_INTERNAL = "internal, and removed rather than moved"

NOT_KEPT = {
    # Defaults that differ between d06e224 and 2b9d725. The later one holds.
    "default model_check.check:Means(engine) = None": "None chose the compiled engine, as now",
    "default model_check.check:Setup(properties) = ['ElectionSafety', 'LeaderAppendOnly', "
    "'LogMatching', 'LeaderCompleteness', 'StateMachineSafety', 'MonotonicTerm', "
    "'VoteOncePerTerm', 'CommitStability']": "by default, all properties are checked",
    "default model_check.strategies:messages(among) = [RequestVoteReply, AppendEntriesReply, "
    "RequestVote, AppendEntries]": _AMONG,
    "default model_check.strategies:messages_to(among) = [RequestVoteReply, AppendEntriesReply, "
    "RequestVote, AppendEntries]": _AMONG,
    "default model_check.strategies:node_states(among) = [Follower, Candidate, Leader]": _AMONG,
    "default model_check.strategies:situations(among) = [Follower, Candidate, Leader]": _AMONG,
    "default pytest --raft-profile = 'paper'": _PROFILE,
    "default raft-ref conform --profile = 'paper'": _PROFILE,
    "default raft-ref check --engine = 'auto'": _AUTO,
    "default raft-ref conform --engine = 'auto'": _AUTO,
    # A wrong result.
    "id profile pysyncobj": "it was refuted: it tolerated the loss of committed entries",
    # Modules of d06e224.
    "module model_check.cluster.pysyncobj_node": _INTERNAL,
    "module model_check.commands.claims": _INTERNAL,
    "module model_check.commands.possible": _INTERNAL,
    "module model_check.commands.redo": _INTERNAL,
    "module model_check.plot": _INTERNAL,
    "module model_check.proof.needs": _INTERNAL,
    "module model_check.traces.record": _INTERNAL,
    "module model_check.vectors.exercised": _INTERNAL,
}
"""The lines of d06e224 that are no longer true, each with the reason. 2b9d725 has none."""

EARLIER = [line for lines in recorded().values() for line in lines]


@cache
def present():
    return set(map(for_any_command, surface.surface(EARLIER)))


def for_any_command(line):
    """Releases had a table of exit codes for each command. Now one table holds for all. Likewise,
    ``explore --mutant`` had choices, and now takes any mutant, as other commands do."""
    match line.split():
        case ["exit", _command, verdict, code]:
            return f"exit {verdict.replace('-', '')} {code}"
        case ["choice", "raft-ref", "explore", "--mutant", mutant]:
            return f"id mutant {mutant}"
        case _:
            return line


def gone(release):
    lines = recorded()[release]
    return {for_any_command(each) for each in lines if not each.startswith("version ")} - present()


@pytest.mark.expensive
@pytest.mark.parametrize("release", recorded())
def test_no_line_of_a_release_is_gone(release):
    assert sorted(gone(release)) == sorted(NOT_KEPT if release == "d06e224" else ())


@pytest.mark.parametrize("release", recorded())
def test_the_version_is_not_that_of_a_recorded_release(release):
    (version,) = (line for line in recorded()[release] if line.startswith("version "))
    assert version not in set(surface.package_lines()), "raise the version in pyproject.toml"
