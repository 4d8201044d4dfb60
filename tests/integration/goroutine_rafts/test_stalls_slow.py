"""A cluster that retries in vain is reported early, and one that waits for a back-off is not."""

from dataclasses import replace

import pytest

from model_check.world.runs import RunManner, run_and_check
from tests.support.edits import TextEdit
from tests.support.go_world import OWN_FRAMING, WorldBuilder

pytestmark = pytest.mark.slow("goroutines")


PING = """
var began = time.Now()

func (n *Node) Ping(_ int, _ *int) error { return nil }

// isDeaf reports whether this is one of the servers in DEAF, and ignores entries now.
func (n *Node) isDeaf() bool {
	lasts, _ := time.ParseDuration(os.Getenv("DEAF_FOR"))
	return bytes.Contains([]byte(os.Getenv("DEAF")), []byte{byte('0' + n.id)}) &&
		time.Since(began) > time.Second && time.Since(began) < lasts
}

// ping calls a server at full speed, once for each time that PINGED has its id.
func (n *Node) ping() {
	for _, id := range os.Getenv("PINGED") {
		p := &peer{address: n.peers[id-'2'].address}
		go func() {
			for {
				p.call("Raft.Ping", 0, new(int))
			}
		}()
	}
}

// Replication.
"""
EDITS = (
    TextEdit("example.go", "\n// Replication.\n", PING),
    TextEdit("example.go", 'if n.role != "leader" && !', 'if n.id == 1 && n.role != "leader" && !'),
    TextEdit("example.go", 'n.role = "leader"\n', 'n.role = "leader"\nn.ping()\n'),
    TextEdit(
        "example.go",
        "if args.PrevLogIndex >= len(n.log) {",
        "if n.isDeaf() { return nil }\nif args.PrevLogIndex >= len(n.log) {",
    ),
    *OWN_FRAMING,
)


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    builder = WorldBuilder(tmp_path_factory.mktemp("world"))
    return replace(builder.example("deaf", EDITS), servers=3)


@pytest.fixture
def run(harness, tmp_path, monkeypatch):
    def run(**variables):
        for name, value in variables.items():
            monkeypatch.setenv(name.upper(), value)
        return run_and_check(harness, 0, tmp_path, frozenset(), manner=RunManner(is_calm=True))

    return run


def test_a_member_that_is_retried_in_vain_is_reported_early(run):
    (finding,) = run(deaf="3", deaf_for="1h", pinged="3").findings
    assert (finding.rule, finding.signature.key) == ("Progress", "behind")
    assert "server 3 has answered about" in finding.summary
    assert finding.time < 25_000


def test_a_cluster_that_only_retries_is_reported_early(run):
    (finding,) = run(deaf="23", deaf_for="1h", pinged="23").findings
    assert (finding.rule, finding.signature.key) == ("Progress", "no-commit")
    assert finding.time < 25_000


def test_a_majority_that_needs_a_member_in_a_back_off_is_awaited(run):
    made = run(deaf="23", deaf_for="30s", pinged="2")
    assert (made.findings, made.inconclusive_reason, made.reached["recoveries"]) == ([], "", 1)


def test_a_stall_names_a_server_that_the_leader_has_given_up(tmp_path):
    edit = TextEdit(
        "example.go",
        "	prev := p.nextIndex - 1\n",
        "if p == n.peers[0] && p.matchIndex > 0 { return }\nprev := p.nextIndex - 1\n",
    )
    harness = WorldBuilder(tmp_path).example("silent", [edit, EDITS[1]])
    made = run_and_check(harness, 0, tmp_path, frozenset(), manner=RunManner(is_calm=True))
    assert "; server 1 has sent server 2 no request since " in made.findings[0].summary


def test_a_quiet_stall_gets_the_whole_patience(run):
    (finding,) = run(deaf="3", deaf_for="1h").findings
    assert (finding.rule, finding.signature.key) == ("Progress", "behind")
    assert finding.time > 150_000


@pytest.mark.parametrize("pinged", ["2", "23"], ids=["a busy majority", "fast heartbeats"])
def test_a_member_in_a_back_off_is_awaited(run, pinged):
    made = run(deaf="3", deaf_for="30s", pinged=pinged)
    assert (made.findings, made.inconclusive_reason, made.reached["recoveries"]) == ([], "", 1)


def test_progress_is_not_judged_beyond_the_limit_on_work(run):
    made = run(deaf="3", deaf_for="1h", pinged="2" * 50)
    assert not made.findings
    assert "progress is not judged" in made.inconclusive_reason
    assert made.world.cost > 100
