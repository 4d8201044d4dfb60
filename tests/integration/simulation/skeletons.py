"""Builds the skeletons that simulate, each with the planted faults of its file in this folder."""

import shlex
from pathlib import Path

from model_check.adapters.skeletons import SKELETONS, skeleton_files
from model_check.building.checkout import mirror
from tests.integration.packaging.shell import succeed


def write_skeleton(language, folder, edits=(), faults=None):
    """``edits`` are triples of a file's name, a text in it, and the text's replacement."""
    files = skeleton_files(language)
    for name, old, new in edits:
        assert old in files[name], f"{name} lacks {old}"
        files[name] = files[name].replace(old, new)
    if faults:
        files[faults] = Path(__file__).with_name(faults).read_text("utf-8")
    mirror({name: text.encode() for name, text in files.items()}, folder)


def faulty_go(folder):
    write_skeleton("go", folder, [("adapter.go", "func main()", "func unusedMain()")], "faults.go")
    succeed("go build -trimpath -o adapter *.go", folder)
    return folder / "adapter"


def faulty_rust(folder):
    edits = [
        ("adapter.rs", "mod protocol;", "mod faults;\nmod protocol;"),
        ("adapter.rs", "serve::<Raft>", "serve::<faults::Faulty>"),
    ]
    write_skeleton("rust", folder, edits, "faults.rs")
    succeed("cargo build --target-dir target", folder)
    return folder / "target/debug/adapter"


def faulty_java(folder):
    write_skeleton("java", folder, [("Adapter.java", "  private ", "  ")], "Faults.java")
    succeed(f"{SKELETONS['java'].build} Faults.java -Xlint:all -Werror", folder)
    return java_launcher(folder, "Faults")


def java_launcher(folder, main_class):
    """An executable that starts a class of the built skeleton."""
    path, command = folder / "adapter", SKELETONS["java"].run.replace("Adapter", main_class)
    path.write_text(f"#!/bin/sh\ncd {shlex.quote(str(folder))} && exec {command}\n")
    path.chmod(0o755)
    return path
