"""``--against`` and the names of known bugs, on edited copies of the toy Raft as a library."""

import json
import sys
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.building import catalogue
from model_check.building.errors import TargetError
from model_check.cli.main import run
from model_check.plan.plan import SEARCHES
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.against import nearby
from model_check.simulator.against.replay import Occurrence, listing_run, violations_by
from model_check.simulator.run import Run
from model_check.simulator.stabilize import stabilize
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from raft_ref import ElectionTimeout, HeartbeatTimeout
from raft_ref.examples import toy
from tests.support import in_process
from tests.support.surveys import guided

MANIFEST = {"name": "toy", "language": "go", "package": "toy", "versions": ["1.0.0"]}
KNOWN = """
[[bug]]
name = "amnesia"
kind = "bug"
summary = "a restart loses the vote"
versions = ["1.0.0"]
harm = "two leaders"
upstream = "none found"
finding = [{violates = "RESTART-VOTE", key = ""}]
"""


def forgets_vote(*servers):
    return 'self.bug == "forgets-vote"', f"self.id in {servers}"


PANIC = "        confirmed =", "        assert not self.commit, 'committed'\n        confirmed ="
REWORDED = "'committed'", "'has a commit'"
EAGER = "self.commit = index", "self.commit = index\n                self.heartbeat()"
"""A harmless change of timing: the leader announces a commit at once."""
SMALL_BATCHES = "rest = self.log[prev:]", "rest = self.log[prev : prev + 1]"
STALL = "if stale or self.role", "if self.id == 3 or stale or self.role"
ASSERTS = "        confirmed =", "        assert not m.get('odd')\n        confirmed ="
SENDS_ODD = "commit=self.commit", "commit=self.commit, odd=self.commit"


@pytest.fixture
def conform(monkeypatch, capsys, tmp_path):
    """Checks a checkout with the ``old`` and ``new`` edits. The release has the old ones."""
    monkeypatch.setattr(Adapter, "start", in_process.start)
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 1)
    monkeypatch.setattr(
        "model_check.plan.subject.Subject.plan", lambda *_: [guided("adapter", 400)]
    )
    monkeypatch.setattr("model_check.plan.execution.missed_situations", lambda *_: ())
    monkeypatch.setattr("model_check.plan.consequences.STEPS", {"standard": 20})
    monkeypatch.setattr(nearby, "MOST_TRIES", 12)
    monkeypatch.setattr(catalogue, "SHIPPED", tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFT_REF_VERBOSE", "0")
    Path("toy/findings").mkdir(parents=True)
    Path("toy/findings/known.toml").write_text(KNOWN)
    lines = (f"{key} = {json.dumps(value)}\n" for key, value in MANIFEST.items())
    Path("toy/library.toml").write_text("".join(lines))

    def built(choice, *_, **__):
        if not (path := tmp_path / (choice.source or choice.version) / "adapter.py").exists():
            raise TargetError("syntax error")
        return sys.executable, str(path)

    monkeypatch.setattr("model_check.building.loaders.library.built", built)

    def check(old, new, *options):
        text = Path(toy.__file__).read_text("utf-8")
        for folder, edits in (("1.0.0", old), ("checkout", new)):
            for before, after in edits:
                assert before in text
                text = text.replace(before, after)
            Path(folder).mkdir(exist_ok=True)
            Path(folder, "adapter.py").write_text(text)
        words = ["--library=toy", "--source=checkout", "--workers=1", "--json=report.json"]
        code, report = run(["conform", *words, *options]), Path("report.json")
        printed = " ".join("".join(capsys.readouterr()).split())
        return code, printed, report.exists() and json.loads(report.read_bytes())

    return check


AGAINST = "--against=v1.0.0"


def old_in(report):
    return {old["violates"]: old["evidence"] for old in report["against"]["old"]}


def test_a_pass_without_violations_names_its_base(conform):
    code, out, _ = conform([], [SMALL_BATCHES], AGAINST)
    assert (code, "release 1.0.0: no finding to compare" in out) == (0, True), out


def test_an_old_bug_passes_in_every_report_and_is_not_shortened(conform, monkeypatch):
    monkeypatch.delattr("model_check.simulator.removal_orders._Shortener")
    options = AGAINST, "--github", "--junit=junit.xml", "--html=page.html", "--stop-at-first"
    code, out, report = conform([forgets_vote(1, 2, 3)], [SMALL_BATCHES], *options)
    assert (code, report["verdict"], report["findings"]) == (0, "violates", [])
    assert report["coverage"]["steps"] >= 400
    assert old_in(report)["RESTART-VOTE"]["same inputs"] > 1
    assert "passed: nothing new against release 1.0.0" in out
    assert ("::warning" in out, "::error" in out) == (True, False)
    assert 'errors="0" failures="0"' in (junit := Path("junit.xml").read_text())
    assert "RESTART-VOTE" in junit
    assert '"praise">passed<' in Path("page.html").read_text("utf-8")


def test_a_new_bug_with_the_signature_of_an_old_one_fails(conform):
    code, out, report = conform(
        [forgets_vote(1, 2)], [("(1, 2)", "(1, 2, 3)")], AGAINST, "--github"
    )
    assert (code, "::error" in out) == (1, True)
    assert "RESTART-VOTE" in old_in(report)
    assert {finding["first_breach"]["node"] for finding in report["findings"]} == {3}
    assert "amnesia" not in out


@pytest.mark.parametrize(
    ("old", "new", "violates", "evidence"),
    [
        (PANIC, EAGER, "Totality", "similar run"),
        (PANIC, REWORDED, "Totality", "same run"),
        (STALL, EAGER, "Progress", "same run"),
    ],
)
def test_a_harmless_change_passes(conform, old, new, violates, evidence):
    code, _, report = conform([old], [new], AGAINST)
    assert code == 0
    assert evidence in old_in(report)[violates]


@pytest.mark.parametrize(
    ("old", "new", "violates"),
    [(ASSERTS, SENDS_ODD, "Totality"), (STALL, ("id == 3", "id != 2"), "Progress")],
)
def test_a_new_stall_or_a_new_way_to_an_old_assertion_fails(
    conform, old, new, violates, monkeypatch
):
    # Waiting out the first stall takes all the fault-free steps of a shorter search.
    monkeypatch.setattr(
        "model_check.plan.subject.Subject.plan", lambda *_: [guided("adapter", 4000)]
    )
    code, _, report = conform([old], [new], AGAINST, "--stop-at-first")
    assert (code, report["findings"][0]["property"]) == (1, violates)
    assert (violates in old_in(report)) == (old is STALL)


def test_a_new_way_to_an_old_crash_is_listed_after_a_new_kind_of_violation(conform):
    only_at_one = "not self.commit,", "not self.commit or self.id == 1,"
    new = [(" or self.id == 1,", ","), forgets_vote(1, 2, 3)]
    Path("toy/findings/known.toml").unlink()
    code, out, report = conform([PANIC, only_at_one], new, AGAINST)
    assert (code, report["causes"][0]["rules"][0]) == (1, "RESTART-VOTE")
    assert report["findings"][-1]["property"] == "Totality"
    assert out.count("(like an old finding)") == 1


@pytest.mark.parametrize("is_new", [False, True])
def test_a_crash_in_a_smaller_batch_is_as_old_as_its_assertion(conform, is_new):
    line = SMALL_BATCHES[0]
    asserts = line, f"{line}[:8]; assert len(rest) == len(self.log[prev:])"
    edits = [asserts, ("[:8]", "[:1]")]
    old, new = ([], edits) if is_new else (edits[:1], edits[1:])
    code, _, report = conform(old, new, AGAINST, "--stop-at-first")
    assert (code == 1, "Totality" in old_in(report)) == (is_new, not is_new)


def test_an_exploration_says_that_it_has_compared_only_one_run(conform, monkeypatch):
    search = next(search for search in SEARCHES["adapter"] if search.name == "restarts")
    monkeypatch.setattr(
        "model_check.plan.subject.Subject.plan", lambda *_: [replace(search, max_states=50)]
    )
    _, out, report = conform([forgets_vote(1, 2, 3)], [SMALL_BATCHES], AGAINST, "--verbose")
    assert report["findings"] == []
    assert "only one run to each old violation was compared" in out


def test_a_known_crash_does_not_hide_a_new_message_that_causes_it(conform):
    Path("toy/findings/known.toml").write_text(KNOWN.replace("RESTART-VOTE", "Totality"))
    assert conform([ASSERTS], [SENDS_ODD], AGAINST, "--stop-at-first")[0] == 1


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        (["--against=2.0.0"], "cannot build the base: syntax error. Give --against"),
        ([AGAINST, "--baseline=b", "--update-baseline"], "would miss the old findings"),
        (["--against=2.0"], "write one such as 1.0.0"),
    ],
)
def test_a_base_that_cannot_be_used_is_refused(conform, options, complaint):
    code, out, _ = conform([], [], *options)
    assert code == 2
    assert complaint in out


def test_a_known_bug_is_named_and_follows_an_unknown_one(conform, tmp_path):
    page = tmp_path / "page.html"
    code, out, report = conform([forgets_vote(1, 2, 3)], [PANIC], f"--html={page}")
    assert code == 1
    assert [[it["name"] for it in cause["known"]] for cause in report["causes"]] == [
        [],
        ["amnesia"],
    ]
    assert "(known bug amnesia)" in out
    assert "(known bug amnesia)" in page.read_text("utf-8")


def test_a_name_is_unconfirmed_if_the_release_does_not_show_the_run(conform):
    _, out, report = conform([], [forgets_vote(1, 2, 3)], "--stop-at-first")
    assert [match["is_confirmed"] for match in report["causes"][0]["known"]] == [False]
    assert "(unconfirmed, but like known bug amnesia)" in out


def test_a_known_bug_that_the_base_has_fixed_at_the_sender_is_new_when_it_returns(conform):
    Path("toy/findings/known.toml").write_text(KNOWN.replace("RESTART-VOTE", "VOTE-ONCE"))
    obeys = 'self.bug == "votes-twice"', '"force" in m'
    forces = "last=self.last()", "last=self.last(), force=True"
    code, _, report = conform([obeys], [forces], AGAINST, "--stop-at-first")
    assert (code, old_in(report)) == (1, {})


@pytest.mark.parametrize("is_in_release", [True, False])
def test_what_follows_a_corruption_has_its_name_only_if_the_release_shows_it(
    conform, is_in_release
):
    Path("toy/findings/known.toml").write_text(f"{KNOWN}corrupts_state = true")
    notes = "vote=vote,", "vote=vote, voted=self.term if self.vote else self.disk.get('voted'),"
    fails = (
        "        free =",
        "        assert self.vote or self.disk.get('voted') != self.term\n        free =",
    )
    edits, split = [forgets_vote(1, 2, 3), notes, fails], 3 if is_in_release else 2
    _, out, report = conform(edits[:split], edits[split:])
    assert "Totality" in [finding["property"] for finding in report["findings"]]
    assert all(cause["known"] for cause in report["causes"]) == is_in_release
    assert "unconfirmed" not in out


@pytest.mark.parametrize(
    ("assertion", "violated"),
    [("False", ["RESTART-LOG"]), ("self.votes", ["Totality", "RESTART-LOG"])],
    ids=["any leader fails", "only a restarted leader fails"],
)
def test_a_new_breach_is_blamed_only_for_harm_that_needs_it(
    conform, assertion, violated, monkeypatch
):
    """After the restart, the base has no leader, so it shows neither crash in the same run."""
    monkeypatch.setattr("model_check.plan.consequences.STEPS", {"standard": 300})
    fails = "        self.log.append(", f"        assert {assertion}\n        self.log.append("
    saves_role = "vote=vote,", "vote=vote, role=self.role,"
    leads_on = (
        '        if bug == "applies',
        """        if disk.get("role") == "leader":
            self.role, self.match = "leader", dict.fromkeys(self.peers, 0)
            self.log += [[self.term, None]]
        if bug == "applies""",
    )
    code, out, report = conform([fails], [saves_role, leads_on], AGAINST, "--stop-at-first")
    assert (code, [finding["property"] for finding in report["findings"]]) == (1, violated)
    assert ("crashes a server" in out) == ("Totality" in violated)


def lies_after(acks, to="m['from']"):
    """The leader sends a wrong commit index once a follower has acknowledged so often."""
    return f"""        self.acks = [*getattr(self, "acks", []), m["from"]]
        if self.acks.count(m["from"]) == {acks}:
            self.send({to}, "append", prev=0, prev_term=0, entries=[], commit=99)
        for index in range(self.commit"""


@pytest.mark.parametrize(
    ("in_base", "is_old"),
    [(lies_after(2), True), (lies_after(3), False), (lies_after(2, to=3), False)],
    ids=["a round trip later", "two round trips later", "to another server"],
)
def test_a_wrong_message_is_old_if_the_change_only_sends_it_sooner(
    in_base, is_old, tmp_path, monkeypatch
):
    monkeypatch.setattr(Adapter, "start", in_process.start)

    def servers(name, edit):
        text = Path(toy.__file__).read_text("utf-8")
        (tmp_path / name).write_text(text.replace("        for index in range(self.commit", edit))
        adapter = Adapter(
            command=(sys.executable, str(tmp_path / name)), servers=3, step_timeout=60
        )
        space = Setup(bounds=Bounds(), rules=True)
        return closing(AdapterServers(AdapterSetup(adapter=adapter, space=space)))

    with servers("base.py", in_base) as base, servers("changed.py", lies_after(1)) as changed:
        taken = Run(changed)
        for event in ElectionTimeout(), HeartbeatTimeout():
            taken.take(next(taken.moves_for(1, event)))
            stabilize(taken, [1, 2], limit=2)
        (signature,) = violations_by(listing_run(changed), taken.moves)
        search = nearby.NearbySearch(Occurrence(changed, taken.moves, signature), changed, tuple)
        assert search.finds(base, 100, is_literal=True) is is_old
