"""The large cases of `tests.raft.test_mutants_pairs`."""

import json
import shlex
from dataclasses import replace

import pytest

from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from model_check.raft.mutants import MUTANTS
from tests.raft.test_mutants_pairs import BUGS, extensions_of
from tests.support.recorded_searches import PAIRS

pytestmark = pytest.mark.slow("mutants")


CHECK = shlex.split("check --max-term 1 --rules --eager --values 1 --workers 1 --json -")


@pytest.mark.parametrize("name", PAIRS)
def test_the_core_holds_where_the_bugs_show(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    pair, line, states, milestones, bugs = PAIRS[name]
    options = shlex.split(line)
    assert run([*CHECK, "--forget", *options]) == 0
    report = json.loads(capsys.readouterr().out)
    assert extensions_of(report["bounds"]) == (("leases",) if pair == ("reads", "leases") else pair)
    assert report["states"] == states
    assert [each for each in milestones if report["reached"].get(each) is None] == []
    for bug in bugs:  # A message that is dead for the core may affect a mutant: no --forget.
        with MUTANTS[bug].in_force():  # --mutant would bring its own bounds
            assert run([*CHECK, *options]) == 1
        assert json.loads(capsys.readouterr().out)["violation"]["property"] == MUTANTS[bug].breaks


def without(bounds: Bounds, extension: str) -> Bounds:
    """The most similar bounds in which an extension is off."""
    script = [*bounds.script]

    def lines_but(word: str) -> tuple[str, ...]:
        return tuple(line for line in script if not line.startswith(word))

    match extension:
        case "leases":  # reads remain, each with a round
            return replace(bounds, reads="index")
        case "reads":
            return replace(bounds, reads="none", script=lines_but("read"))
        case "transfer":  # an election takes its place
            place = script.index("request 2") if "request 2" in script else len(script)
            script.insert(place, "timeout 2")
            return replace(bounds, transfer=False, script=tuple(script))
        case "snapshots":
            if bounds.disk == "async":  # nor is the snapshot written
                assert script.pop(script.index("compact 1") + 1) == "write 1"
            return replace(bounds, snapshots=False, script=lines_but("compact"))
        case "membership":  # commands take the place of configurations
            requests = tuple(line.replace("change", "request") for line in script)
            return replace(bounds, membership="none", effective="append", script=requests)
        case _:
            assert extension == "asynchronous disks"
            return replace(bounds, disk="sync", script=lines_but("write"))


@pytest.mark.parametrize(("bug", "off"), [(bug, off) for bug in BUGS for off in BUGS[bug]])
def test_with_either_extension_off_the_mutant_holds(bug: str, off: str) -> None:
    setup = Setup(bounds=without(MUTANTS[bug].bounds, off), mutant=bug)
    found = check(setup, means=Means(eager=True, workers=1)).exploration
    assert found.verdict == "holds"
    # The second candidate wins, or is refused because it lacks the committed entry.
    assert "commit" in found.reached
    assert found.reached.keys() & {"leader_change", "vote_refused_for_log"}
