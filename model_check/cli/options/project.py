"""Takes the defaults of a command's options from the project file, ``raft-ref.toml``.

`use_project_file` runs before most options are parsed, and puts the file's values into click's
``default_map``, so that the command line wins. If the command line names another implementation
than the file does, only general keys such as ``depth`` apply. A `ProjectUse` records what was
taken; `project_use` and `chosen` read it later, so that a message can say where a value came from.
"""

import os
import shlex
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import click
from msgspec import structs

from model_check.building.catalogue import as_folder, choose
from model_check.building.errors import TargetError
from model_check.building.known_bugs import known_bugs_of
from model_check.building.projects.file import Project, find_project
from model_check.building.projects.python_adapter import has_python_adapter
from model_check.cli.options.profile import has_profile
from model_check.cli.options.usage import given
from spec.monitor.profiles import PROFILES

_PARAMETERS = {
    "library": "library_name",
    "baseline": "baseline_path",
    "budget": "max_seconds",
    "options": "adapter_options",
}
"""For each key of the project file that is named differently: the command's parameter."""
_GENERAL = "depth", "fail_on", "seed", "workers", "budget", "step_timeout"
"""The keys that still apply if the command line names another implementation than the file."""


@dataclass
class ProjectUse:
    """The part of a project file that the running command uses."""

    file: str = ""
    """The path of the file; empty if nothing is used."""
    project: Project | None = None
    """The project, if its file builds and starts the adapter."""
    defaults: dict[str, Any] = field(default_factory=dict)
    """The values of parameters that the command line does not set."""
    options: dict[str, str] = field(default_factory=dict)
    """The adapter's options that the command line does not set."""
    has_base: bool = False
    """Whether the file's ``against`` applies, even if the command line overrides it."""

    @property
    def starts_adapter(self) -> bool:
        """Whether the file's commands build and start the adapter."""
        return self.project is not None


def project_use() -> ProjectUse:
    """Return what the running command has taken from a project file."""
    context = click.get_current_context(silent=True)
    use: ProjectUse | None = context.meta.get(__name__) if context else None
    return use or ProjectUse()


def is_in_python_project() -> bool:
    """Return whether a project file applies here, and starts an adapter in Python.

    Raises:
        TargetError: if the file is not valid.
    """
    project = find_project(Path.cwd(), is_needed=False)
    return project is not None and has_python_adapter(project)


def chosen(*names: str) -> list[str]:
    """Like `given`, but also names the parameters that the project file sets."""
    use = project_use()
    keys = {name: key for key, name in _PARAMETERS.items()}
    in_file = (f"{keys.get(name, name)} in {use.file}" for name in names if name in use.defaults)
    return [*given(*names), *in_file]


def use_project_file(context: click.Context, parsed: Mapping[str, Any]) -> None:
    """Set the command's defaults from the project file. ``parsed`` has the command line's values.

    Raises:
        click.ClickException: if the file is not valid.
    """
    command = parsed.get("command")
    command = command if isinstance(command, tuple | list) else ()
    is_named = bool(command) or "library_name" in parsed
    try:
        if (project := find_project(Path.cwd(), is_needed=not is_named)) is None:
            return
        values = _values(project)
        if is_named and _names_another(project, parsed, [*command]):
            values = {key: value for key, value in values.items() if key in _GENERAL}
        use = ProjectUse(has_base="against" in values)
        if parsed.get("update_baseline"):  # an update must see the old findings, too
            values.pop("against", None)
        if context.command.name == "conform replay":  # it would accept the finding to be shown
            values.pop("baseline", None)
        flagged = {text.partition("=")[0] for text in parsed.get("adapter_options", ())}
        has_options = bool(values.pop("options", None))
        if has_options:
            use.options = {name: it for name, it in project.options.items() if name not in flagged}
        parameters = {parameter.name: parameter for parameter in context.command.params}
        for key, value in values.items():
            if (name := _PARAMETERS.get(key, key)) in parameters and name not in parsed:
                _require_valid(project, key, value, parameters[name], context)
                use.defaults[name] = value
        if project.table.adapter and not is_named:
            use.project = project
            _require_known_bugs(project)
    except TargetError as error:
        raise click.ClickException(str(error)) from None
    use.file = str(project) if use.project or use.defaults or use.options else ""
    context.meta[__name__] = use
    context.default_map = dict(use.defaults)


def _values(project: Project) -> dict[str, Any]:
    """Return the file's values by key, with paths that lead from the current directory."""
    table = project.table
    values = {key: value for key, value in structs.asdict(table).items() if value is not None}
    values |= {key: project.located(values[key]) for key in ("source", "baseline") if key in values}
    if table.library and "/" in table.library:
        values["library"] = as_folder(project.located(table.library))
    if table.against and table.against.startswith((".", "~")):  # a path, not a revision
        values["against"] = as_folder(project.located(table.against))
    file = (table.profile or "").partition("+")[0]
    if has_profile(project.path):
        if table.profile and project.located(file) != str(project):
            raise project.error("profile", "the file has a profile of its own", "delete this key")
        values["profile"] = str(project)
    if table.profile and file not in PROFILES and os.path.isfile(project.located(file)):
        values["profile"] = project.located(table.profile)
    return values


def _names_another(project: Project, parsed: Mapping[str, Any], command: list[str]) -> bool:
    """Return whether the file and the command line name different implementations."""
    table = project.table
    if table.adapter:
        is_there = Path.cwd() == project.directory
        return not is_there or command != shlex.split(table.adapter, comments=True)
    values = _values(project)
    library = parsed.get("library_name", "")
    library = as_folder(os.path.relpath(library)) if "/" in library else library
    source = parsed.get("source") and os.path.relpath(parsed["source"])
    return bool(table.library) and (library, source) != (values["library"], values.get("source"))


def _require_valid(
    project: Project, key: str, value: Any, parameter: click.Parameter, context: click.Context
) -> None:
    try:
        parameter.type.convert(value, parameter, context)
        if key == "library":
            choose(value)
    except (click.BadParameter, TargetError) as error:
        raise project.error(key, f"{key}: {str(error).rstrip('.')}", "correct it") from None


def _require_known_bugs(project: Project) -> None:
    """Read the known bugs now, so that a mistake in them does not cost a whole check."""
    if (path := project.known_bugs_file) and not path.is_file():
        raise project.error("known_bugs", f"there is no file {path}", "correct the path")
    known_bugs_of(project)
