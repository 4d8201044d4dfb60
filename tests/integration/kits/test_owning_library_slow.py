"""The Rust kit serves a library that owns its storage, also in a member of the user's workspace."""

import shutil
from pathlib import Path

import pytest

from model_check.cli.main import run
from tests.integration.kits.conftest import set_up

pytestmark = pytest.mark.slow("kits")


EDITS = [
    ("raft-check/adapter.rs", "mod example;", "mod example; mod owning;"),
    ("raft-check/adapter.rs", "run::<Node>", "run::<owning::Node>"),
    ("raft-check/Cargo.toml", "[workspace]", ""),
    ("Cargo.toml", "members = [", 'members = ["raft-check", '),
]


def test_it_conforms_without_a_fingerprint(tmp_path, monkeypatch):
    set_up("rust", tmp_path)
    monkeypatch.chdir(tmp_path)
    shutil.copy(Path(__file__).with_name("owning_library") / "owning.rs", "raft-check")
    for name, old, new in EDITS:
        text = Path(name).read_text("utf-8")
        assert old in text
        Path(name).write_text(text.replace(old, new), "utf-8")
    assert run(["conform", "--allow-untested=answers"]) == 0
