-------------------------------- MODULE raft --------------------------------
(***************************************************************************)
(* The reference core of Raft as a closed system within bounds, with the   *)
(* same server states, the same atomic steps and the same networks. So TLC *)
(* must find as many distinct states as `raft-ref check` does without      *)
(* properties. "Fig. 2" is Figure 2 of the Raft paper.                     *)
(*                                                                         *)
(* Applying entries is left out: in the core, lastApplied equals           *)
(* commitIndex after every step, and entries are applied in index order    *)
(* (StateMachineOrder).                                                    *)
(*                                                                         *)
(* The state of a server is a record. A step is a function of that record, *)
(* and returns the next state and the messages sent. An action chooses a   *)
(* server and an event.                                                    *)
(*                                                                         *)
(* With asynchronous disks, that record is the volatile state. Messages    *)
(* wait until the writes before them are completed.                        *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Servers,     \* the number of servers; they are numbered from 1
    MaxTerm,     \* a server in this term does not time out any more
    MaxLog,      \* a leader with this many entries receives no more client requests
    Values,      \* the number of distinct commands that clients choose from
    MaxEntries,  \* the most entries in one AppendEntries
    ConflictHints, \* whether rejections say where the logs conflict (end of §5.3)
    Window,      \* the most entries sent without an acknowledgement; 0 without pipelining
    Noop,        \* whether a new leader appends a no-op entry (§8)
    PreVote,     \* whether elections begin with a pre-vote (dissertation §9.6)
    Sticky,      \* whether a server that has a leader ignores candidates (dissertation §4.2.3)
    CheckQuorum, \* whether a leader that no quorum answers steps down (dissertation §6.2)
    Transfer,    \* whether leaders are asked to hand over (dissertation §3.10)
    Snapshots,   \* whether servers compact their logs, and leaders send snapshots (§7)
    Reads,       \* "none", "index" (dissertation §6.4) or "lease" (§6.4.1)
    MaxRounds,   \* the most rounds of heartbeats of a leader, and the most reads that wait
    Clocks,      \* whether leases expire before the servers on which they depend time out
    SingleServerChanges, \* whether voters change one at a time (dissertation §4.1)
    JointConsensus, \* whether voters change through a joint configuration (§6)
    AutoLeave,   \* whether a leader leaves a committed joint configuration without being asked
    OnApply,     \* whether a configuration takes effect when it is applied, not when it is appended
    Voters,      \* the set of voters at the start
    VoterSets,   \* the sets of voters that changes ask for
    Learners,    \* whether a configuration may have one learner
    MaxWrites,   \* the most outstanding writes of a server; 0 if each step is durable at once
    TimingOut,   \* the set of servers whose election timers fire
    Heartbeats,  \* whether the heartbeat timers of leaders fire
    Restarts,    \* whether any server may crash and restart at any time
    Network,     \* "replayable", "once" or "fifo"
    Capacity,    \* the most messages on a link; for "fifo" only
    Loss         \* whether links lose messages; for "fifo" only

VARIABLES
    server,      \* the state of each server
    disk,        \* the disk of each server; with MaxWrites = 0, it never changes
    timers,      \* what the clock assumption needs to know of the past; constant without it
    network      \* the messages in flight

vars == <<server, disk, timers, network>>

-----------------------------------------------------------------------------
(* Values *)

Server == 1..Servers
Peers(i) == Server \ {i}
Value == 1..Values
Nil == 0    \* no server; as the value of an entry, no command

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b
Least(S) == CHOOSE x \in S : \A y \in S : x <= y
Greatest(S) == CHOOSE x \in S : \A y \in S : x >= y

\* A configuration (§6). It is joint if it has outgoing voters.
Configuration(voters, outgoing, learners) ==
    [voters |-> voters, outgoing |-> outgoing, learners |-> learners]
NoMembers == Configuration({}, {}, {})
IsJoint(c) == c.outgoing # {}
IsVoter(c, i) == i \in c.voters \cup c.outgoing
ChangesMembers == SingleServerChanges \/ JointConsensus

Entry(term, value, members) == [term |-> term, value |-> value, members |-> members]

\* Roles are a sum type: only a candidate has votes, and only a leader has indexes.
Follower(leader) == [kind |-> "follower", leader |-> leader, inContact |-> FALSE]
PreCandidate(votes) == [kind |-> "pre_candidate", votesGranted |-> votes]
Candidate(votes) == [kind |-> "candidate", votesGranted |-> votes]
NoReads(peers) == [waiting |-> <<>>, round |-> 0, confirmed |-> 0, answered |-> [j \in peers |-> 0],
                   expired |-> 0, revoked |-> 0, hasTransferred |-> FALSE]
Leader(next, match) == [kind |-> "leader", nextIndex |-> next, matchIndex |-> match,
                        active |-> {}, transferee |-> Nil, reads |-> NoReads(DOMAIN next)]

Is(s, kind) == s.role.kind = kind

\* A log is a sequence of entries that starts at index 1. Term -1 means that there is no entry.
TermAt(log, index) == CASE index = 0 -> 0
                        [] index \in 1..Len(log) -> log[index].term
                        [] OTHER -> -1
LastTerm(log) == TermAt(log, Len(log))
Between(log, after, until) == SubSeq(log, after + 1, Min(until, Len(log)))

\* Entries that a snapshot has replaced keep their places. Only the last, the base, keeps its term.
\* It also holds the members as of that entry.
Discarded == -1
Base(log) == Cardinality({k \in 1..Len(log) : log[k].value = Discarded})
SnapshotUpTo(index, term, members) ==
    [k \in 1..index |-> IF k = index THEN Entry(term, Discarded, members)
                        ELSE Entry(-1, Discarded, NoMembers)]

\* The last configuration entry up to an index, or else the base; and the members that it names.
ConfigurationIndex(log, until) ==
    Greatest({Base(log)} \cup {k \in 1..until : log[k].members # NoMembers})
LastConfigurationIndex(log) == ConfigurationIndex(log, Len(log))
MembersAt(log, index) ==
    LET k == ConfigurationIndex(log, index)
    IN IF ~ChangesMembers \/ k = 0 THEN Configuration(Voters, {}, {}) ELSE log[k].members

Compacted(log, index) ==
    SnapshotUpTo(index, log[index].term, MembersAt(log, index)) \o Between(log, index, Len(log))

InitialState == [currentTerm |-> 0, votedFor |-> Nil, log |-> <<>>,
                 role |-> Follower(Nil), commitIndex |-> 0]

\* The result of a step: the next state, and the set of messages sent.
To(state, messages) == [state |-> state, sends |-> messages]

-----------------------------------------------------------------------------
(* The members in force at a server, which it reads from its log (§6) *)

EffectiveIndex(s) == IF OnApply THEN s.commitIndex ELSE Len(s.log)
Members(s) == MembersAt(s.log, EffectiveIndex(s))
OtherMembers(i, s) == LET c == Members(s) IN (c.voters \cup c.outgoing \cup c.learners) \ {i}

IsMajority(S, voters) == 2 * Cardinality(S \cap voters) > Cardinality(voters)
IsQuorum(s, S) ==
    LET c == Members(s) IN IsMajority(S, c.voters) /\ (IsJoint(c) => IsMajority(S, c.outgoing))

\* A server may lead until it knows that its removal is committed (dissertation §4.2.2).
MayLead(i, s) ==
    LET k == ConfigurationIndex(s.log, EffectiveIndex(s))
    IN IsVoter(Members(s), i) \/ (k > s.commitIndex /\ IsVoter(MembersAt(s.log, k - 1), i))

-----------------------------------------------------------------------------
(* Committing (§5.3, §5.4.2) *)

HasMajority(i, s, index) ==
    IsQuorum(s, {i} \cup {j \in Peers(i) : s.role.matchIndex[j] >= index})

\* Fig. 2, Leaders: a majority of matchIndex[i] >= N, and log[N].term == currentTerm.
LeaderCommitIndex(i, s) ==
    LET committable == {index \in s.commitIndex + 1 .. Len(s.log) :
                            /\ TermAt(s.log, index) = s.currentTerm
                            /\ HasMajority(i, s, index)}
    IN IF committable = {} THEN s.commitIndex ELSE Greatest(committable)

Committed(i, s) == [s EXCEPT !.commitIndex = LeaderCommitIndex(i, s)]

-----------------------------------------------------------------------------
(* Leaders: replication (§5.3) *)

\* The most entries after prev that may be sent to j now: the window limits them with pipelining.
Room(s, j, prev) ==
    IF Window = 0 THEN MaxEntries
    ELSE Max(0, Min(MaxEntries, Window - (prev - s.role.matchIndex[j])))

AppendEntriesTo(i, s, j) ==
    LET prev == s.role.nextIndex[j] - 1
    IN [kind |-> "AppendEntries", source |-> i, destination |-> j, term |-> s.currentTerm,
        prevLogIndex |-> prev, prevLogTerm |-> TermAt(s.log, prev),
        entries |-> Between(s.log, prev, prev + Room(s, j, prev)), leaderCommit |-> s.commitIndex,
        round |-> 0]

\* If the next entry for j is discarded, it gets the snapshot (Fig. 13).
MessageTo(i, s, j) ==
    IF s.role.nextIndex[j] > Base(s.log) THEN AppendEntriesTo(i, s, j)
    ELSE [kind |-> "InstallSnapshot", source |-> i, destination |-> j, term |-> s.currentTerm,
          lastIncludedIndex |-> Base(s.log), lastIncludedTerm |-> TermAt(s.log, Base(s.log)),
          members |-> MembersAt(s.log, Base(s.log))]

IsSnapshot(m) == m.kind = "InstallSnapshot"
IsFromLeader(m) == m.kind = "AppendEntries" \/ IsSnapshot(m)
HasEntries(m) == IF IsSnapshot(m) THEN TRUE ELSE m.entries # <<>>
LastIndexIn(m) == IF IsSnapshot(m) THEN m.lastIncludedIndex ELSE m.prevLogIndex + Len(m.entries)

\* An AppendEntries without entries, which says that the entry at prev is committed.
Heartbeat(i, j, term, prev, prevTerm, round) ==
    [kind |-> "AppendEntries", source |-> i, destination |-> j, term |-> term,
     prevLogIndex |-> prev, prevLogTerm |-> prevTerm, entries |-> <<>>, leaderCommit |-> prev,
     round |-> round]

ToAll(i, s) == {MessageTo(i, s, j) : j \in OtherMembers(i, s)}

\* With pipelining (dissertation §10.2.1), nextIndex increases when entries are sent.
CountedAsSent(s, messages) ==
    IF Window = 0 THEN s
    ELSE [s EXCEPT !.role.nextIndex = [j \in DOMAIN @ |->
            Greatest({@[j]} \cup {LastIndexIn(m) + 1 :
                                    m \in {m \in messages : m.destination = j}})]]

Send(s, messages) == To(CountedAsSent(s, messages), messages)

\* The entries that j lacks, in one message; with pipelining, in as many as the window has room for.
RECURSIVE MissingEntries(_, _, _)
MissingEntries(i, s, j) ==
    LET m == MessageTo(i, s, j)
    IN IF ~HasEntries(m) THEN {}
       ELSE IF Window = 0 THEN {m}
       ELSE {m} \cup MissingEntries(i, CountedAsSent(s, {m}), j)

ClientRequest(i, s, value) ==
    LET appended == [s EXCEPT !.log = Append(@, Entry(s.currentTerm, value, NoMembers))]
        after == Committed(i, appended)
    IN IF s.role.transferee # Nil THEN To(s, {})
       ELSE Send(after, {m \in ToAll(i, after) : HasEntries(m)})

\* If successful: update nextIndex and matchIndex for the follower. Neither decreases here.
RecordMatch(i, s, j, index) ==
    LET match == Max(s.role.matchIndex[j], index)
        next == Max(s.role.nextIndex[j], match + 1)
        updated == [s EXCEPT !.role.matchIndex[j] = match, !.role.nextIndex[j] = next]
        after == Committed(i, updated)
        hasProgress == match > s.role.matchIndex[j]
    IN Send(after, IF hasProgress THEN MissingEntries(i, after, j) ELSE {})

\* A hint is a pair of an index and a term. The term is 0 if the log ends before that index.
NoHint == <<>>

\* The highest nextIndex such that, according to the hint, the logs can match before it.
Lowered(log, next, hint) ==
    LET last == Greatest({Base(log)} \cup {k \in 1..Len(log) : log[k].term <= hint[2]})
    IN CASE hint = NoHint -> next - 1
         [] hint # NoHint /\ hint[2] = 0 -> Min(next, hint[1])
         [] OTHER -> IF TermAt(log, last) = hint[2] THEN Min(next, last + 1)
                     ELSE Min(next, Min(last + 1, hint[1]))

\* If AppendEntries fails because of log inconsistency: decrement nextIndex and retry. It stays above
\* matchIndex, and stops at the base.
BackOff(i, s, j, hint) ==
    LET next == Greatest({Lowered(s.log, s.role.nextIndex[j], hint), s.role.matchIndex[j] + 1,
                          Base(s.log)})
        after == [s EXCEPT !.role.nextIndex[j] = next]
    IN IF next >= s.role.nextIndex[j] THEN To(s, {}) ELSE To(after, {MessageTo(i, after, j)})

AppendEntriesReply(i, s, m) ==
    IF ~Is(s, "leader") \/ m.term # s.currentTerm \/ m.matchIndex > Len(s.log) THEN To(s, {})
    ELSE IF m.success THEN RecordMatch(i, s, m.source, m.matchIndex)
    ELSE BackOff(i, s, m.source, m.hint)

-----------------------------------------------------------------------------
(* Followers: replication (§5.3) *)

\* Receiver rules 3 and 4: delete the first conflicting entry and all that follow it, then append
\* the new entries.
Merge(log, prev, entries) ==
    LET new == {k \in 1..Len(entries) : /\ prev + k > Base(log)
                                        /\ TermAt(log, prev + k) # entries[k].term}
        k == Least(new)
    IN IF new = {} THEN log
       ELSE SubSeq(log, 1, prev + k - 1) \o SubSeq(entries, k, Len(entries))

\* Where a log conflicts with a request: its first entry of the same term as its entry at prev.
HintFor(log, prev) ==
    IF ~ConflictHints THEN NoHint
    ELSE IF prev > Len(log) THEN <<Len(log) + 1, 0>>
    ELSE <<Least({k \in Base(log) + 1 .. prev : log[k].term = log[prev].term}), log[prev].term>>

Answer(i, s, m, success, matchIndex, hint) ==
    [kind |-> "AppendEntriesReply", source |-> i, destination |-> m.source,
     term |-> s.currentTerm, success |-> success, matchIndex |-> matchIndex,
     hint |-> hint, round |-> IF m.term = s.currentTerm THEN m.round ELSE 0]

AppendEntries(i, s, m) ==
    LET follower == [s EXCEPT !.role = Follower(m.source)]
        confirmed == m.prevLogIndex + Len(m.entries)
        after == [follower EXCEPT
                    !.log = Merge(@, m.prevLogIndex, m.entries),
                    !.commitIndex = Max(@, Min(m.leaderCommit, confirmed))]
    IN CASE m.term < s.currentTerm -> To(s, {Answer(i, s, m, FALSE, 0, NoHint)})    \* rule 1
         [] m.term = s.currentTerm /\ Is(s, "leader") -> To(s, {})
         [] /\ m.prevLogIndex >= Base(s.log)
            /\ TermAt(s.log, m.prevLogIndex) # m.prevLogTerm ->                     \* rule 2
                To(follower, {Answer(i, s, m, FALSE, 0, HintFor(s.log, m.prevLogIndex))})
         [] OTHER -> To(after, {Answer(i, s, m, TRUE, confirmed, NoHint)})    \* rules 3 to 5

-----------------------------------------------------------------------------
(* Snapshots (§7) *)

Compact(s, index) ==
    To(IF index <= s.commitIndex THEN [s EXCEPT !.log = Compacted(@, index)] ELSE s, {})

\* Fig. 13, receiver rules 6 and 7. Then the snapshot is answered as if it were a heartbeat.
InstallSnapshot(i, s, m) ==
    LET index == m.lastIncludedIndex
        term == m.lastIncludedTerm
        log == IF TermAt(s.log, index) = term THEN Compacted(s.log, index)
               ELSE SnapshotUpTo(index, term, m.members)
        after == IF m.term # s.currentTerm \/ Is(s, "leader") \/ index <= s.commitIndex THEN s
                 ELSE [s EXCEPT !.log = log, !.commitIndex = index]
    IN AppendEntries(i, after, Heartbeat(m.source, i, m.term, index, term, 0))

-----------------------------------------------------------------------------
(* Reads and leases (dissertation §6.4, §6.4.1). r is a leader's record of reads. *)

Leases == Reads = "lease"
HoldsLease(r) == Leases /\ ~r.hasTransferred /\ r.confirmed > Max(r.expired, r.revoked)
HasCommittedInTerm(s) == TermAt(s.log, s.commitIndex) = s.currentTerm

\* Confirm the last round that a quorum has answered. Only later answers are kept.
CountAnswers(i, s, r) ==
    LET isAnswered(n) == IsQuorum(s, {i} \cup {j \in Peers(i) : r.answered[j] >= n})
        confirmed == Greatest({r.confirmed} \cup {n \in 1..r.round : isAnswered(n)})
    IN [r EXCEPT !.confirmed = confirmed,
                 !.answered = [j \in Peers(i) |-> IF @[j] > confirmed THEN @[j] ELSE 0]]

BeginRound(i, s) == CountAnswers(i, s, [s.role.reads EXCEPT !.round = @ + 1])

ReadRequest(i, s, id) ==
    LET waits(r, round) ==
            [s EXCEPT !.role.reads = [r EXCEPT !.waiting = Append(@, [id |-> id, round |-> round])]]
        begun == BeginRound(i, s)
    IN IF HoldsLease(s.role.reads) THEN To(waits(s.role.reads, s.role.reads.confirmed), {})
       ELSE To(waits(begun, begun.round),
               {Heartbeat(i, j, s.currentTerm, 0, 0, begun.round) : j \in OtherMembers(i, s)})

\* Heartbeats repeat an unconfirmed round. With leases, they begin a new one.
HeartbeatTimeout(i, s) ==
    LET r == IF Leases THEN BeginRound(i, s) ELSE s.role.reads
        numbered(m) == IF IsSnapshot(m) THEN m ELSE [m EXCEPT !.round = r.round]
    IN IF r.confirmed = r.round THEN Send(s, ToAll(i, s))
       ELSE Send([s EXCEPT !.role.reads = r], {numbered(m) : m \in ToAll(i, s)})

WithAnswer(i, s, m) ==
    IF ~Is(s, "leader") \/ m.term # s.currentTerm \/ m.round = 0 THEN s
    ELSE [s EXCEPT !.role.reads =
            CountAnswers(i, s, [@ EXCEPT !.answered[m.source] = Max(@, m.round)])]

\* After every step, a leader answers the reads that need not wait any more.
WithReadsAnswered(s) ==
    LET mustWait(read) == read.round > s.role.reads.confirmed
    IN IF ~Is(s, "leader") \/ ~HasCommittedInTerm(s) THEN s
       ELSE [s EXCEPT !.role.reads.waiting = SelectSeq(@, mustWait)]

LeaseExpired(s) == To([s EXCEPT !.role.reads.expired = @ + 1], {})

-----------------------------------------------------------------------------
(* Elections (§5.2, §5.4.1) *)

\* Fig. 2, Leaders: reinitialize nextIndex and matchIndex, and send heartbeats to all.
BecomeLeader(i, s) ==
    LET elected == [s EXCEPT !.role = Leader([j \in Peers(i) |-> Len(s.log) + 1],
                                             [j \in Peers(i) |-> 0])]
        noop == Entry(s.currentTerm, Nil, NoMembers)
        after == IF Noop THEN Committed(i, [elected EXCEPT !.log = Append(@, noop)]) ELSE elected
    IN Send(after, ToAll(i, after))

CountVotes(i, s, votes) ==
    IF IsQuorum(s, votes) THEN BecomeLeader(i, s)
    ELSE To([s EXCEPT !.role = Candidate(votes)], {})

StartElection(i, s, byTransfer) ==
    LET candidate == [s EXCEPT !.currentTerm = @ + 1, !.votedFor = i]
        requests == {[kind |-> "RequestVote", source |-> i, destination |-> j,
                      term |-> candidate.currentTerm, byTransfer |-> byTransfer,
                      lastLogIndex |-> Len(s.log), lastLogTerm |-> LastTerm(s.log)] :
                        j \in OtherMembers(i, s)}
        counted == CountVotes(i, candidate, {i})
    IN To(counted.state, requests \cup counted.sends)

IsUpToDate(log, lastIndex, lastTerm) ==
    \/ lastTerm > LastTerm(log)
    \/ lastTerm = LastTerm(log) /\ lastIndex >= Len(log)

RequestVote(i, s, m) ==
    LET granted == /\ m.term = s.currentTerm                                        \* rule 1
                   /\ s.votedFor \in {Nil, m.source}                                \* rule 2
                   /\ IsUpToDate(s.log, m.lastLogIndex, m.lastLogTerm)
        reply == [kind |-> "RequestVoteReply", source |-> i, destination |-> m.source,
                  term |-> s.currentTerm, voteGranted |-> granted]
    IN To(IF granted THEN [s EXCEPT !.votedFor = m.source] ELSE s, {reply})

RequestVoteReply(i, s, m) ==
    IF ~Is(s, "candidate") \/ m.term # s.currentTerm \/ ~m.voteGranted THEN To(s, {})
    ELSE CountVotes(i, s, s.role.votesGranted \cup {m.source})

-----------------------------------------------------------------------------
(* Leader stickiness and check-quorum (dissertation §4.2.3, §6.2) *)

HasLeader(s) == Is(s, "leader") \/ (Is(s, "follower") /\ s.role.inContact)

Ignores(s, m) == /\ Sticky /\ HasLeader(s)
                 /\ m.kind = "RequestVote" /\ m.term > s.currentTerm /\ ~m.byTransfer

\* The state once the server has noted that it heard from its leader, or from a follower.
WithContact(s, m) ==
    IF m.term # s.currentTerm THEN s
    ELSE IF (Sticky \/ PreVote \/ Leases) /\ Is(s, "follower") /\ IsFromLeader(m)
        THEN [s EXCEPT !.role.inContact = TRUE]
    ELSE IF CheckQuorum /\ Is(s, "leader") /\ m.kind = "AppendEntriesReply"
        THEN [s EXCEPT !.role.active = @ \cup {m.source}]
    ELSE s

ContactLost(s) == To(IF Is(s, "follower") THEN [s EXCEPT !.role.inContact = FALSE] ELSE s, {})

QuorumCheck(i, s) ==
    IF IsQuorum(s, s.role.active \cup {i}) THEN To([s EXCEPT !.role.active = {}], {})
    ELSE To([s EXCEPT !.role = Follower(Nil)], {})

-----------------------------------------------------------------------------
(* Pre-vote (dissertation §9.6) *)

ProposesTerm(m) == m.kind = "PreVote" \/ (m.kind = "PreVoteReply" /\ m.voteGranted)

CountPreVotes(i, s, votes) ==
    IF IsQuorum(s, votes) THEN StartElection(i, s, FALSE)
    ELSE To([s EXCEPT !.role = PreCandidate(votes)], {})

StartPreVote(i, s) ==
    LET requests == {[kind |-> "PreVote", source |-> i, destination |-> j,
                      term |-> s.currentTerm + 1,
                      lastLogIndex |-> Len(s.log), lastLogTerm |-> LastTerm(s.log)] :
                        j \in OtherMembers(i, s)}
    IN [CountPreVotes(i, s, {i}) EXCEPT !.sends = @ \cup requests]

AnswerPreVote(i, s, m) ==
    LET granted == /\ m.term > s.currentTerm
                   /\ IsUpToDate(s.log, m.lastLogIndex, m.lastLogTerm)
                   /\ ~HasLeader(s)
    IN To(s, {[kind |-> "PreVoteReply", source |-> i, destination |-> m.source,
               term |-> IF granted THEN m.term ELSE s.currentTerm, voteGranted |-> granted]})

PreVoteReply(i, s, m) ==
    IF ~Is(s, "pre_candidate") \/ m.term # s.currentTerm + 1 \/ ~m.voteGranted THEN To(s, {})
    ELSE CountPreVotes(i, s, s.role.votesGranted \cup {m.source})

-----------------------------------------------------------------------------
(* Leadership transfer (dissertation §3.10) *)

IsTargetReady(s) == /\ Is(s, "leader") /\ s.role.transferee # Nil
                    /\ s.role.matchIndex[s.role.transferee] = Len(s.log)

\* A step from s, followed by TimeoutNow if the target has become ready in it.
HandOver(i, s, step) ==
    IF IsTargetReady(s) \/ ~IsTargetReady(step.state) THEN step
    ELSE IF ~IsVoter(Members(step.state), step.state.role.transferee) THEN step
    ELSE [step EXCEPT !.sends = @ \cup {[kind |-> "TimeoutNow", source |-> i, term |-> s.currentTerm,
                                         destination |-> step.state.role.transferee]}]

TransferRequest(i, s, target) ==
    LET begun == [s EXCEPT !.role.transferee = target, !.role.reads.hasTransferred = Leases]
    IN IF IsVoter(Members(s), target) THEN HandOver(i, s, To(begun, {})) ELSE To(s, {})

TransferTimeout(s) == To([s EXCEPT !.role.transferee = Nil], {})

TimeoutNow(i, s, m) ==
    IF m.term # s.currentTerm \/ Is(s, "leader") \/ ~MayLead(i, s) THEN To(s, {})
    ELSE StartElection(i, s, TRUE)

-----------------------------------------------------------------------------
(* Membership changes (§6; dissertation §4) *)

IsChangePending(s) == LastConfigurationIndex(s.log) > s.commitIndex

\* Every quorum of a configuration shares a server with every quorum of an adjacent one.
IsAdjacent(old, new) ==
    LET changed == (old.voters \ new.voters) \cup (new.voters \ old.voters)
    IN IF IsJoint(old) THEN changed = {} /\ ~IsJoint(new)
       ELSE IF IsJoint(new) THEN JointConsensus /\ new.outgoing = old.voters
       ELSE Cardinality(changed) <= IF SingleServerChanges THEN 1 ELSE 0

MayChange(s, new) ==
    LET old == Members(s)
    IN /\ s.role.transferee = Nil
       /\ ~IsChangePending(s)
       /\ new # old /\ IsAdjacent(old, new)
       \* Ongaro's correction of the dissertation (raft-dev, July 2015).
       /\ (SingleServerChanges /\ ~OnApply /\ ~IsJoint(old) /\ ~IsJoint(new)) => HasCommittedInTerm(s)
       /\ \A j \in old.learners \cap new.voters : s.role.matchIndex[j] >= s.commitIndex

WithConfiguration(s, new) == [s EXCEPT !.log = Append(@, Entry(s.currentTerm, Nil, new))]

\* FollowUp sends the entry.
ChangeRequest(s, new) == To(WithConfiguration(s, new), {})

WithJointLeft(s) ==
    IF AutoLeave /\ IsJoint(Members(s)) /\ ~IsChangePending(s) /\ s.role.transferee = Nil
    THEN WithConfiguration(s, [Members(s) EXCEPT !.outgoing = {}])
    ELSE s

\* If the voters are no longer those of old, the lease ends, and open rounds are counted again.
WithRoundsRecounted(i, s, old) ==
    LET r == s.role.reads
        ended == IF Leases THEN [r EXCEPT !.revoked = r.confirmed] ELSE r
    IN IF Members(s).voters = old.voters /\ Members(s).outgoing = old.outgoing THEN s
       ELSE [s EXCEPT !.role.reads = CountAnswers(i, s, ended)]

\* After every step from s, a leader commits by its new members, leaves a joint configuration, tells
\* the members of a change, and steps down if it is removed.
FollowUp(i, s, step) ==
    LET counted == Committed(i, WithJointLeft(Committed(i, step.state)))
        hasChanged == LastConfigurationIndex(counted.log) > Len(s.log) \/ Members(counted) # Members(s)
        told == Send(counted, IF hasChanged THEN ToAll(i, counted) ELSE {})
        after == IF MayLead(i, counted) THEN WithRoundsRecounted(i, told.state, Members(s))
                 ELSE [counted EXCEPT !.role = Follower(Nil)]
    IN IF ChangesMembers /\ Is(step.state, "leader") THEN To(after, step.sends \cup told.sends)
       ELSE step

\* On apply, the commit index decides who votes. All configurations but the last are committed.
RecoveredCommitIndex(log) ==
    IF OnApply THEN ConfigurationIndex(log, LastConfigurationIndex(log) - 1) ELSE Base(log)

-----------------------------------------------------------------------------
(* All servers *)

ElectionTimeout(i, s) ==
    IF ~MayLead(i, s) THEN ContactLost(s)
    ELSE IF PreVote THEN StartPreVote(i, s) ELSE StartElection(i, s, FALSE)

\* If a term T > currentTerm: set currentTerm = T, convert to follower (§5.1).
AdoptTerm(s, term) ==
    IF term <= s.currentTerm THEN s
    ELSE [s EXCEPT !.currentTerm = term, !.votedFor = Nil, !.role = Follower(Nil)]

Handle(i, s, m) ==
    CASE m.kind = "RequestVote" -> RequestVote(i, s, m)
      [] m.kind = "RequestVoteReply" -> RequestVoteReply(i, s, m)
      [] m.kind = "AppendEntries" -> AppendEntries(i, s, m)
      [] m.kind = "AppendEntriesReply" -> HandOver(i, s, AppendEntriesReply(i, WithAnswer(i, s, m), m))
      [] m.kind = "InstallSnapshot" -> InstallSnapshot(i, s, m)
      [] m.kind = "PreVote" -> AnswerPreVote(i, s, m)
      [] m.kind = "PreVoteReply" -> PreVoteReply(i, s, m)
      [] m.kind = "TimeoutNow" -> TimeoutNow(i, s, m)

\* With leases, only a later leader or a transfer brings a follower in contact into a later term.
ProtectsLease(s, m) == /\ Leases /\ Is(s, "follower") /\ s.role.inContact
                       /\ m.term > s.currentTerm /\ ~ProposesTerm(m)
                       /\ ~IsFromLeader(m) /\ ~(m.kind = "RequestVote" /\ m.byTransfer)

Receive(i, m) ==
    IF Ignores(server[i], m) \/ ProtectsLease(server[i], m) THEN To(server[i], {})
    ELSE IF ProposesTerm(m) THEN Handle(i, server[i], m)
    ELSE [Handle(i, AdoptTerm(server[i], m.term), m) EXCEPT !.state = WithContact(@, m)]

\* Term, vote and log are durable; everything else is lost (Fig. 2).
Restarted(s) == [s EXCEPT !.role = [Follower(Nil) EXCEPT !.inContact = Leases /\ s.currentTerm > 0],
                          !.commitIndex = RecoveredCommitIndex(s.log)]

-----------------------------------------------------------------------------
(* Asynchronous disks. A write is a persistent state, and the messages that wait for it. *)

Persistent(s) == [currentTerm |-> s.currentTerm, votedFor |-> s.votedFor, log |-> s.log]

WithPersistent(s, p) ==
    [s EXCEPT !.currentTerm = p.currentTerm, !.votedFor = p.votedFor, !.log = p.log]

\* The disk after a step to the persistent state p that sends messages, and those that leave at once.
Submitted(d, p, messages) ==
    LET last == Len(d.writes)
        latest == IF last = 0 THEN d.durable ELSE d.writes[last].persistent
        write == [persistent |-> p, messages |-> messages]
    IN CASE MaxWrites = 0 -> [disk |-> d, leaving |-> messages]
         [] MaxWrites > 0 /\ p # latest ->
                [disk |-> [d EXCEPT !.writes = Append(@, write)], leaving |-> {}]
         [] MaxWrites > 0 /\ p = latest /\ last = 0 -> [disk |-> d, leaving |-> messages]
         [] OTHER -> [disk |-> [d EXCEPT !.writes[last].messages = @ \cup messages],
                      leaving |-> {}]

-----------------------------------------------------------------------------
(* Networks. The messages in flight are a set on "replayable" and "once", a queue a link on "fifo". *)

NothingInFlight == IF Network = "fifo" THEN [i \in Server |-> [j \in Server |-> <<>>]] ELSE {}

\* The messages in flight after i has sent some more. A message to a full link is lost. On "fifo", a
\* step sends at most one message to each server, since there is no pipelining and no change.
AfterSending(inFlight, i, messages) ==
    IF Network # "fifo" THEN inFlight \cup messages
    ELSE [inFlight EXCEPT ![i] = [j \in Server |->
            LET new == {m \in messages : m.destination = j}
            IN IF new = {} \/ Len(@[j]) >= Capacity THEN @[j]
               ELSE Append(@[j], CHOOSE m \in new : TRUE)]]

\* The messages that may arrive or be lost next, and the network without one of them.
Deliverable == IF Network # "fifo" THEN network
         ELSE {Head(network[i][j]) : <<i, j>> \in {link \in Server \X Server :
                                                    network[link[1]][link[2]] # <<>>}}
Without(m) == CASE Network = "replayable" -> network
                [] Network = "once" -> network \ {m}
                [] Network = "fifo" -> [network EXCEPT ![m.source][m.destination] = Tail(@)]

\* A restart empties the links from and to the server.
AfterRestart(i) ==
    IF Network # "fifo" THEN network
    ELSE [j \in Server |-> [k \in Server |-> IF i \in {j, k} THEN <<>> ELSE network[j][k]]]

-----------------------------------------------------------------------------
(* The clock assumption: no server times out while the lease of a round that it has received runs. *)

NoTimers == [expired |-> [term \in 1..MaxTerm |-> 0], received |-> {}]

MayTimeOut(i) == \A each \in timers.received : each.server # i

\* The timers after a step of i to the state s, in which it has received these rounds.
TimersAfter(i, s, rounds) ==
    LET term == server[i].currentTerm
        expired == IF ~Is(server[i], "leader") THEN timers.expired
                   ELSE [timers.expired EXCEPT
                            ![term] = IF Is(s, "leader") THEN s.role.reads.expired ELSE MaxRounds + 1]
        new == {[server |-> i, term |-> s.currentTerm, round |-> n] : n \in rounds}
    IN IF ~Clocks THEN timers
       ELSE [expired |-> expired,
             received |-> {each \in timers.received \cup new : each.round > expired[each.term]}]

-----------------------------------------------------------------------------
(* Actions *)

Init == /\ server = [i \in Server |-> InitialState]
        /\ disk = [i \in Server |-> [durable |-> Persistent(InitialState), writes |-> <<>>]]
        /\ timers = NoTimers
        /\ network = NothingInFlight

\* With too many outstanding writes, a server waits for its disk.
TakesStepWith(i, handled, inFlight, rounds) ==
    LET step == FollowUp(i, server[i], handled)
        after == Submitted(disk[i], Persistent(step.state), step.sends)
    IN /\ Len(after.disk.writes) <= MaxWrites
       /\ server' = [server EXCEPT ![i] = WithReadsAnswered(step.state)]
       /\ timers' = TimersAfter(i, step.state, rounds)
       /\ disk' = [disk EXCEPT ![i] = after.disk]
       /\ network' = AfterSending(inFlight, i, after.leaving)

TakesStep(i, step, inFlight) == TakesStepWith(i, step, inFlight, {})

CompletesWrite(i) ==
    LET writes == disk[i].writes
    IN /\ writes # <<>>
       /\ disk' = [disk EXCEPT ![i] = [durable |-> Head(writes).persistent,
                                       writes |-> Tail(writes)]]
       /\ network' = AfterSending(network, i, Head(writes).messages)
       /\ UNCHANGED <<server, timers>>

TimesOut(i) == /\ i \in TimingOut /\ ~Is(server[i], "leader") /\ MayTimeOut(i)
               /\ server[i].currentTerm < MaxTerm
               /\ TakesStep(i, ElectionTimeout(i, server[i]), network)

SendsHeartbeats(i) == /\ Heartbeats /\ Is(server[i], "leader")
                      /\ Leases => server[i].role.reads.round < MaxRounds
                      /\ TakesStep(i, HeartbeatTimeout(i, server[i]), network)

ReceivesCommand(i, value) == /\ Is(server[i], "leader")
                             /\ Len(server[i].log) < MaxLog
                             /\ TakesStep(i, ClientRequest(i, server[i], value), network)

LosesContact(i) == /\ Is(server[i], "follower") /\ server[i].role.inContact /\ MayTimeOut(i)
                   /\ TakesStep(i, ContactLost(server[i]), network)

ChecksQuorum(i) == /\ CheckQuorum /\ Is(server[i], "leader")
                   /\ TakesStep(i, QuorumCheck(i, server[i]), network)

BeginsTransfer(i, j) == /\ Transfer /\ Is(server[i], "leader")
                        /\ server[i].role.transferee = Nil
                        /\ server[i].currentTerm < MaxTerm
                        /\ TakesStep(i, TransferRequest(i, server[i], j), network)

AbandonsTransfer(i) == /\ Is(server[i], "leader") /\ server[i].role.transferee # Nil
                       /\ TakesStep(i, TransferTimeout(server[i]), network)

Compacts(i) == /\ Snapshots
               /\ \E index \in Base(server[i].log) + 1 .. Len(server[i].log) :
                      TakesStep(i, Compact(server[i], index), network)

ReceivesRead(i) ==
    LET r == server[i].role.reads
        free == (1..MaxRounds) \ {r.waiting[k].id : k \in DOMAIN r.waiting}
    IN /\ Reads # "none" /\ Is(server[i], "leader") /\ free # {}
       /\ r.round >= MaxRounds => HoldsLease(r)
       /\ TakesStep(i, ReadRequest(i, server[i], Least(free)), network)

LosesLease(i) == /\ Leases /\ Is(server[i], "leader")
                 /\ server[i].role.reads.expired < server[i].role.reads.round
                 /\ TakesStep(i, LeaseExpired(server[i]), network)

\* The configurations that a leader whose members are old may be asked for.
Requested(old) ==
    LET learnerSets(voters) == {{}} \cup IF Learners THEN {{j} : j \in Server \ voters} ELSE {}
    IN UNION {{Configuration(voters, outgoing, learners) :
                  outgoing \in {{}, old.voters} \ {voters}, learners \in learnerSets(voters)} :
              voters \in VoterSets \cup {old.voters}}

ReceivesChange(i) ==
    /\ ChangesMembers /\ Is(server[i], "leader")
    /\ Len(server[i].log) < MaxLog
    /\ \E new \in {c \in Requested(Members(server[i])) : MayChange(server[i], c)} :
           TakesStep(i, ChangeRequest(server[i], new), network)

\* What a crash leaves of the persistent state.
Durable(i) == IF MaxWrites = 0 THEN Persistent(server[i]) ELSE disk[i].durable

CrashesAndRestarts(i) == /\ Restarts
                         /\ server' = [server EXCEPT ![i] = Restarted(WithPersistent(@, Durable(i)))]
                         /\ disk' = [disk EXCEPT ![i].writes = <<>>]
                         /\ timers' = TimersAfter(i, server'[i], {})
                         /\ network' = AfterRestart(i)

Arrives(m) ==
    LET i == m.destination
        isCurrent == m.kind = "AppendEntries" /\ m.term >= server[i].currentTerm
    IN TakesStepWith(i, Receive(i, m), Without(m), IF isCurrent THEN {m.round} ELSE {})

IsLost(m) == /\ Network = "fifo" /\ Loss
             /\ network' = Without(m)
             /\ UNCHANGED <<server, disk, timers>>

Next == \/ \E i \in Server : \/ TimesOut(i)
                             \/ SendsHeartbeats(i)
                             \/ \E value \in Value : ReceivesCommand(i, value)
                             \/ LosesContact(i)
                             \/ ChecksQuorum(i)
                             \/ \E j \in Peers(i) : BeginsTransfer(i, j)
                             \/ AbandonsTransfer(i)
                             \/ Compacts(i)
                             \/ ReceivesRead(i)
                             \/ LosesLease(i)
                             \/ ReceivesChange(i)
                             \/ CrashesAndRestarts(i)
                             \/ CompletesWrite(i)
        \/ \E m \in Deliverable : Arrives(m) \/ IsLost(m)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
(* The properties of Fig. 3, as far as a single state can violate them *)

\* Two logs are the same up to an index, as far as both still hold the entries.
AgreeUpTo(a, b, index) ==
    LET base == Max(Base(a), Base(b))
    IN index >= base => /\ TermAt(a, base) = TermAt(b, base)
                        /\ MembersAt(a, base) = MembersAt(b, base)
                        /\ Between(a, base, index) = Between(b, base, index)

ElectionSafety ==
    \A i, j \in Server :
        (/\ Is(server[i], "leader") /\ Is(server[j], "leader")
         /\ server[i].currentTerm = server[j].currentTerm) => i = j

LogMatching ==
    \A i, j \in Server :
        LET a == server[i].log
            b == server[j].log
        IN \A index \in 1..Min(Len(a), Len(b)) :
               a[index].term = b[index].term => AgreeUpTo(a, b, index)

\* Every leader of a later term has all entries that a server knows to be committed.
LeaderCompleteness ==
    \A i, j \in Server :
        (/\ Is(server[j], "leader")
         /\ server[j].currentTerm > server[i].currentTerm) =>
            /\ Len(server[j].log) >= server[i].commitIndex
            /\ AgreeUpTo(server[i].log, server[j].log, server[i].commitIndex)

StateMachineSafety ==
    \A i, j \in Server :
        LET known == Min(server[i].commitIndex, server[j].commitIndex)
        IN AgreeUpTo(server[i].log, server[j].log, known)

\* A leader that would answer a read at once knows of every commit. LinearizableReads for reads that
\* wait needs the history of a run, and is not stated here.
LeaseReadsAreCurrent ==
    \A i, j \in Server :
        (/\ Clocks /\ Is(server[i], "leader")
         /\ HoldsLease(server[i].role.reads) /\ HasCommittedInTerm(server[i])) =>
            server[i].commitIndex >= server[j].commitIndex

=============================================================================
