"""Generates the Go files of ``raft-ref adapter new``, beside the module with the user's Raft.

An *adapter* is the program through which the checker drives that Raft.

`on_kit` sets up an adapter that uses the *kit*, raft-ref's Go module for adapters. That adapter is
a module of its own, so the user's module keeps its Go version and needs no kit. Its ``go.mod``
points to the user's modules and to the kit by ``replace``, and repeats the user's own replacements.
`complete_skeleton` finishes an adapter that does not use the kit.
"""

import re
import shlex
from collections.abc import Iterator
from pathlib import Path

from model_check.adapters.kits import GOROUTINES, KITS, kit_files
from model_check.building.errors import TargetError
from model_check.building.go_overlay import SUPPORTED
from model_check.building.projects.go_modules import (
    VENDORED,
    directives,
    first_version,
    go_version,
    vendor_folder,
    version_numbers,
)
from model_check.building.projects.scaffold.files import Scaffold, quoted, render
from model_check.building.projects.scaffold.gopath import GOPATH_VERSION, import_path, own_files
from model_check.building.projects.scaffold.layout import Layout, relative
from raft_ref.support.documents import read_text

_COMMENT = re.compile(r"(?s)/\*.*?\*/|//[^\n]*")


def on_kit(layout: Layout, kit: str = "go") -> Scaffold:
    """Return the module of an adapter on this ``kit``, and a test in the user's module."""
    # `own` and `work` have the nearest go.mod and go.work, or are empty.
    folder = layout.folder
    own = layout.above("go.mod")[:1]
    work = layout.above("go.work")[:1]
    # The manifests of the modules that the workspace lists.
    used = [
        file.parent / words[0] / "go.mod"
        for file in work
        for words in directives(read_text(file), "use")
    ]
    # A go.mod to create, for a Raft that has none. `GOROUTINES` is the kit for a Raft with threads.
    added: dict[Path, str] = {}
    if kit == GOROUTINES and not own and not work and layout.checkout != folder:
        used, added = _modules_below(
            layout.project if layout.project != folder else layout.checkout
        )
    texts = {file: read_text(file) for file in (*own, *used, *work) if file.is_file()} | added
    modules = {_module_path(*it): it[0].parent for it in texts.items() if it[0] not in work}
    kit_manifest = kit_files(kit)["go.mod"]
    # Our version of Go comes first, and then that of the user's nearest module.
    versions = [SUPPORTED, *map(go_version, texts.values())]
    version = max(versions, key=version_numbers)
    # The version of the main module decides how timers, HTTP routes and more behave.
    is_older = kit == GOROUTINES and modules and versions[1] != version
    behaviour = ".".join(map(str, version_numbers(versions[1])[:2])) if is_older else ""
    # Go opens internal packages by the importer's path, whatever its module.
    name = "/".join([*[*modules][:1], re.sub(r"(?a)\W+", "-", folder.name).strip("-") or "adapter"])
    home = own[0].parent if own else folder
    modules[next(directives(kit_manifest, "module"))[0]] = layout.project / KITS / kit
    replaced = {
        old: new
        for file, text in texts.items()
        for old, new in _replacements(file, text, folder)
        if old.split()[0] not in modules
    }
    replaced |= {module: _local(path, folder) for module, path in modules.items()}
    required = {module: first_version(module) for module in modules}
    has_vendor = any((file.parent / "vendor").is_dir() for file in added)
    vendor_flags = _vendor_flags(layout, kit, has_vendor)
    scaffold = Scaffold(
        files={folder / file: render(f"{kit}/{file}") for file in ("adapter.go", "example.go")},
        needs=f"Go {SUPPORTED if kit == GOROUTINES else version}",
        # With -mod=mod, go.mod and go.sum follow the library's dependencies in every revision.
        build=f"GOWORK=off go build -mod=mod {vendor_flags}-buildvcs=false -o adapter .",
        run="./adapter",
    )
    scaffold.files[folder / "go.mod"] = render(
        "go/go.mod.jinja",
        name=name,
        version=version,
        behaviour=behaviour,
        required=required,
        replaced=replaced,
    )
    scaffold.files |= added
    if (home / "go.sum").is_file():
        scaffold.files[folder / "go.sum"] = read_text(home / "go.sum")
    _add_test(scaffold, layout, home)
    return scaffold


def _modules_below(root: Path) -> tuple[list[Path], dict[Path, str]]:
    """Return the only ``go.mod`` below ``root``, or else a new one for sources without any."""
    if manifests := [*own_files(root, "go.mod")]:
        return manifests if len(manifests) == 1 else [], {}
    module = import_path(root)
    return [], {root / "go.mod": f"module {module}\n\ngo {GOPATH_VERSION}\n"} if module else {}


def _vendor_flags(layout: Layout, kit: str, has_vendor: bool) -> str:
    """Return the flags with which the adapter gets the modules that the user has vendored."""
    if not has_vendor and not vendor_folder(layout.folder, layout.checkout):
        return ""
    files = shlex.quote(relative(layout.project / VENDORED, layout.folder))
    # Go takes one overlay, so the overlay for threads includes that of the vendored modules.
    overlay = "" if kit == GOROUTINES else f"-overlay={files}/overlay.json "
    return f"-modfile={files}/go.mod {overlay}"


def complete_skeleton(scaffold: Scaffold, layout: Layout) -> None:
    """Add a test to the plain skeleton, and let it compile in a module for an older Go."""
    for manifest in layout.above("go.mod")[:1]:
        if version_numbers(go_version(read_text(manifest))) < version_numbers(SUPPORTED):
            constraint = f"//go:build go{SUPPORTED}\n\n"  # sets a file's language version
            scaffold.files = {path: constraint + text for path, text in scaffold.files.items()}
    _add_test(scaffold, layout, layout.folder)


def _add_test(scaffold: Scaffold, layout: Layout, home: Path) -> None:
    path = home / "raft_ref_test.go"
    package = "main" if home == layout.folder else _package_name(home)
    project = relative(layout.project, home)
    scaffold.files[path] = render(f"go/{path.name}.jinja", package=package, project=project)
    if home == layout.project != layout.folder:
        scaffold.test = "go test -run RaftRef"
    else:  # as a named file, the test needs neither a module nor the kit
        scaffold.test = f"go test {shlex.quote(relative(path, layout.project))}"


def _package_name(directory: Path) -> str:
    """Return the name of the package in a directory, or a new name if it has none."""
    for path in sorted(directory.glob("[!._]*.go")):
        text = path.read_text("utf-8", "replace")
        found = re.search(r"\bpackage\s+(\w+)", _COMMENT.sub(" ", text))
        if found and not re.search(r"(?m)^//(go:| \+)build (ignore|tools|mage|generate)\b", text):
            return found[1].removesuffix("_test")
    return "raftref"


def _module_path(manifest: Path, text: str) -> str:
    for words in directives(text, "module"):
        return words[0]
    raise TargetError(f"{relative(manifest)} names no module: add the line `module PATH`")


def _replacements(manifest: Path, text: str, folder: Path) -> Iterator[tuple[str, str]]:
    """Yield both sides of each ``replace``, for a go.mod in ``folder``: Go inherits none."""
    for words in directives(text, "replace"):
        # A replacement is a folder (one word), or a module with its version (two).
        if words[-2:-1] == ["=>"]:
            yield " ".join(words[:-2]), _local(manifest.parent / words[-1], folder)
        elif words[-3:-2] == ["=>"]:
            yield " ".join(words[:-3]), " ".join(words[-2:])


def _local(path: Path, folder: Path) -> str:
    text = relative(path, folder)
    text = text if re.match(r"\.\.?(/|$)", text) else f"./{text}"
    return text if re.fullmatch(r"[\w./-]+", text) else quoted(text)
