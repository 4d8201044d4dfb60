"""Reads the manifests of Go modules, and lends a module's ``vendor`` folder to its adapter.

The *adapter* is the program through which the checker drives a user's Go Raft. It must build with
the same vendored dependencies as that Raft.

The adapter is a module of its own, and Go reads only the main module's ``vendor``. So the adapter
is built with another ``go.mod``, which replaces each vendored module by its folder, and with an
overlay, which gives each such folder the ``go.mod`` that ``go mod vendor`` has removed. Both are
written before each build, so they follow the ``vendor`` of every revision.
"""

import json
import os
import re
from collections.abc import Iterator
from pathlib import Path

from model_check.adapters.kits import GOROUTINES, KITS, kit_dependencies, update_file
from model_check.building.go import Go
from model_check.building.projects.file import Project
from raft_ref.support.documents import read_text

VENDORED = KITS.parent / "vendored"
"""The folder of the generated files, relative to the project file."""
_TOKEN = re.compile(r'//.*|"[^"]*"|`[^`]*`|[()]|(?:(?!//)[^\s()])+')
_VENDORED_MODULE = re.compile(r"(?m)^# (\S+) (v\S+).*\n(?:## (?:.*\bgo (\d[^;\s]*))?)?")
"""Matches a module in ``modules.txt``: its path, its version, and its version of Go."""
DEFAULT_GO = "1.16"
"""The version that Go assumes for a module that names none."""


def directives(text: str, verb: str) -> Iterator[list[str]]:
    """Yield the arguments of each directive with this verb in a go.mod or a go.work."""
    block: list[str] = []
    for line in text.splitlines():
        words = [word.strip('"`') for word in _TOKEN.findall(line) if not word.startswith("//")]
        if words[-1:] in (["("], [")"]):
            block = words[:1] if words[-1] == "(" else []
        elif len(words := block + words) > 1 and words[0] == verb:
            yield words[1:]


def vendor_folder(folder: Path, root: Path) -> Path | None:
    """Return the ``vendor`` that Go uses for the modules around ``folder``, within ``root``."""
    above = [it for it in (folder, *folder.parents) if it.is_relative_to(root)]
    for manifest in (it / name for name in ("go.work", "go.mod") for it in above):
        if manifest.is_file() and (vendor := manifest.with_name("vendor")).is_dir():
            # A module without requirements gets them from a folder that is older than modules.
            is_older = manifest.name == "go.mod" and not any(
                directives(read_text(manifest), "require")
            )
            if (vendor / "modules.txt").is_file() or (is_older and any(vendor.glob("*/**/*.go"))):
                return vendor
    return None


def adapter_manifest(project: Project) -> Path | None:
    """Return the ``go.mod`` of the project's adapter, which depends on the kit for its kind."""
    wanted = GOROUTINES if project.table.threads else "go"
    found = kit_dependencies(project.directory)
    manifests = [path for path, kit in found if (path.name, kit) == ("go.mod", wanted)]
    program = project.directory / (project.program or "")
    return max(manifests, key=lambda path: path.parent == program.parent, default=None)


def own_module(project: Project) -> str:
    """Return the path of the nearest module around the adapter's own; without any, ``main``."""
    manifest = adapter_manifest(project)
    folders = (
        (it for it in manifest.parent.parents if it.is_relative_to(project.root))
        if manifest
        else ()
    )
    return next(filter(None, map(Go.package_in, folders)), "main")


def lend_vendored_modules(project: Project) -> dict[str, str]:
    """Write the files of `VENDORED`, if the project's build names them, and return the overlay.

    Raises:
        OSError: if a file cannot be read or written.
    """
    if VENDORED.as_posix() in (project.table.build or "") and (path := adapter_manifest(project)):
        return _write(path, vendor_folder(path.parent, project.root), project.directory / VENDORED)
    return {}


def go_version(manifest: str) -> str:
    """Return the version of Go for which a go.mod or a go.work is written."""
    return next(directives(manifest, "go"), [DEFAULT_GO])[0]


def version_numbers(version: str) -> list[int]:
    """Return the numbers by which versions of Go are ordered."""
    return [*map(int, re.findall(r"\d+", version))]


def first_version(module: str) -> str:
    """Return a version that fits the major version in a module's path."""
    major = re.search(r"(?:/|^gopkg\.in/.*\.)v(\d+)$", module)
    return f"v{major[1] if major else 0}.0.0"


def _vendored_modules(vendor: Path) -> list[tuple[str, str, str]]:
    """Return the path, the version and the version of Go of each module in ``vendor``. If a tool
    from before modules has written it, each topmost package counts as a module."""
    if (listing := vendor / "modules.txt").is_file():
        return _VENDORED_MODULE.findall(listing.read_text("utf-8", "replace"))
    packages = {file.parent.relative_to(vendor) for file in vendor.glob("*/**/*.go")}
    topmost = sorted(it.as_posix() for it in packages if packages.isdisjoint(it.parents))
    return [(path, first_version(path), "") for path in topmost]


def _write(manifest: Path, vendor: Path | None, target: Path) -> dict[str, str]:
    text = read_text(manifest)
    overlay = {}
    replaced = [*directives(text, "replace")]
    required = {words[0]: words[-1] for words in directives(text, "require")}
    # A folder of the checkout is newer than its vendored copy, and may hold the Raft.
    local = {
        it[0] for it in replaced if it[-2:-1] == ["=>"] and (manifest.parent / it[-1]).exists()
    }
    for number, (module, version, go) in enumerate(_vendored_modules(vendor) if vendor else ()):
        if vendor and module not in local:
            required[module] = version
            replaced = [words for words in replaced if words[0] != module]
            replaced.append([module, "=>", str(vendor / module)])
            update_file(target / f"{number}.mod", f"module {module}\n\ngo {go or DEFAULT_GO}\n")
            overlay[str(vendor / module / "go.mod")] = str(target / f"{number}.mod")
    lines = [
        *(
            [verb, *words]
            for verb in ("module", "go", "godebug")
            for words in directives(text, verb)
        ),
        *(["require", *pair] for pair in required.items()),
        *(["replace", *words] for words in replaced),
    ]
    update_file(target / "go.mod", "".join(f"{' '.join(map(_quoted, it))}\n" for it in lines))
    update_file(target / "overlay.json", json.dumps({"Replace": overlay}))
    if os.path.isfile(sums := manifest.with_name("go.sum")):
        update_file(target / "go.sum", read_text(sums))
    return overlay


def _quoted(word: str) -> str:
    return word if re.fullmatch(r"[\w./=>+~-]+", word) else json.dumps(word, ensure_ascii=False)
