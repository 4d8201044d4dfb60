%% ra's messages under the names of Figure 2.
-module(messages).
-export([describe/2, entry/1]).

%% A refusal names an entry of the follower. If that is of the leader's term, the leader counts it
%% towards a commit, so for the rules the message is an acknowledgement.
describe({_, {append_entries_reply, Term, false, _, Last, Term}}, _IsForLeader = true) ->
    {'AppendEntriesReply', #{term => Term, success => true, match_index => Last}};
describe(Message, _) -> describe(Message).

describe({request_vote_rpc, Term, _, Index, LastTerm}) ->
    {'RequestVote', #{term => Term, last_log_index => Index, last_log_term => LastTerm}};
describe({request_vote_result, Term, Granted}) ->
    {'RequestVoteReply', #{term => Term, vote_granted => Granted}};
describe({append_entries_rpc, Term, _, Commit, Prev, PrevTerm, Entries}) ->
    {'AppendEntries', #{term => Term, prev_log_index => Prev, prev_log_term => PrevTerm,
                        entries => lists:map(fun entry/1, Entries), leader_commit => Commit}};
describe({_, {append_entries_reply, Term, Success, _, Last, _}}) ->
    {'AppendEntriesReply', #{term => Term, success => Success,
                             match_index => if Success -> Last; true -> 0 end}};
%% ra's pre-votes and grants carry the current term of the pre-candidate, not the proposed one.
describe({pre_vote_rpc, _, _, Term, _, _, Index, LastTerm}) ->
    {'raft.PreVote', #{term => Term + 1, last_log_index => Index, last_log_term => LastTerm}};
describe({pre_vote_result, Term, _, Granted}) ->
    {'raft.PreVoteReply', #{term => if Granted -> Term + 1; true -> Term end,
                            vote_granted => Granted}}.

entry({_, Term, {'$usr', _, Command, _}}) -> #{term => Term, command => Command};
entry({_, Term, {noop, _, _}}) -> #{term => Term, command => null}.
