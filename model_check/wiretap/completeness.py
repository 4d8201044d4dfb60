"""Every leader has the entries that were committed in earlier terms (§5.4)."""

from __future__ import annotations

from typing import NamedTuple

from model_check.wiretap.checks import Citation, WireFindings
from model_check.wiretap.knowledge import ClusterKnowledge
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.recording import WireRecording


class _Commit(NamedTuple):
    """The highest index that the leader of a term has called committed."""

    highest: int
    line: int
    leader_term: int


def check_completeness(
    wire: WireRecording, tree: EntryTree, knowledge: ClusterKnowledge, findings: WireFindings
) -> None:
    """Compare each leader's log with the highest and with the latest earlier commit."""
    earlier: list[_Commit] = []
    for term, log in sorted(tree.leaders.items()):
        leader, leads = log.first.sender, log.first.line
        if log.first.is_posthumous:
            continue
        for commit in earlier:
            conflict = _other_entry(tree, commit, term)
            if found := conflict or _short_log(wire, tree, commit, term):
                entry, lacks, evidence = found
                findings.add(
                    "LeaderCompleteness",
                    max(commit.line, leads),
                    f"{entry} is committed, but server {leader}, leader of term {term}, {lacks}",
                    (commit.line, f"index {commit.highest} is committed"),
                    evidence,
                    (leads, f"server {leader} leads term {term}"),
                    key="leader-has-other-entry" if conflict else "leader-has-short-log",
                )
        latest = _Commit(*knowledge.progress[leader, term].announced, term)
        if latest.line:
            earlier = [max([*earlier, latest], key=lambda each: each.highest), latest]


def _other_entry(tree: EntryTree, commit: _Commit, term: int) -> tuple[str, str, Citation] | None:
    """Compares the last index that is committed, and that the leader has shown."""
    last = tree.last_shown(term)
    index = min(commit.highest, last[0]) if last else commit.highest
    if (found := tree.term_at(term, index)) is None:
        return None
    committed = tree.term_at(commit.leader_term, index)
    if found[0] == committed[0] if committed else found[0] <= commit.leader_term:
        return None
    run = tree.leaders[term].runs.get(found[0])
    line = run.low_line if run and run.low == index else found[1]
    evidence = line, f"its log has term {found[0]} at index {index}"
    return _entry(tree, commit, index), f"has term {found[0]} there", evidence


def _short_log(
    wire: WireRecording, tree: EntryTree, commit: _Commit, term: int
) -> tuple[str, str, Citation] | None:
    """A leader need not show an entry, but its RequestVote says where its log ends."""
    asks = wire.messages.campaigns.get((tree.leaders[term].first.sender, term))
    if asks is None:
        return None
    committed = tree.term_at(commit.leader_term, commit.highest)
    is_short = asks.index + wire.origins.last.most < commit.highest
    if not (is_short or (committed and asks.index_term < committed[0])):
        return None
    ends = f"a log that ends with entry {asks.index} of term {asks.index_term}"
    evidence = asks.line, f"it asks for votes with {ends}"
    return _entry(tree, commit, commit.highest), f"was elected with {ends}", evidence


def _entry(tree: EntryTree, commit: _Commit, index: int) -> str:
    found = tree.term_at(commit.leader_term, index)
    return f"entry {index} of term {found[0]}" if found else f"entry {index}"
