"""The adapter reports each promise of openraft that a planted fault breaks, and none without it.

One build has all faults, and an environment variable chooses one.
"""

import re
import tomllib
from pathlib import Path

import pytest

from model_check.building.catalogue import choose
from model_check.building.checkout import mirror
from model_check.building.release import release_files
from model_check.stepped.confirming.signatures import signatures_of
from tests.support.libraries import LIBRARIES, adapter_command, played_on, require_tools

pytestmark = pytest.mark.slow("libraries")


FAULTS = tomllib.loads((LIBRARIES / "openraft" / "faults.toml").read_text("utf-8"))
DELAYS = tomllib.loads((LIBRARIES / "openraft" / "delays.toml").read_text("utf-8"))
STORAGE = tomllib.loads((LIBRARIES / "openraft" / "storage.toml").read_text("utf-8"))
LATE_REPORT = {
    "file": "src/storage/callback.rs",
    "line": 113,
    "code": "&& (!FAULT || new_io_id == current_io_id)",
}
"""Issue 1960 of openraft: an append that reports its flush last hides that of a later append."""
VARIABLE = "OPENRAFT_FAULT"
ELECTION = """\
servers 4
voters 3
option settings=default
option max_payload_entries=2
option snapshot_policy=4
option max_in_snapshot_log_to_keep=1
option replication_lag_threshold=0
timeout 1
settle
"""


@pytest.fixture(scope="module")
def faulty(tmp_path_factory: pytest.TempPathFactory) -> Path:
    require_tools("openraft")
    files = dict(release_files("openraft", "0.10.2"))
    delays = ((name, edit) for name, edits in DELAYS.items() for edit in edits)
    for name, fault in (*FAULTS.items(), *STORAGE.items(), *delays, ("late-report", LATE_REPORT)):
        is_chosen = f'std::env::var("{VARIABLE}").is_ok_and(|it| it == "{name}")'
        lines, at = files[fault["file"]].split(b"\n"), fault["line"] - 1
        lines[at] = fault["code"].replace("FAULT", is_chosen).encode() + b" " + lines[at]
        files[fault["file"]] = b"\n".join(lines)
    mirror(files, source := tmp_path_factory.mktemp("openraft"))
    adapter_command("openraft", source)  # a failed build is not tried again for each fault
    return source


@pytest.mark.parametrize("promise", FAULTS)
def test_a_promise_is_reported_only_with_its_fault(
    promise: str, faulty: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = tmp_path / "run.txt"
    run.write_text(ELECTION + "\n".join(FAULTS[promise]["steps"]))
    assert not played_on("openraft", run, faulty).replay.findings
    monkeypatch.setenv(VARIABLE, promise)
    replay = played_on("openraft", run, faulty).replay
    checker = replay.setup.checker(replay.hidden)
    found = [it for each in replay.findings for it in signatures_of(each, checker).of_finding]
    assert any(promise in f"{it.violates} {it.key}" for it in found), found


@pytest.mark.parametrize("delay", DELAYS)
def test_a_harmless_delay_breaks_no_promise(
    delay: str, faulty: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = tmp_path / "run.txt"
    run.write_text(ELECTION + "request 1 v1 to v5\nsettle\ncustom 1 timers\nheal")
    monkeypatch.setenv(VARIABLE, delay)
    assert played_on("openraft", run, faulty).verdict == "played"


@pytest.mark.parametrize("bug", STORAGE)
def test_a_bug_in_storage_is_reported_and_the_release_is_not(
    bug: str, faulty: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fault, run = STORAGE[bug], tmp_path / "run.txt"
    if "run" in fault:
        run = LIBRARIES / "openraft" / fault["run"]
    else:
        options = "option slow_disk=true\noption durable=both\n"
        run.write_text(options + ELECTION + "\n".join(fault["steps"]))
    assert played_on("openraft", run, faulty).verdict == "played"
    monkeypatch.setenv(VARIABLE, bug)
    found = [each.violation for each in played_on("openraft", run, faulty).replay.findings]
    assert any(fault["shows"] in f"{it.property} {it.explanation}" for it in found), found


def test_a_lost_flush_shows_only_if_completions_are_reordered(
    faulty: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = LIBRARIES / "openraft" / "flushes-out-of-order.txt"
    assert played_on("openraft", run, faulty).verdict == "played"
    monkeypatch.setenv(VARIABLE, "late-report")
    assert played_on("openraft", run, faulty, reordered_completions="false").verdict == "played"
    (finding,) = played_on("openraft", run, faulty).replay.findings
    assert finding.violation.property == "Progress"


def test_each_promise_has_a_fault() -> None:
    text = (choose("openraft").library.directory / "promises.rs").read_text("utf-8")
    declared = {*re.findall(r'[A-Z] = "([a-z-]+)"', text)}
    broken_by_releases = {
        "no-wait-for-a-peer",
        "postponed-purge",
        "snapshot-after-a-build",
        "snapshot-covers-purge",
    }
    assert declared - {*FAULTS, *broken_by_releases} == {"max-chunk-size"}  # 0.10 sends no chunks
