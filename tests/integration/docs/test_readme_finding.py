"""The README's finding in raft-rs. Unlike its other examples, it needs Cargo."""

from __future__ import annotations

import re

import pytest

from tests.integration.docs.test_docs import shown
from tests.support.libraries import run_on
from tests.support.markdown import FENCED, README
from tests.support.paths import ROOT

PAGE = README.read_text("utf-8")
(OUTPUT,) = (text for _, _, text in FENCED.findall(PAGE) if "READ-CONFIRMED" in text)


def test_the_replay_prints_what_the_readme_shows(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("RAFT_REF_VERBOSE", raising=False)
    ((name, library),) = re.findall(r"raft-ref conform replay (\S+) --library (\S+)", PAGE)
    done = run_on(library, "conform", "replay", name)
    assert shown(f"replay\n{OUTPUT}", None).problem(done) == ""


def test_the_picture_has_the_steps_of_the_output() -> None:
    drawn = re.findall(r">(\d+)</text>", (ROOT / "docs/stale-read.svg").read_text("utf-8"))
    assert drawn
    assert drawn == re.findall(r"^[ >]+(\d+)  S\d", OUTPUT, re.MULTILINE)
