"""Records the run of a finding for the explorer: see `model_check.explorer.recordings`.

    python -m tests.regenerate findings NAME [SCHEDULE]

builds the implementation as ``docs/findings/NAME.md`` says, and plays on it the file that
``raft-ref conform --save-schedule`` has written; by default, the recorded schedule. If the page
replays a schedule with ``--library``, that is the default.
"""

import re
import subprocess
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec

from model_check.building.catalogue import choose
from model_check.cli.schedule import read_schedule, schedule_path
from model_check.encoding.messages import understood
from model_check.explorer.exports import replay_of
from model_check.explorer.recordings import (
    DIRECTORY,
    FindingDisk,
    FindingRecord,
    FindingStep,
    read_recording,
    setup_for,
)
from model_check.explorer.run import beginning, moves_for, take
from model_check.explorer.schedules import on_adapter
from model_check.explorer.subjects import adapter_subject
from model_check.findings.crashes import without_traceback
from model_check.stepped.confirming.step import AdapterStep, step_in_outcome
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.protocol.observed import AdapterReplay, ObservedState
from model_check.stepped.protocol.schedule import Schedule, write_schedule
from model_check.stepped.schedules.steps import TextSchedule
from model_check.stepped.setup import AdapterSetup, schedule_of
from raft_ref import role_name
from spec.monitor.profiles import PAPER, PROFILES, Profile, profile_named
from tests.regenerate import Files, require_known
from tests.support.libraries import adapter_command
from tests.support.paths import FINDINGS, PEERS
from tests.support.targets import library_target


def record(name: str, setup: AdapterSetup, hidden: frozenset[str], run: AdapterReplay) -> bytes:
    """The recording of a run of the implementation ``name``."""
    needs_members = run.violation is not None and run.violation.property.startswith("MEMBERS-")

    def recorded(step: AdapterStep) -> FindingStep:
        return FindingStep(
            step.state.persistent,
            role_name(step.state.role),
            step.state.commit_index,
            step.messages,
            step.applied,
            step.redirect,
            step.failure and without_traceback(step.failure),
            step.restored,
            step.answers,
            step.state.reads,
            _disk_of(step.state),
            step.state.members if needs_members else None,
            step.broken,
        )

    schedule = schedule_of(setup, run)
    schedule = replace(schedule, finding=without_traceback(schedule.finding))
    recording = FindingRecord(
        name,
        setup.profile.name,
        sorted(hidden - {"answers"}),  # the explorer does not check them
        msgspec.Raw(write_schedule(schedule).strip()),
        [recorded(AdapterStep(state)) for state in run.initial],
        [
            recorded(step_in_outcome(each.outcome))
            for each in run.moments
            if each.outcome is not None
        ],
        sorted(setup.features),
    )
    return msgspec.json.format(msgspec.json.encode(recording), indent=0) + b"\n"


def _disk_of(state: ObservedState) -> FindingDisk | None:
    """The disk of ``state``; None if it is synchronous."""
    if state.disk is None:
        return None
    place = [*map(understood, state.waiting)].index
    writes = [(each.persistent, [*map(place, each.messages)]) for each in state.disk.writes]
    return FindingDisk(state.disk.durable, state.waiting, writes)


def page_of(name: str) -> str:
    return (FINDINGS / f"{name}.md").read_text("utf-8")


def peer_of(name: str) -> tuple[str, ...]:
    """The directory of the implementation, and the arguments of its ``build``."""
    peer, arguments = re.findall(r" tests/peers/(\w+)/build DIR(.*)", page_of(name))[0]
    return peer, *arguments.split()


def replayed_by(name: str) -> tuple[Path, str] | None:
    """The schedule and the library, if the page uses a shipped adapter and no peer."""
    found = re.search(r"conform replay (\S+) .*--library ([\w@.-]+)", page_of(name))
    if not found or "/build DIR" in page_of(name):
        return None
    return schedule_path(Path(found[1]), library_target(found[2])), found[2]


def library_recording_of(name: str, file: Path, library: str) -> bytes:
    profile = profile_named(choose(library).library.profile)
    return recording_of(name, adapter_command(library), read_schedule(file), profile)


def recording_of(
    name: str,
    command: tuple[str, ...],
    schedule: Schedule | TextSchedule | None = None,
    default: Profile = PAPER,
) -> bytes:
    schedule = schedule or read_recording(DIRECTORY / f"{name}.json")[1]
    profile = re.search(r"--profile (\w+)", page_of(name))
    setup = setup_for(schedule, command, PROFILES[profile[1]] if profile else default)
    with Learner(setup.adapter, workers=1) as learner:
        setup = setup.declaring(learner.table.init.features)
        subject = adapter_subject(setup, learner)
        run = replay_of(
            take(subject, moves_for(beginning(subject), on_adapter(schedule, setup).actions))
        )
        return record(subject.name, setup, learner.table.hidden, run)


def _recorded(name: str, file: str | None) -> bytes:
    if replayed := replayed_by(name):
        return library_recording_of(name, Path(file or replayed[0]), replayed[1])
    peer, *arguments = peer_of(name)
    schedule = None if file is None else read_schedule(Path(file))
    with TemporaryDirectory() as built:
        subprocess.run([PEERS / peer / "build", built, *arguments], check=True)  # noqa: S603
        return recording_of(name, (f"{built}/adapter",), schedule)


def files(name: str | None = None, schedule: str | None = None) -> Files:
    """The recording of one finding, or of all that have one."""
    names = [name] if name else sorted(path.stem for path in DIRECTORY.glob("*.json"))
    require_known(names, sorted(page.stem for page in FINDINGS.glob("*.md")))
    for each in names:
        yield DIRECTORY / f"{each}.json", _recorded(each, schedule).decode()
