"""The first place to look at in a Raft with goroutines is the line with a known part in the run."""

import json
import shutil
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.world import explained_runs, search
from tests.integration.goroutines.test_workloads import STORE
from tests.support.planted import plant
from tests.support.projects import git

pytestmark = pytest.mark.slow("goroutines")


APPLICATION = Path(__file__).with_name("hashicorp_application")
EXAMPLE = "raft-check/example.go"
QUEUE = """
var tasks = make(chan bool, 1)

func (n *Node) failClients() {
	for range n.waiting {
		tasks <- true
	}
}

// Transport.
"""


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    git("init")
    assert run(["adapter", "new", "--lang", "go", "--threads"]) == 0


@pytest.fixture
def application():
    Path(EXAMPLE).unlink()
    manifest = Path("raft-check/go.mod").read_text()
    shutil.copytree(APPLICATION, "raft-check", dirs_exist_ok=True)
    requirements = (APPLICATION / "go.mod").read_text().partition("\nrequire")
    Path("raft-check/go.mod").write_text(manifest + "".join(requirements[1:]))


def failed_report(*options):
    assert run(["conform", "--workers=1", "--stop-at-first", "--json=report.json", *options]) == 1
    return json.loads(Path("report.json").read_text())


def first_place(*options):
    place = failed_report(*options)["locations"][0]["functions"][0]
    return f"{place['name']} {place['reason']}"


@pytest.mark.parametrize(
    ("case", "words"),
    [("roll-without-sync", "disk.roll closed"), ("marker-not-synced", "disk.saveSnapshot removed")],
)
def test_the_function_that_omits_a_sync_is_named(monkeypatch, case, words):
    shutil.copytree(STORE, "raft-check", dirs_exist_ok=True)
    plant("raft-check/adapter.go", "Config{", "Config{DiskFaults: goroutines.ReorderedWrites, ")
    monkeypatch.setenv("CASE", case)
    assert first_place().startswith(words)


def test_the_holder_of_a_lock_is_named():
    plant(EXAMPLE, "\n// Transport.\n", QUEUE)
    plant(EXAMPLE, "if term > n.term {", "if term > n.term {\n\t\tn.failClients()")
    assert first_place().startswith("Node.failClients holds the lock that")


def test_a_lock_that_is_never_released_is_named():
    plant(EXAMPLE, '\t\tn.mu.Unlock()\n\t\treturn "", errNotLeader', '\t\treturn "", errNotLeader')
    assert first_place().startswith("Node.Execute returned without releasing the lock")


def test_a_raft_that_is_a_dependency_is_named(application):
    plant("raft-check/store.go", "raftboltdb.NewBoltStore(", "unsynced(")
    with Path("raft-check/store.go").open("a") as file:
        file.write(
            "\nfunc unsynced(path string) (*raftboltdb.BoltStore, error) {\n"
            "\treturn raftboltdb.New(raftboltdb.Options{Path: path, NoSync: true})\n}\n"
        )
    places = failed_report()["locations"][0]["functions"]
    assert any(it["file"].startswith("github.com/hashicorp/raft@v1.7.2/") for it in places)


def test_a_known_bug_of_the_dependency_is_named_and_ends_no_search(application):
    report = failed_report("--option=log=short", "--depth=quick")
    assert report["runs"] == report["planned"]
    assert {it["dependency"] for cause in report["causes"] for it in cause["known"]} == {
        "github.com/hashicorp/raft v1.7.2"
    }


MAPS = """
// voters returns a map that stays on its caller's stack only if this function is inlined.
func voters(peers []int) map[int]bool {
	found := make(map[int]bool)
	for _, peer := range peers {
		if peer > 0 {
			found[peer] = true
		} else if peer < 0 {
			found[-peer] = false
		}
	}
	return found
}

var order = map[int]bool{1: true, 2: true, 3: true, 4: true, 5: true, 6: true, 7: true}

// jitter depends on the random numbers that maps have drawn, also the map of package syscall.
func jitter() time.Duration {
	protection, flags := syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE
	memory, err := syscall.Mmap(-1, 0, 4096, protection, flags)
	if err != nil || syscall.Munmap(memory) != nil || !voters([]int{1})[1] {
		panic(err)
	}
	for peer := range order {
		return time.Duration(peer) * time.Millisecond
	}
	return 0
}

// Transport.
"""


def test_probes_do_not_change_a_run(monkeypatch):
    repeats, are_same = explained_runs._repeats, []

    def noting(*arguments):
        are_same.append(repeats(*arguments))
        return are_same[-1]

    monkeypatch.setattr(explained_runs, "_repeats", noting)
    plant(EXAMPLE, "\n// Transport.\n", MAPS)
    plant(EXAMPLE, '\t"sync"\n', '\t"sync"\n\t"syscall"\n')
    plant(
        EXAMPLE, "time.Now().Add(minElectionTimeout", "time.Now().Add(jitter() + minElectionTimeout"
    )
    plant(EXAMPLE, "isFree && isUpToDate", "isFree && (isUpToDate || true)")
    assert first_place() == "Node.RequestVote grants the vote"
    assert are_same
    assert all(are_same)


def test_the_probes_are_built_before_a_run_is_shortened(monkeypatch, capsys):
    before = []
    monkeypatch.setattr(
        search, "shorten_examples", lambda *_: before.append(capsys.readouterr().err)
    )
    plant(EXAMPLE, "isFree && isUpToDate", "isFree && (isUpToDate || true)")
    assert first_place() == "Node.RequestVote grants the vote"
    assert "with probes" in before[0]
