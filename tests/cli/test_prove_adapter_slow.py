"""Users' Rafts are proved as they are written, and each planted bug gets a real run."""

import json
import shlex
import sys
import venv

import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from model_check.conform.after_proof.runs import RunFinder
from raft_ref.entry import HOME
from spec import formats
from tests.cli.test_prove_adapter import valid_report
from tests.conform.test_proving_controls import HIDING, REBOOT
from tests.proof.test_adapter_survey import BATCH, REFUSED, TIMEOUT
from tests.support.answers import answer, flat, replay_in  # noqa: F401
from tests.support.paths import PEERS
from tests.support.projects import raft_ref, write  # noqa: F401
from tests.support.tinyraft import BUGS, changed_tinyraft, write_tinyraft
from tests.support.tutorials import first_part, shell

pytestmark = pytest.mark.slow("prover")


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_the_benchmark_proves_both_rafts_for_three_sizes(tmp_path):
    assert run(["bench", "prove", "--json=report.json"]) == 0
    report = json.loads((tmp_path / "report.json").read_bytes())
    Draft202012Validator(formats.schema("bench_prove_report")).validate(report)
    assert [each["servers"] for each in report["proofs"]] == [3, 4, 5] * 2
    assert all(0 < each["memory_bytes"] < 2 * 2**30 for each in report["proofs"])


def test_our_own_core_is_proved_by_a_second_reading(raft_ref):  # noqa: F811
    adapter = str(PEERS / "own_core/adapter.py")
    code, printed = raft_ref("prove", "--servers=3", "--", sys.executable, adapter)
    assert (code, printed.startswith("proved")) == (0, True), printed


@pytest.mark.parametrize("bug", BUGS)
def test_a_bug_gets_a_run_that_replays(bug, answer, tmp_path):  # noqa: F811
    command = write_tinyraft(tmp_path, bug)
    printed = answer(1, "prove --json=report.json --junit=junit.xml --", *command)
    assert printed.startswith("violated: ")
    assert "tinyraft.py:" in printed
    assert valid_report()["schedule"]
    assert "<failure" in (tmp_path / "junit.xml").read_text()
    assert run(replay_in(printed)) == 1


@pytest.mark.parametrize(
    ("hiding", "bug"),
    [
        ("no message", {"n.vote in (None, m.src) and fresh": "fresh"}),
        ("no restart", {REBOOT: "n.term, None, n.log)"}),
    ],
)
def test_an_adapter_that_hides_a_bug_is_inconclusive(hiding, bug, answer, tmp_path):  # noqa: F811
    changes, words = HIDING[hiding]
    command = changed_tinyraft(tmp_path, changes | bug)
    assert words in flat(answer(4, "prove --json=report.json --", *command))
    assert valid_report()["controls"][0]["shortfalls"]


def test_a_refusal_comes_before_any_search(answer, tmp_path, monkeypatch):  # noqa: F811
    monkeypatch.delattr(RunFinder, "_outcome")
    printed = flat(answer(4, "prove --", *changed_tinyraft(tmp_path, REFUSED["a cache"])))
    assert ("a cache on" in printed, "raft-ref conform" in printed) == (True, True)


def test_a_proof_names_its_inputs_and_what_the_adapter_does_not_show(answer, tmp_path):  # noqa: F811
    changes = {
        BATCH: "import os, random, time\nBATCH = int(os.getenv('BATCH', '16'))\n",
        TIMEOUT: f"{TIMEOUT}    wait = time.monotonic() + random.random()\n",
        "def applied(self):": "def unused(self):",
        "        self.done +=": "        self.done =",
    }
    printed = flat(answer(0, "prove --servers=3 --", *changed_tinyraft(tmp_path, changes)))
    assert "only for the environment variables that tinyraft.py:" in printed
    assert "; that a server applies only committed entries" in printed


def test_the_skeleton_is_proved_only_without_its_disk_errors(raft_ref, tmp_path):  # noqa: F811
    assert run(["adapter", "new", "--lang=python", "--workflow"]) == 0
    step = "raft-ref prove --github --save-schedule findings/proof/"
    assert step in (tmp_path / ".github/workflows/raft-ref.yml").read_text()
    code, printed = shell(tmp_path, step)
    assert (code, "in runs without disk errors" in flat(printed)) == (0, True), printed
    code, printed = raft_ref("prove", "--servers=3", "--", sys.executable, "raft-check/adapter.py")
    assert (code, "--allow-unproved disk-errors" in printed) == (4, True), printed


def test_a_module_is_proved_in_another_environment_with_its_packages(raft_ref, tmp_path):  # noqa: F811
    """That environment has no solver."""
    venv.create(tmp_path / "other", symlinks=True)
    (packages,) = tmp_path.glob("other/lib/*/site-packages")
    (packages / "raft-ref.pth").write_text(HOME)
    (packages / "only_there.py").write_text("print('imported')")
    write_tinyraft(tmp_path)
    adapter = tmp_path / "adapter.py"
    serving = '    serve("tinyraft", Tiny)'
    quiet_import = "    import sys\n    sys.stdout = sys.stderr\n    import only_there\n"
    adapter.write_text(adapter.read_text().replace(serving, quiet_import + serving))
    code, printed = raft_ref("prove", "--servers=3", "--", "other/bin/python", "-um", "adapter")
    assert (code, "imported" in printed) == (0, False), printed


def test_a_bug_fails_assert_proved(tmp_path):
    write(first_part(is_broken=True, is_proved=True))
    code, printed = shell(tmp_path, "pytest -k proof")
    assert (code, "AssertionError: violated: " in printed) == (1, True), printed


def test_a_pass_of_conform_points_to_prove(raft_ref, tmp_path):  # noqa: F811
    command = write_tinyraft(tmp_path)
    code, printed = raft_ref(
        "conform", "--depth=quick", "--option=a=b", "--allow-untested=answers", "--", *command
    )
    assert code == 0, printed
    assert f"raft-ref prove --option=a=b -- {shlex.join(command)}" in printed
