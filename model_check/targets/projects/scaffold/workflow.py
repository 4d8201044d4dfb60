"""Writes the GitHub workflow that checks each pull request against its base."""

from __future__ import annotations

import json
import re
from contextlib import suppress
from importlib import metadata
from pathlib import Path
from urllib.parse import urlsplit

from model_check.targets.git import GitFailed, git, repository_root
from model_check.targets.projects.scaffold.files import Scaffold, render
from model_check.targets.projects.scaffold.layout import relative

WORKFLOW = Path(".github/workflows/raft-ref.yml")


def add_workflow(scaffold: Scaffold, language: str, project: Path) -> None:
    """Add the workflow for the project file in the directory ``project``."""
    root, source = repository_root(project) or project, install_source()
    path = root / WORKFLOW
    if project != root and path.exists():  # for another project of the repository
        path = path.with_stem(re.sub(r"[^\w.]+", "-", f"{path.stem}-{relative(project, root)}"))
    scaffold.files[path] = render(
        "workflow.yml.jinja",
        name=path.stem,
        language=language,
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
