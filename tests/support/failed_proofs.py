"""Plants a bug in tinyraft, and searches for its run as if a proof had failed."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from model_check.building.loaders.command import load_command
from model_check.building.session import BuildSession
from model_check.conform.after_proof.runs import RunFinder
from model_check.conform.observer import CheckObserver
from model_check.conform.options import CheckOptions
from model_check.conform.stepped import SteppedOutcome
from model_check.proof.adapter.result import CodeLine, ExampleStep, FailedGoal, SizeProof
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline

ENOUGH_SECONDS = 600
"""For the experiments that locate a bug, whose result must not depend on the machine."""


def line_in_tinyraft(folder: Path, text: str) -> CodeLine:
    """Return the only line with ``text`` of the Raft that is in ``folder``."""
    path = folder / "tinyraft.py"
    before, _ = path.read_text("utf-8").split(text)
    return CodeLine(str(path), before.count("\n") + 1, "")


def edit_tinyraft(folder: Path, old: str, new: str) -> CodeLine:
    """Replace a text in that Raft, and return the first line of the change."""
    line = line_in_tinyraft(folder, old)
    path = Path(line.file)
    path.write_text(path.read_text("utf-8").replace(old, new), "utf-8")
    return line


def failed_goal(rule: str, *path: CodeLine, kind: str | None = None, **state: int) -> FailedGoal:
    """Return a goal that fails when server 2 gets a message of this ``kind`` in this ``state``."""
    example = ExampleStep(server=2, event="deliver", state=state, fields={}, kind=kind)
    return FailedGoal(rule, None, example, path)


@contextmanager
def finder_for(command: tuple[str, ...]) -> Iterator[RunFinder]:
    """Yield the searches on the adapter that ``command`` starts."""
    options = CheckOptions()
    with BuildSession() as session:
        adapter = load_command(command).adapter(options.settings, session)
        setup = AdapterSetup(adapter=adapter, space=options.space)
        yield RunFinder(setup=setup, session=session, observer=CheckObserver(), deadline=Deadline())


def outcome_for(command: tuple[str, ...], *proofs: SizeProof) -> SteppedOutcome | None:
    """Return the result of the search after these failed ``proofs``."""
    with finder_for(command) as finder:
        return finder.for_failed_goals(proofs)
