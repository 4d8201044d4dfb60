%% ra's messages under the names of Figure 2.
-module(messages).
-export([describe/2, entry/1, members/1, id/1, number/1]).

id(Node) -> {binary_to_atom(integer_to_binary(Node)), nonode@nohost}.
number({Name, _}) -> binary_to_integer(atom_to_binary(Name)).
members(Ids) -> #{voters => lists:sort(lists:map(fun number/1, Ids))}.

%% The context has the sender's term, whether it follows the receiver, and the request's term.
%%
%% A refusal names an entry of the follower. If that is of the leader's term, the leader counts it
%% towards a commit, so for the rules the message is an acknowledgement.
describe({_, {append_entries_reply, Term, false, _, Last, Term}}, #{follows := true}) ->
    {'AppendEntriesReply', #{term => Term, success => true, match_index => Last}};
describe({round, Round, Message}, Context) ->
    {Kind, Fields} = describe(Message, Context),
    {Kind, Fields#{round => Round}};
describe({_, {heartbeat_reply, _, Term}}, #{asked := Asked}) ->
    {'AppendEntriesReply', #{term => Term, success => Term =:= Asked, match_index => 0}};
%% It has the term from before the snapshot arrived.
describe({install_snapshot_result, Before, Index, _}, #{term := Term, asked := Asked}) ->
    {'AppendEntriesReply', #{term => Term, success => Before =< Asked,
                             match_index => if Before =< Asked -> Index; true -> 0 end}};
describe(try_become_leader, #{term := Term}) -> {'raft.TimeoutNow', #{term => Term}};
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
%% This is no AppendEntries, since in ra one without entries truncates the log.
describe({heartbeat_rpc, _, Term, _}) -> {'Heartbeat', #{term => Term}};
describe({install_snapshot_rpc, Term, _, #{index := Index, term := Last, cluster := Ids}, _, _}) ->
    {'raft.InstallSnapshot', #{term => Term, last_included_index => Index,
                               last_included_term => Last, members => members(Ids)}};
%% ra's pre-votes and grants carry the current term of the pre-candidate, not the proposed one.
describe({pre_vote_rpc, _, _, Term, _, _, Index, LastTerm}) ->
    {'raft.PreVote', #{term => Term + 1, last_log_index => Index, last_log_term => LastTerm}};
describe({pre_vote_result, Term, _, Granted}) ->
    {'raft.PreVoteReply', #{term => if Granted -> Term + 1; true -> Term end,
                            vote_granted => Granted}}.

entry({_, Term, {'$usr', _, Command, _}}) -> #{term => Term, command => Command};
entry({_, Term, {'$ra_cluster_change', _, Cluster, _}}) ->
    #{term => Term, command => null, members => members(maps:keys(Cluster))};
entry({_, Term, {noop, _, _}}) -> #{term => Term, command => null}.
