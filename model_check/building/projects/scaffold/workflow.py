"""Generates the files by which ``raft-ref adapter new`` puts a user's Raft under continuous test.

One is a GitHub workflow that checks each pull request. The other is a Hypothesis test for a *core*,
a Raft written as a pure step function in Python. Both are added to a `Scaffold`, the set of files
that the command then writes.
"""

import json
import re
import shlex
from contextlib import suppress
from importlib import metadata
from pathlib import Path
from urllib.parse import urlsplit

from model_check.building.git import GitFailed, git, repository_root
from model_check.building.go_overlay import SUPPORTED
from model_check.building.projects.scaffold.files import Scaffold, render
from model_check.building.projects.scaffold.layout import relative

WORKFLOW = Path(".github/workflows/raft-ref.yml")
CORE_TEST = "test_raft_ref_core.py"


def add_core_test(scaffold: Scaffold, core: str, project: Path) -> None:
    """Add a stateful test of ``core``, which is ``MODULE:FUNCTION`` or ``FILE.py:FUNCTION``."""
    place, _, function = core.rpartition(":")
    file = place if place.endswith(".py") else ""
    scaffold.files[project / CORE_TEST] = render(
        "python/test_core.py.jinja", core=core, module=place, file=file, function=function
    )


def core_commands(core: str) -> dict[str, str]:
    """The commands that check ``core``, by label."""
    return {
        "check": shlex.join(["raft-ref", "check", "--core", core]),
        "test": f"python3 -m pytest {CORE_TEST}",
        "prove": shlex.join(["raft-ref", "prove", "core", "--core", core, "--figure-2"]),
    }


def add_workflow(
    scaffold: Scaffold,
    language: str,
    project: Path,
    core: str | None = None,
    *,
    proves: bool = False,
) -> None:
    """Add the workflow for the directory ``project``: for its project file, or for its ``core``.
    If it ``proves``, it runs ``raft-ref prove`` after ``raft-ref conform``."""
    root = repository_root(project) or project
    source = install_source()
    path = root / (WORKFLOW.with_stem("raft-ref-core") if core else WORKFLOW)
    if project != root and path.exists():  # for another project of the repository
        path = path.with_stem(re.sub(r"[^\w.]+", "-", f"{path.stem}-{relative(project, root)}"))
    scaffold.files[path] = render(
        "workflow.yml.jinja",
        name=path.stem,
        language=language,
        commands=core and core_commands(core),
        proves=proves,
        go_version=SUPPORTED,
        source=source,
        directory=relative(project, root),
        branches=_default_branches(root),
    )
    if not source:
        text = f"RAFT_REF_SOURCE in {relative(path)}: git+https://URL@COMMIT of raft-ref"
        scaffold.advice.append(("fill in", text))


def install_source() -> str:
    """Return the Git URL and commit from which raft-ref was installed, without credentials; an
    empty text unless a runner could fetch it."""
    with suppress(metadata.PackageNotFoundError, ValueError, KeyError):
        origin = json.loads(metadata.distribution("raft-ref").read_text("direct_url.json") or "")
        url, revision = urlsplit(origin["url"]), origin["vcs_info"]
        if revision["vcs"] == "git" and url.scheme in ("https", "http", "ssh"):
            # A runner has no SSH key.
            scheme, host = ("https", url.hostname or "") if url.scheme == "ssh" else url[:2]
            below = f"#subdirectory={origin['subdirectory']}" if "subdirectory" in origin else ""
            address = f"{scheme}://{host.rpartition('@')[2]}{url.path}"
            return f"git+{address}@{revision['commit_id']}{below}"
    return ""


def _default_branches(root: Path) -> list[str]:
    try:
        head = git(root, "symbolic-ref", "refs/remotes/origin/HEAD")
    except GitFailed:
        return ["main", "master"]
    return [head.decode(errors="replace").strip().removeprefix("refs/remotes/origin/")]
