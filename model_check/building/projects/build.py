"""Runs the ``build`` command of a user's ``raft-ref.toml``, before that project's Raft is checked.

The command compiles the *adapter*, the program through which the checker drives the Raft. An
adapter may depend on a *kit*, raft-ref's library for its language, so the kits are written first.
The same function builds in the user's directory and in a copy.
"""

import os
import re
import shutil
from collections.abc import Callable, Mapping

from model_check.adapters.kits import KITS, install_kits, update_file, update_link
from model_check.building.confinement import Confinement, require_no_denial
from model_check.building.errors import TargetError
from model_check.building.git import outside_hooks
from model_check.building.processes import run_tool
from model_check.building.projects.file import SUPERVISOR, WORLD, Project, as_argument
from model_check.building.projects.go_modules import lend_vendored_modules
from model_check.building.projects.threads import build_world, refuse_cgo, threaded_environment
from model_check.building.supervisor import built_supervisor
from raft_ref.support.text import abridged, printable

_SHOWN_LINES = 40
"""The number of lines of a failed build's output that are shown."""


def build_project(
    project: Project,
    say: Callable[[str], None],
    confinement: Confinement | None = None,
    original: Project | None = None,
) -> None:
    """Install the kits, and run the build. ``say`` gets the output of a build that fails. A copy
    that differs from its built ``original`` only by probes takes the world of that.

    Raises:
        TargetError: if it fails, or leaves no adapter.
    """
    build = project.table.build
    has_threads = project.table.threads
    environment = {**outside_hooks(), **dict(project.environment)}
    try:
        install_kits(project.directory)
        vendored = lend_vendored_modules(project)
        if build and has_threads:
            environment = threaded_environment(project, environment, vendored)
    except OSError as error:
        raise TargetError(f"cannot write {error.filename}: {error.strerror}") from None
    if build:
        try:
            _run_build(project, build, environment, say, confinement)
        except TargetError:
            if has_threads:  # the compiler would only name what the C code defines
                refuse_cgo(project, environment, is_built=False)
            raise
    # A whole Linux program runs under raft-ref's supervisor, and its adapter is a Python file.
    if project.table.program:
        _link_supervisor(project, say)
        return
    _require_program(project, environment)
    if build and has_threads and original:
        update_link(project.directory / WORLD, original.directory / WORLD)
    elif build and has_threads:
        refuse_cgo(project, environment, is_built=True)
        build_world(project, environment)


def _link_supervisor(project: Project, say: Callable[[str], None]) -> None:
    if not (project.directory / (adapter := project.table.adapter or "")).is_file():
        raise project.error("adapter", f"there is no file {adapter}", "correct the name")
    built = built_supervisor(say)
    try:
        update_file(project.directory / KITS.parent / ".gitignore", "*\n")
        for program in WORLD, SUPERVISOR:
            update_link(project.directory / program, built / program.name)
    except OSError as error:
        raise TargetError(f"cannot write {error.filename}: {error.strerror}") from None


def _require_program(project: Project, environment: Mapping[str, str]) -> None:
    build = project.table.build
    program = project.program
    if program is None:
        return
    path = os.path.join(project.directory, program) if "/" in program else program
    if shutil.which(path, path=environment.get("PATH")):
        return
    if not (project.directory / program).is_file():
        remedy = "make the build write it" if build else 'add build = "COMMAND" to build it'
        when = " after the build" if build else ", and no build"
        cause = f"there is no program {program}{when}"
        raise project.error("adapter", cause, f"correct the name, or {remedy}")
    if "/" not in program:
        raise project.error("adapter", f"{program} is not on the PATH", f"write ./{program}")
    raise project.error("adapter", f"{program} is not executable", "name its interpreter first")


def _run_build(
    project: Project,
    build: str,
    environment: Mapping[str, str],
    say: Callable[[str], None],
    confinement: Confinement | None,
) -> None:
    command = ["/bin/sh", "-ec", as_argument(build)]
    name = f"the build `{abridged(build.strip())}`"
    run = confinement.run if confinement else run_tool
    exit_code, output = run(command, project.directory, environment)
    if not exit_code:
        return
    lines = [abridged(printable(line.expandtabs())) for line in output.splitlines() if line.strip()]
    first = next((line for line in lines if re.search(r"(?i)\berror\b|\.go:\d+", line)), None)
    if len(lines) > _SHOWN_LINES:
        say(f"  ({len(lines) - _SHOWN_LINES:,} earlier lines)")
    for line in lines[-_SHOWN_LINES:]:
        say(f"  {line}")
    if confinement:
        require_no_denial(name, output)
    ending = f"exit code {exit_code}" if exit_code > 0 else f"signal {-exit_code}"
    cause = f"{name} failed with {ending}" + (f" ({first or lines[-1]})" if lines else "")
    raise project.error("build", cause, f"make that command succeed in {project.directory}")
