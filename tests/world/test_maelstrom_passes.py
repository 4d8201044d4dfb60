"""``raft-ref maelstrom`` gives no pass to gross bugs, and each pass could have failed."""

import pytest

from model_check.maelstrom import controls
from model_check.maelstrom.answer import maelstrom_answer
from model_check.maelstrom.runs import MaelstromResult
from tests.support.maelstrom_node import StoreNode
from tests.support.maelstrom_runs import judged_nodes, shown_by

SHORT = {"runs": 1, "seconds": 2, "rate": 20}


class NeedsAll(StoreNode):
    def advance(self):
        if self.term_at(held := min(self.match.values())) == self.term:
            self.apply(held)


class IgnoresOneNode(StoreNode):
    def on_append_entries_ok(self, source, body):
        if source != self.peers[-1] or not body["success"]:
            super().on_append_entries_ok(source, body)


class CommitsAlone(StoreNode):
    def __init__(self, send, chance):
        super().__init__(send, chance, "commits-alone")


class AcknowledgesAtOnce(StoreNode):
    """Its messages are those of a correct Raft."""

    def on_write(self, source, body):
        if self.role == "leader" and body["type"] == "write" and source not in self.peers:
            self.reply(source, body, type="write_ok")
        super().on_write(source, body)


class AlwaysErrs(StoreNode):
    def execute(self, op):
        return {"type": "error", "code": 13}


class ReadsAtAnyNode(StoreNode):
    def on_read(self, source, body):
        self.reply(source, body, **self.execute(body))


class ReadsBeforeItCommits(StoreNode):
    """It reads from its store only while it has committed nothing in its term, and is new."""

    def on_read(self, source, body):
        is_new = self.role == "leader" and self.term > 1 and self.term_at(len(self.log)) < self.term
        if is_new:
            self.reply(source, body, **self.execute(body))
        else:
            super().on_read(source, body)


def unreadable(body):
    return {"type": body["type"]} | {f"f{n}": it for n, it in enumerate(body.values()) if n > 1}


def hides_entries(body):
    """Only the elections and the heartbeats look like Raft."""
    if body["type"] == "append_entries":
        kept = {"type": "heartbeat", "term": body["term"], "msg_id": body["msg_id"]}
        return {"type": "forward", "data": "..."} if body["entries"] else kept
    return {"type": "forward"} if body["type"] == "append_entries_ok" else body


@pytest.mark.expensive
@pytest.mark.parametrize("dialect", [dict, unreadable, hides_entries])
@pytest.mark.parametrize(
    "node", [NeedsAll, IgnoresOneNode, CommitsAlone, AcknowledgesAtOnce, AlwaysErrs, ReadsAtAnyNode]
)
def test_no_gross_bug_passes(tmp_path, node, dialect):
    assert judged_nodes(tmp_path, settings=SHORT, node=node, dialect=dialect).verdict != "conforms"


@pytest.mark.expensive
@pytest.mark.parametrize("nodes", [3, 5])
def test_a_majority_that_serves_nobody_is_named(tmp_path, nodes):
    report = judged_nodes(tmp_path, settings=SHORT | {"nodes": nodes, "rate": 8}, node=NeedsAll)
    assert report.verdict == "inconclusive"
    assert report.reason.endswith("although they are a majority")


@pytest.mark.expensive
def test_the_scenes_alone_show_a_stale_read_at_a_new_leader(tmp_path, monkeypatch):
    monkeypatch.setattr(
        "model_check.maelstrom.runs.FaultOrder.__next__", lambda _: "unreliable links"
    )
    found = [
        judged_nodes(tmp_path, seed, {"runs": 1, "seconds": 1}, node=ReadsBeforeItCommits).verdict
        for seed in range(5)
    ]
    assert found.count("not-linearizable") >= 4


def test_replication_that_is_not_understood_is_no_pass(tmp_path):
    report = judged_nodes(tmp_path, settings=SHORT | {"has_faults": False}, dialect=hides_entries)
    assert (report.runs[0].verdict, report.verdict) == ("conforms", "inconclusive")
    assert [result.noticed for result in report.controls] == [True, False, True]
    assert "nothing could have shown a lost entry" in report.reason


def test_a_check_of_histories_that_sees_nothing_gives_no_pass(tmp_path, monkeypatch):
    monkeypatch.setattr(controls, "check_lines", lambda *_: None)
    report = judged_nodes(tmp_path, settings=SHORT | {"has_faults": False})
    assert "nothing could have shown a stale read" in report.reason


class LacksCas(StoreNode):
    def on_cas(self, source, body):
        self.reply(source, body, type="error", code=10)


def test_a_pass_names_what_it_has_not_reached(tmp_path):
    report = judged_nodes(tmp_path, settings=SHORT | {"has_faults": False}, node=LacksCas)
    rows = dict(maelstrom_answer(MaelstromResult(report, None, None), None).caveats)
    assert shown_by(report) == {"conforms"}
    for name in ("late votes", "a silent minority", "a cas with a result", "duplicated messages"):
        assert name in rows["not reached"]
    assert rows["controls"].endswith("a second vote in a term, a lost entry, a stale read")


@pytest.mark.expensive
def test_a_write_that_a_minority_acknowledges_is_never_missed(tmp_path):
    for seed in range(12):
        report = judged_nodes(tmp_path, seed, SHORT | {"seconds": 1}, node=AcknowledgesAtOnce)
        assert report.verdict == "not-linearizable" or "without a majority" in report.reason
