"""Keeps the install steps of a copy's build from overwriting programs that the user installed.

raft-ref runs the user's build command in a copy of the project, with an earlier revision or
instrumented sources. A step such as ``go install`` would put that variant in the place of the real
program.

`redirected_installs` points the install folders of Go, Cargo and Maven to a folder beside the copy.
`refuse_installs` rejects the build commands that cannot be redirected, such as ``sudo make
install``. Without Landlock, the Linux sandbox that confines a build, it also searches the command
and its scripts for steps that write outside the project.
"""

import os
import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree

from model_check.building.checkout import Tree
from model_check.building.confinement import maven_repository
from model_check.building.errors import TargetError
from model_check.building.projects.file import Project
from model_check.building.projects.relocation import Relocation
from raft_ref.support import landlock

_SHARED = re.compile(
    r"\bmvnw?\b[^;&|\n]*\sinstall\b|publishToMavenLocal|setup\.py (?:develop|install)"
    r"|uv pip [^;&|\n]*--system|sudo make install"
)
"""Matches a build step whose result a copy would share with the original."""
_ELSEWHERE = r"""["']?(?:~|\$\{?HOME\b|/(?!dev/))(?![^\s;&|]*\.cache/)[^\s;&|]*"""
_OUTSIDE = re.compile(
    r"(?m)\b(?:make\b[^;&|\n]*\sinstall|cmake --install)\b(?![^;&|\n]*(?i:prefix|destdir))"
    r"|\bnpm (?:link|i\w* (?:-g|--global))\b"
    rf"|(?:\s-o\s+|>\s*|(?i:prefix|--root|GOBIN)[= ]){_ELSEWHERE}"
    rf"|\b(?:cp|mv|ln|rm|install|touch|tee)\s(?:[^;&|\n]*\s)?{_ELSEWHERE}(?=\s*(?:$|[;&|]))"
)
"""Matches a step that plainly writes outside the project. Only Landlock can stop it as it runs."""
_SCRIPT = re.compile(r"(?:\b(?:ba)?sh (?:-\w+ )*|(?=[\w./-]+\.sh\b))([\w./-]+)")
_PREFIXES = {"GOBIN": "bin", "CARGO_INSTALL_ROOT": ""}
"""The variables that say where tools install, each with its folder below a prefix."""


def refuse_installs(project: Project, tree: Tree) -> None:
    """Raise `TargetError` if the project's build must not run in a copy with these files."""
    found = _SHARED.search(build := project.table.build or "")
    if not found and not landlock.version():
        folder = project.directory.relative_to(project.root)
        words = _SCRIPT.findall(build)
        scripts = filter(None, (tree.get(os.path.normpath(folder / word)) for word in words))
        texts = build, *(script.content.decode(errors="replace") for script in scripts)
        inside = Relocation(project.root, Path("copy"))
        found = _OUTSIDE.search(re.sub(r"(?m)^\s*#.*", "", inside.text("\n".join(texts))))
    if found:
        raise TargetError(
            f"`{found[0].strip()}` in a copy would replace what your own build has installed: let "
            "the build write only below the project"
        )


def redirected_installs(
    move: Relocation, tree: Tree, environment: Mapping[str, str]
) -> dict[str, str]:
    """Return the ``environment`` of a copy, with the variables that make tools install there."""
    settings = {**os.environ, **environment}
    added = dict[str, str]()
    for name, below in _PREFIXES.items():
        moved = move.text(own := os.environ.get(name, ""))
        # A folder inside the project moves with the copy. Any other is replaced.
        added[name] = str(move.install_folder / below) if moved == own else moved
    added["PATH"] = f"{move.install_folder}/bin:{settings.get('PATH', os.defpath)}"
    # The user's daemon would not be confined, and a confined daemon would fail the user's builds.
    added["GRADLE_OPTS"] = f"{settings.get('GRADLE_OPTS', '')} -Dorg.gradle.daemon=false".strip()
    view = move.install_folder / "maven"
    # Maven splits its options at every space.
    if (artifacts := {*_own_artifacts(tree)}) and not re.search(r"\s", str(view)):
        _link_except(maven_repository(), view, artifacts)
        added["MAVEN_OPTS"] = f"{settings.get('MAVEN_OPTS', '')} -Dmaven.repo.local={view}".strip()
    return {**environment, **added}


def _own_artifacts(tree: Tree) -> Iterator[tuple[str, ...]]:
    """Yield the folders in which ``mvn install`` would put the modules of ``tree``."""
    for name, file in tree.items():
        if Path(name).name == "pom.xml":
            with suppress(ElementTree.ParseError):
                pom = ElementTree.fromstring(file.content)  # noqa: S314 - the user's own file
                group = pom.findtext("{*}groupId") or pom.findtext("{*}parent/{*}groupId") or ""
                yield *group.strip().split("."), pom.findtext("{*}artifactId", "").strip()


def _link_except(source: Path, view: Path, hidden: Collection[tuple[str, ...]]) -> None:
    """Fill ``view`` with links to all in ``source`` but the ``hidden`` folders. Maven keeps its
    downloads and the user's own artifacts in one repository, and only downloads are shared."""
    view.mkdir(parents=True, exist_ok=True)
    for path in source.glob("*"):
        below = {parts[1:] for parts in hidden if parts[0] == path.name}
        if below and () not in below:
            _link_except(path, view / path.name, below)
        elif not below and not os.path.lexists(view / path.name):
            (view / path.name).symlink_to(path)
