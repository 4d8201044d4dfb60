"""Generates the Rust files of ``raft-ref adapter new``, beside the crate with the user's Raft.

An *adapter* is the program through which the checker drives that Raft.

The adapter is a workspace of its own. Cargo could not load a workspace whose member depends on the
kit before raft-ref has written the kit.

`on_kit` finds the crate that most likely has the Raft, and writes a manifest that depends on it and
on the *kit*, raft-ref's crate for adapters. The user's ``[patch]`` tables and ``Cargo.lock`` are
copied, so that the library builds as it does in the user's workspace.
"""

import shlex
from pathlib import Path
from typing import Any

import msgspec

from model_check.adapters.kits import KITS
from model_check.building.errors import TargetError
from model_check.building.projects.scaffold.files import Scaffold, quoted, render
from model_check.building.projects.scaffold.layout import Layout, relative
from raft_ref.support.documents import read_text, read_toml

BUILD = "cargo build --release --target-dir target"
"""The build of any adapter. It names the target, which ``CARGO_TARGET_DIR`` would move."""
RUN = "./target/release/adapter"


class _Package(msgspec.Struct):
    name: str
    autotests: bool = True


class _Workspace(msgspec.Struct):
    members: tuple[str, ...] = ()
    exclude: tuple[str, ...] = ()


class _Manifest(msgspec.Struct):
    package: _Package | None = None
    workspace: _Workspace | None = None
    lib: dict[str, Any] | None = None
    patch: dict[str, dict[str, dict[str, Any]]] = {}


class _Configuration(msgspec.Struct):
    source: dict[str, dict[str, Any]] = {}


def on_kit(layout: Layout) -> Scaffold:
    """Return the adapter's crate, and a test in the user's crate."""
    folder = layout.folder
    above = {file.parent: _read(file.parent) for file in layout.above("Cargo.toml")}
    nearest = next(iter(above), folder)
    root = next((path for path, it in above.items() if it.workspace), nearest)
    top = above.get(root, _Manifest())
    _refuse_membership(folder, root, top.workspace or _Workspace())
    # `root` is the folder of the user's workspace, and `home` that of the crate with the Raft.
    home, manifest = _raft_crate(nearest, above.get(nearest, top)) or (folder, _Manifest())
    scaffold = Scaffold(
        files={folder / file: render(f"rust/{file}") for file in ("adapter.rs", "example.rs")},
        needs="Rust 1.100, whose Cargo fetches serde and serde_json",
        build=BUILD,
        run=RUN,
    )
    dependencies = {"raft-ref-kit": relative(layout.project / KITS / "rust", folder)}
    if manifest.package and _is_library(home, manifest):
        dependencies[manifest.package.name] = relative(home, folder)
    # No library crate was found, or it is a guess among the members of a workspace.
    if len(dependencies) == 1 or home != nearest:
        text = f"{relative(folder / 'Cargo.toml')} must depend on the library crate of your Raft"
        scaffold.advice.append(("see that", text))
    patches = {  # Cargo takes them only from the root of a workspace
        source: {name: _inline_table(keys, root, folder) for name, keys in crates.items()}
        for source, crates in top.patch.items()
    }
    scaffold.files[folder / "Cargo.toml"] = render(
        "rust/Cargo.toml.jinja", dependencies=dependencies, patches=patches
    )
    if (root / "Cargo.lock").is_file():  # for the versions with which the library is known to build
        scaffold.files[folder / "Cargo.lock"] = read_text(root / "Cargo.lock")
    add_test(scaffold, layout, home)
    advise_on_vendoring(scaffold, layout)
    if manifest.package and not manifest.package.autotests:
        text = f'{relative(home / "Cargo.toml")}: add a [[test]] with name = "raft_ref"'
        scaffold.advice.append(("edit", text))
    return scaffold


def add_test(scaffold: Scaffold, layout: Layout, crate: Path) -> None:
    """Add an integration test to the crate in this directory."""
    project = relative(layout.project, crate)
    scaffold.files[crate / "tests/raft_ref.rs"] = render("rust/raft_ref.rs.jinja", project=project)
    manifest = relative(crate / "Cargo.toml", layout.project)
    place = ["--manifest-path", manifest] if crate != layout.project else []
    scaffold.test = shlex.join(["cargo", "test", *place, "--test", "raft_ref"])


def advise_on_vendoring(scaffold: Scaffold, layout: Layout) -> None:
    """Say how to vendor the adapter's dependencies, if Cargo takes all crates from a folder that
    lacks them."""
    for config in (*layout.above(".cargo/config.toml"), *layout.above(".cargo/config")):
        sources = _decoded(config, _Configuration).source
        name = sources.get("crates-io", {}).get("replace-with")
        if directory := sources.get(str(name), {}).get("directory"):
            home = config.parents[1]
            crates = {it.name.partition("-")[0] for it in (home / str(directory)).glob("*")}
            if not crates >= {"serde", "serde_derive", "serde_json"}:
                enter = "" if home == Path.cwd() else f"cd {shlex.quote(relative(home))} && "
                manifest = relative(layout.folder / "Cargo.toml", home)
                command = shlex.join(["cargo", "vendor", "--sync", manifest, str(directory)])
                scaffold.advice.append(("first", f"vendor serde for the adapter: {enter}{command}"))
            return


def _read(directory: Path) -> _Manifest:
    return _decoded(directory / "Cargo.toml", _Manifest)


def _decoded[T: (_Manifest, _Configuration)](file: Path, kind: type[T]) -> T:
    path = Path(relative(file))
    try:
        return msgspec.convert(read_toml(path), kind)
    except msgspec.ValidationError as error:
        raise TargetError(f"{path} is no manifest of Cargo ({error}): correct it") from None


def _is_library(directory: Path, manifest: _Manifest) -> bool:
    return manifest.lib is not None or (directory / "src/lib.rs").is_file()


def _raft_crate(directory: Path, manifest: _Manifest) -> tuple[Path, _Manifest] | None:
    """Return the manifest's own crate, or else the member that most likely has the Raft."""
    if manifest.package:
        return directory, manifest
    members = {
        path.parent: _read(path.parent)
        for pattern in (manifest.workspace or _Workspace()).members
        for path in sorted(directory.glob(relative(directory / pattern / "Cargo.toml", directory)))
    }

    def rank(member: tuple[Path, _Manifest]) -> tuple[bool, bool, int]:
        name = member[1].package.name if member[1].package else ""
        return _is_library(*member), "raft" in name, -len(name)

    return max(members.items(), key=rank, default=None)


def _refuse_membership(folder: Path, root: Path, workspace: _Workspace) -> None:
    if folder == root or any(folder.is_relative_to(root / path) for path in workspace.exclude):
        return
    if any(folder.match(str(root / pattern)) for pattern in workspace.members):
        raise TargetError(
            f"the adapter would become a member of {relative(root / 'Cargo.toml')}, which then "
            f"could not be built without raft-ref: add {quoted(relative(folder, root))} to "
            "`exclude` under [workspace]"
        )


def _inline_table(keys: dict[str, Any], root: Path, folder: Path) -> str:
    """Return a dependency of the manifest in ``root`` for a manifest in ``folder``."""
    if "path" in keys:
        keys = keys | {"path": relative(root / str(keys["path"]), folder)}
    return f"{{ {', '.join(f'{key} = {quoted(value)}' for key, value in keys.items())} }}"
