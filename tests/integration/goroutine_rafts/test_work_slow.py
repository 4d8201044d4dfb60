"""A run has a limit of work, at which it gives neither a pass nor a stall."""

from dataclasses import replace

import pytest

from model_check.world.runner import activity
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import HASTY, scene_seed
from tests.integration.goroutine_rafts.test_stalls_slow import EDITS
from tests.support.edits import TextEdit
from tests.support.go_world import WorldBuilder

pytestmark = pytest.mark.slow("goroutines")


TOIL = """
func (n *Node) Take(_ []byte, _ *int) error { return nil }

// toil does the useless work that TOIL names.
func (n *Node) toil() {
	var lock sync.Mutex
	p, load := &peer{address: n.peers[0].address}, make([]byte, 200<<10)
	for os.Getenv("TOIL") == "bytes" {
		p.call("Raft.Take", load, new(int))
		time.Sleep(15 * time.Millisecond)
	}
	for os.Getenv("TOIL") == "steps" {
		for range 10_000 {
			lock.Lock()
			lock.Unlock()
		}
		time.Sleep(time.Millisecond)
	}
}

// Transport.
"""
CALM, DETAILED = RunManner(is_calm=True), RunManner(is_detailed=True)


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    edits = (
        TextEdit("example.go", "\n// Transport.\n", TOIL),
        TextEdit("example.go", "n.ping()\n", "n.ping()\ngo n.toil()\n"),
    )
    builder = WorldBuilder(tmp_path_factory.mktemp("world"))
    return replace(builder.example("busy", [*EDITS, *edits]), servers=3)


@pytest.fixture
def run(harness, tmp_path, monkeypatch):
    def run(seed=0, manner=CALM, harness=harness, **variables):
        for name, value in variables.items():
            monkeypatch.setenv(name.upper(), value)
        return run_and_check(harness, seed, tmp_path, frozenset(), manner=manner)

    return run


@pytest.mark.parametrize(
    ("toil", "doing"), [("steps", "server 1 computes"), ("bytes", "server 1 sends to 2")]
)
def test_a_costly_recovery_is_cut_and_says_what_it_does(run, toil, doing, tmp_path, monkeypatch):
    monkeypatch.setattr(activity, "POLL_SECONDS", 0.005)
    lines = []
    with activity.naming_long_runs(tmp_path, lines.append):
        made = run(deaf="3", deaf_for="1h", toil=toil)
    assert (made.findings, made.reached["recoveries"]) == ([], 0)
    assert made.inconclusive_reason.startswith("its progress is not judged")
    assert "limit on work" in made.inconclusive_reason
    assert made.world.cost >= 200
    assert any("; calm 0 at " in line and line.endswith(f"recovery: {doing}") for line in lines)
    assert not [*tmp_path.glob("*.activity")]


def test_a_saved_stall_may_take_more_work(run, harness):
    patient = replace(harness, takes_any_work=True)
    (finding,) = run(harness=patient, deaf="3", deaf_for="1h", toil="bytes").findings
    assert finding.signature.key == "behind"


def test_costly_faults_end_early_and_the_run_is_judged_and_repeats(run):
    usual, made = run(manner=DETAILED), run(manner=DETAILED, toil="steps")
    assert "work" not in usual.world.warnings
    assert "the faults have ended early" in made.world.warnings["work"]
    assert made.world.schedule.faults
    assert made.world.schedule.end < usual.world.schedule.end
    assert (made.findings, made.inconclusive_reason, made.reached["recoveries"]) == ([], "", 1)
    replayed = run(manner=RunManner(made.world.schedule, is_detailed=True))
    assert replayed.world.records == made.world.records


def test_a_run_that_reaches_the_limit_before_any_fault_is_inconclusive(run):
    patient_scene = scene_seed("blackout") | 1 << 55
    made = run(patient_scene, RunManner(), toil="steps")
    assert not made.findings
    assert made.inconclusive_reason.endswith("and lacks its faults")


def test_a_hasty_run_reports_no_stall(run):
    made = run(HASTY, deaf="3", deaf_for="1h")
    assert not made.findings
    assert "does not wait out every stall" in made.inconclusive_reason
    made = run(HASTY, deaf="3", deaf_for="5s")
    assert (made.findings, made.inconclusive_reason, made.reached["recoveries"]) == ([], "", 1)
