"""How many bugs of the catalogue ``raft-ref conform`` reports with their consequence.

    python -m tests.detection.consequences FILE

Each bug runs behind the adapter of the core, in this process. The plan of the depth ``standard``
stops at its first finding. Unless that `is_shown` already, its consequences are searched as the
command does. For a bug that `is_held_out`, that is repeated with the steps of the depth ``quick``,
and without the bug's own known run, which an unknown bug would not have.
"""

import zlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from unittest.mock import patch

import click
import msgspec

from model_check.findings.consequence import DATA_DAMAGE, SAFETY_VIOLATIONS
from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.consequences import with_consequences
from model_check.plan.detection import HARMFUL_MUTANTS
from model_check.plan.execution import run_plan
from model_check.plan.plan import plan_of
from model_check.plan.search import Depth, ExhaustiveSearch
from model_check.plan.verdict import PlanResult
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.mutant import PRIMARY
from model_check.stepped.protocol import core
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.process import STEP_TIMEOUT, AdapterFailed, AdapterProcess
from model_check.stepped.protocol.requests import decode_reply, encode_request
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline

RECORD = Path(__file__).with_name("consequences.ndjson")


class ConsequenceLine(msgspec.Struct, frozen=True, omit_defaults=True):
    """The result for one bug."""

    bug: str
    found: tuple[str, ...]
    """The names of the plan's first finding."""
    violated: tuple[str, ...]
    """The consequences that are reported, the worst first."""
    steps: int
    violated_if_unknown: tuple[str, ...] | None = None
    """The same without its own known run, if it is held out."""
    steps_if_unknown: int | None = None


@dataclass(frozen=True, kw_only=True)
class DirectAdapter(Adapter):
    """The adapter of the core. Requests and replies are encoded as usual, but take no pipe."""

    def start(self):
        return _DirectCluster(self)


class _DirectCluster(Cluster):
    def __init__(self, adapter):
        self._host = core.CoreHost()
        with patch.object(AdapterProcess, "__init__", return_value=None):
            super().__init__(adapter)

    def exchange(self, requests):
        return [decode_reply(self._host.reply(encode_request(each)), each) for each in requests]

    def failed(self, reason, reply):
        return AdapterFailed(f"{reason}: {reply}")

    def close(self):
        """There is no process to end."""


def setup_of(**options: str) -> AdapterSetup:
    """What the plain command checks of the core with these options."""
    adapter = DirectAdapter(
        command=core.COMMAND, servers=3, options=(*options.items(),), step_timeout=STEP_TIMEOUT
    )
    return AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))


def first_finding(bug: str) -> PlanResult:
    with adapter_subject(setup_of(mutant=bug), Deadline()) as subject:
        searches = plan_of("adapter", "standard", subject.features)
        # Explorations need the compiled engine, and every bug is found before them.
        runs = [each for each in searches if not isinstance(each, ExhaustiveSearch)]
        return run_plan(subject, runs, Deadline(), stop_at_first=True)


def measured(bug: str) -> ConsequenceLine:
    found = first_finding(bug)
    names = found.search_findings[0].names if found.search_findings else ()

    def search(depth: Depth, *withheld: str) -> tuple[tuple[str, ...], int]:
        if is_shown(bug, names):
            return names[:1], 0
        result = with_consequences(
            replace(found, depth=depth), Deadline(), withheld=frozenset(withheld)
        )
        return result.consequences[0].violated if names else (), sum(
            it.steps for it in result.consequences
        )

    if_unknown = search("quick", bug) if is_held_out(bug) else ()
    return ConsequenceLine(bug, names, *search("standard"), *if_unknown)


def is_shown(bug: str, violated: Sequence[str]) -> bool:
    """An auxiliary property counts only for a bug that violates no other in the catalogue."""
    counted = SAFETY_VIOLATIONS if MUTANTS[bug].is_auxiliary else {*PRIMARY, *DATA_DAMAGE}
    return any(each in counted for each in violated)


def is_held_out(bug: str) -> bool:
    """Improve the search only with the other bugs, or these say nothing any more."""
    return zlib.crc32(bug.encode()) % 2 == 1


def read(path: Path = RECORD) -> list[ConsequenceLine]:
    return msgspec.json.Decoder(ConsequenceLine).decode_lines(path.read_bytes())


def table(lines: Iterable[ConsequenceLine]) -> Iterator[tuple[object, ...]]:
    """The rows of the table that the command prints."""
    yield "bugs of the [catalogue](bugs.md)", "number", "reported with a consequence", "rate"
    every = [*lines]
    held_out = [each for each in every if is_held_out(each.bug)]
    for name, some, field in (
        ("all, without the further search", every, "found"),
        ("all", every, "violated"),
        ("held out", held_out, "violated"),
        ("held out, without their stored runs", held_out, "violated_if_unknown"),
    ):
        count = sum(is_shown(each.bug, getattr(each, field)) for each in some)
        yield name, len(some), count, f"{100 * count / max(len(some), 1):.0f} %"


@click.command()
@click.argument("path", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path))
def main(path: Path) -> None:
    """Add a line to FILE for each bug that it lacks, and print the table."""
    known = {each.bug for each in read(path)} if path.exists() else set()
    for bug in (each for each in HARMFUL_MUTANTS if each not in known):
        line = msgspec.json.encode(measured(bug))
        click.echo(line, err=True)
        with path.open("ab") as file:
            file.write(line + b"\n")
    for row in table(read(path)):
        click.echo(" | ".join(map(str, row)))


if __name__ == "__main__":
    main()
