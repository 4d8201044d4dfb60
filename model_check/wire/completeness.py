"""Checks on recorded messages that each leader has the entries committed in earlier terms (§5.4).

For example, the leader of term 2 sends leaderCommit=5, and its entry 5 has term 2. The leader of
term 3 violates Leader Completeness if its requests show another term at index 5, or if it was
elected with lastLogIndex=4. `EntryTree.term_at` returns an entry's term and a line of the recording
that shows it.
"""

from typing import NamedTuple

from model_check.wire.checks import Citation, WireFindings
from model_check.wire.knowledge import ClusterKnowledge
from model_check.wire.logs import EntryTree
from model_check.wire.recording import WireRecording


class _Commit(NamedTuple):
    """The highest index that the leader of a term has called committed."""

    highest: int
    line: int
    leader_term: int


def check_completeness(
    wire: WireRecording, tree: EntryTree, knowledge: ClusterKnowledge, findings: WireFindings
) -> None:
    """Report leaders that lack a committed entry. Each leader's log is compared with two commits of
    earlier terms: the highest, and the most recent."""
    earlier: list[_Commit] = []
    for term, log in sorted(tree.leaders.items()):
        leader = log.first.sender
        leads = log.first.line
        # A request that left after its sender's recorded crash is no evidence against the sender.
        if log.first.is_after_crash:
            continue
        for commit in earlier:
            conflict = _conflicting_entry(tree, commit, term)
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
            earlier = [max([*earlier, latest], key=lambda commit: commit.highest), latest]


def _conflicting_entry(
    tree: EntryTree, commit: _Commit, term: int
) -> tuple[str, str, Citation] | None:
    """Look for a conflict at the last committed index that the leader of ``term`` has shown.

    Return the committed entry in words, what the leader has instead, and the evidence; or None.
    """
    last = tree.last_shown(term)
    index = min(commit.highest, last[0]) if last else commit.highest
    if (found := tree.term_at(term, index)) is None:
        return None
    entry_term, shown_in = found
    committed = tree.term_at(commit.leader_term, index)
    # An entry of unknown term cannot be newer than the leader that committed it.
    may_match = entry_term == committed[0] if committed else entry_term <= commit.leader_term
    if may_match:
        return None
    run = tree.leaders[term].runs.get(entry_term)
    line = run.low_line if run and run.low == index else shown_in
    evidence = line, f"its log has term {entry_term} at index {index}"
    return _describe_entry(tree, commit, index), f"has term {entry_term} there", evidence


def _short_log(
    wire: WireRecording, tree: EntryTree, commit: _Commit, term: int
) -> tuple[str, str, Citation] | None:
    """Look for a RequestVote that shows a leader's log ending before the committed entry, in index
    or in term. The result is like that of `_conflicting_entry`."""
    vote_request = wire.messages.campaigns.get((tree.leaders[term].first.sender, term))
    if vote_request is None:
        return None
    committed = tree.term_at(commit.leader_term, commit.highest)
    # Adding `last.most` gives the highest index that this implementation's lastLogIndex can mean.
    is_short = vote_request.index + wire.origins.last.most < commit.highest
    if not (is_short or (committed and vote_request.index_term < committed[0])):
        return None
    ends = f"a log that ends with entry {vote_request.index} of term {vote_request.index_term}"
    evidence = vote_request.line, f"it asks for votes with {ends}"
    return _describe_entry(tree, commit, commit.highest), f"was elected with {ends}", evidence


def _describe_entry(tree: EntryTree, commit: _Commit, index: int) -> str:
    found = tree.term_at(commit.leader_term, index)
    return f"entry {index} of term {found[0]}" if found else f"entry {index}"
