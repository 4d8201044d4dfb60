"""Reads the manifests of Go modules, and lends a module's ``vendor`` folder to its adapter.

The adapter is a module of its own, and Go reads only the main module's ``vendor``. So the adapter
is built with another ``go.mod``, which replaces each vendored module by its folder, and with an
overlay, which gives each such folder the ``go.mod`` that ``go mod vendor`` has removed. Both are
written before each build, so they follow the ``vendor`` of every revision.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator
from pathlib import Path

from model_check.adapters.kits import KITS, update_file
from model_check.targets.checkout import directories
from model_check.targets.projects.file import Project
from raft_ref.files.documents import read_text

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
    homes = (it for name in ("go.work", "go.mod") for it in above if (it / name).is_file())
    return next((it / "vendor" for it in homes if (it / "vendor/modules.txt").is_file()), None)


def lend_vendored_modules(project: Project) -> None:
    """Write the files of `VENDORED`, if the project's build names them.

    Raises:
        OSError: if a file cannot be read or written.
    """
    if VENDORED.as_posix() not in (project.table.build or ""):
        return
    manifests = (folder / "go.mod" for folder in directories(project.directory))
    for path in filter(Path.is_file, manifests):
        if KITS.as_posix().encode() in path.read_bytes():
            _write(path, vendor_folder(path.parent, project.root), project.directory / VENDORED)
            return


def _write(manifest: Path, vendor: Path | None, target: Path) -> None:
    text, overlay = read_text(manifest), {}
    replaced = [*directives(text, "replace")]
    required = {words[0]: words[-1] for words in directives(text, "require")}
    # A folder of the checkout is newer than its vendored copy, and may hold the Raft.
    local = {
        it[0] for it in replaced if it[-2:-1] == ["=>"] and (manifest.parent / it[-1]).exists()
    }
    listing = (vendor / "modules.txt").read_text("utf-8", "replace") if vendor else ""
    for number, (module, version, go) in enumerate(_VENDORED_MODULE.findall(listing)):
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


def _quoted(word: str) -> str:
    return word if re.fullmatch(r"[\w./=>+~-]+", word) else json.dumps(word, ensure_ascii=False)
