#!/usr/bin/env python3
"""Remove one rule from etcd's raft: ``mutants.py NAME DIRECTORY`` edits a copy of its source.

Each mutant consists of a file, a line in it, and the text that replaces the line.
"""

import sys
from pathlib import Path

_CONTAINS_SNAPSHOT = "if r.raftLog.matchTerm(s.Metadata.Index, s.Metadata.Term) {"

MUTANTS = {
    # §5.4.1: a vote goes only to a candidate whose log is at least as up-to-date.
    "vote-without-log-check": (
        "raft.go",
        "if canVote && r.raftLog.isUpToDate(m.Index, m.LogTerm) {",
        "if canVote {",
    ),
    # Figure 2, "Persistent state": a vote survives a restart.
    "vote-not-persisted": (
        "raft.go",
        "\tr.Vote = state.Vote\n",
        "\tr.Vote = None\n",
    ),
    # §5.3: entries are accepted only where the one before them matches.
    "prev-term-not-checked": (
        "log.go",
        "if l.matchTerm(index, logTerm) {",
        "if index <= l.lastIndex() {",
    ),
    # §5.3: an entry that conflicts with a new one is deleted, and all that follow it.
    "conflict-keeps-old-entry": (
        "log.go",
        "if !l.matchTerm(ne.Index, ne.Term) {",
        "if ne.Index > l.lastIndex() {",
    ),
    # §5.4.2 and Figure 8: only entries of the current term are committed by counting.
    "commit-old-term-by-counting": (
        "log.go",
        "if maxIndex > l.committed && l.zeroTermOnErrCompacted(l.term(maxIndex)) == term {",
        "if maxIndex > l.committed {",
    ),
    # Dissertation §9.6: the term of a pre-vote is only proposed.
    "pre-vote-term-adopted": (
        "raft.go",
        "\t\tcase m.Type == pb.MsgPreVote:\n",
        "\t\tcase false:\n",
    ),
    # §9.6: a pre-vote proposes the next term.
    "pre-vote-skips-a-term": ("raft.go", "term = r.Term + 1", "term = r.Term + 2"),
    # §9.6: only grants count.
    "pre-vote-refusal-counted": (
        "raft.go",
        "r.poll(m.From, m.Type, !m.Reject)",
        "r.poll(m.From, m.Type, !m.Reject || m.Type == pb.MsgPreVoteResp)",
    ),
    # §9.6: a pre-vote, too, goes only to a log that is up-to-date.
    "pre-vote-without-log-check": (
        "raft.go",
        "if canVote && r.raftLog.isUpToDate(m.Index, m.LogTerm) {",
        "if canVote && (m.Type == pb.MsgPreVote || r.raftLog.isUpToDate(m.Index, m.LogTerm)) {",
    ),
    # §9.6 and §4.2.3: a server that has a leader grants no pre-vote, and ignores candidates.
    "pre-vote-in-lease": (
        "raft.go",
        "if !force && inLease {",
        "if !force && inLease && m.Type == pb.MsgVote {",
    ),
    "vote-in-lease": (
        "raft.go",
        "if !force && inLease {",
        "if !force && inLease && m.Type == pb.MsgPreVote {",
    ),
    # §6.2: each check needs new answers.
    "quorum-stays-active": ("raft.go", "pr.RecentActive = false", "_ = pr"),
    # A leader of an earlier term is told the current one.
    "stale-leader-ignored": ("raft.go", "if (r.checkQuorum || r.preVote) &&", "if false &&"),
    # §3.10: the target has the whole log, nothing is appended meanwhile, and it skips the pre-vote.
    "transfer-at-once": ("raft.go", "if pr.Match == r.raftLog.lastIndex() {", "if true {"),
    "transfer-appends": ("raft.go", "if r.leadTransferee != None {", "if false {"),
    "transfer-by-pre-vote": (
        "raft.go",
        "r.campaign(campaignTransfer)",
        "r.campaign(campaignPreElection)",
    ),
    # Figure 13, rule 6: a log that contains the snapshot's last entry is kept; and only such a log.
    "snapshot-discards-suffix": ("raft.go", _CONTAINS_SNAPSHOT, "if false {"),
    "snapshot-term-not-compared": (
        "raft.go",
        _CONTAINS_SNAPSHOT,
        "if s.Metadata.Index <= r.raftLog.lastIndex() {",
    ),
    # Dissertation §5.1: a late copy of a snapshot changes nothing.
    "old-snapshot-restored": (
        "raft.go",
        "if s.Metadata.Index <= r.raftLog.committed {",
        "if false {",
    ),
    # Figure 13: a snapshot has the term of its last entry, which is not the current term.
    "snapshot-of-current-term": (
        "raft.go",
        "m.Snapshot = snapshot",
        "m.Snapshot = snapshot; m.Snapshot.Metadata.Term = r.Term",
    ),
    "snapshot-restored-in-current-term": (
        "raft.go",
        "r.raftLog.restore(s)",
        "s.Metadata.Term = r.Term; r.raftLog.restore(s)",
    ),
    # §6.4, step 1: a new leader first commits an entry of its term.
    "read-before-own-commit": (
        "raft.go",
        "\t\tif !r.committedEntryInCurrentTerm() {",
        "\t\tif false {",
    ),
    # Step 2: the read index is the commit index.
    "read-index-too-low": (
        "raft.go",
        "addRequest(r.raftLog.committed, m)",
        "addRequest(r.raftLog.committed-1, m)",
    ),
    # Step 3: a majority answers heartbeats that were sent after the read began.
    "read-without-heartbeats": (
        "raft.go",
        "switch r.readOnly.option {",
        "switch ReadOnlyLeaseBased {",
    ),
    "read-confirmed-by-any-answer": (
        "raft.go",
        "case pb.MsgHeartbeatResp:",
        "case pb.MsgHeartbeatResp: m.Context = []byte(r.readOnly.lastPendingRequestCtx())",
    ),
    # §4.1: one change at a time, also across terms.
    "two-changes-at-once": ("raft.go", "if alreadyPending {", "if false && alreadyPending {"),
    "new-leader-forgets-change": (
        "raft.go",
        "\n\tr.pendingConfIndex = r.raftLog.lastIndex()\n",
        "\n",
    ),
    # §4.3: a joint configuration needs both majorities.
    "elected-by-new-voters": ("quorum/joint.go", "r2 := c[1].VoteResult", "r2 := c[0].VoteResult"),
    "committed-by-new-voters": ("quorum/joint.go", "idx1 := c[1].", "idx1 := c[0]."),
    # §4.2.1: a learner does not stand for election. A demoted voter becomes one.
    "learner-campaigns": ("raft.go", "return pr != nil && !pr.IsLearner", "return pr != nil"),
    "demoted-voter-dropped": ("confchange/confchange.go", "nilAwareAdd(&cfg.LearnersNext, id)", ""),
    # §4.1: a learner votes, since it may not know of its promotion.
    "learner-refuses-vote": ("raft.go", "if canVote && r.", "if canVote && !r.isLearner && r."),
    # The commit index decides who votes, so it survives a restart.
    "commit-not-persisted": ("raft.go", "r.raftLog.committed = state.Commit", ""),
    # Figure 13: a snapshot has the whole configuration.
    "snapshot-drops-learners": (
        "raft.go",
        "m.Snapshot = snapshot",
        "m.Snapshot = snapshot; m.Snapshot.Metadata.ConfState.Learners = nil",
    ),
    # Not a bug, but the repair of leaves-twice.txt: leaving counts as a pending change. It also
    # repairs leaves-when-removed.txt.
    "leaves-once": (
        "raft.go",
        "if !r.appendEntry(ent) {",
        "if r.prs.Progress[r.id] != nil && r.appendEntry(ent) {",
    ),
}


def main() -> None:
    """Edit the file, or exit with the reason why that is not possible."""
    if len(sys.argv) != 3 or sys.argv[1] not in MUTANTS:
        sys.exit(f"usage: mutants.py NAME DIRECTORY, NAME one of {', '.join(MUTANTS)}")
    file, line, replacement = MUTANTS[sys.argv[1]]
    path = Path(sys.argv[2], file)
    text = path.read_text()
    if text.count(line) != 1:
        sys.exit(f"{path} does not have exactly one {line.strip()!r}: another version of etcd?")
    path.write_text(text.replace(line, replacement))


if __name__ == "__main__":
    main()
