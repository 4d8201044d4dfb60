%% One server: ra_server, unchanged, driven as ra_server_proc drives it.
%%
%% An event ends when the server has handled all events that it gave itself, and its log is written.
%% Debian ships no header files of ra, so its records appear here as tuples.
-module(server).
-export([new/3, event/2, state/1, fingerprint/1, applied/2, follows/2]).

-record(s, {node, nodes, batch,
            name = follower, % the state of ra_server_proc
            ra,
            vote = {0, null}, % term and real vote; see with_vote/3
            tokens = {0, 0}}). % term, and the number of pre-votes begun in it

new(Node, Nodes, Batch) ->
    ra_log_meta:clear(Node),
    start([], #s{node = Node, nodes = Nodes, batch = Batch}).

start(Entries, #s{node = Node} = S) ->
    Ra = ra_server:init(#{id => id(Node), uid => Node, cluster_name => checked,
                          initial_members => lists:map(fun id/1, S#s.nodes),
                          log_init_args => #{entries => Entries, batch => S#s.batch},
                          machine => {simple, fun erlang:min/2, 0}}),
    S#s{name = follower, ra = ra_server:recover(Ra)}.

id(Node) -> {integer_to_atom(Node), nonode@nohost}.
number({Name, _}) -> binary_to_integer(atom_to_binary(Name)).
integer_to_atom(Integer) -> binary_to_atom(integer_to_binary(Integer)).

%% The messages that an event sends, as {To, Message}, and the server after it.
event(restart, #s{ra = #{log := Log}} = S) -> {[], start(ra_log:entries(Log), S)};
event(election_timeout, S) -> run([election_timeout], none, S);
event(heartbeat_timeout, #s{name = leader} = S) ->
    {Ra, Effects} = ra_server:make_rpcs(S#s.ra),
    {messages(Effects, none), S#s{ra = Ra}};
event({propose, Command}, #s{name = leader} = S) ->
    run([{command, {'$usr', #{ts => 0}, Command, noreply}}], none, S);
event({deliver, From, Message}, S) -> run([Message], From, S);
event(_, S) -> {[], S}.

run([], From, #s{ra = #{log := Log}} = S) ->
    case ra_log:events(Log) of
        [] -> {[], S};
        Written -> run(Written, From, S)
    end;
run([Event | Later], From, S0) ->
    Handler = list_to_atom("handle_" ++ atom_to_list(S0#s.name)),
    {Name, Ra, Made} = ra_server:Handler(Event, S0#s.ra),
    S1 = with_vote(Made, From, S0#s{name = Name, ra = ra_server:persist_last_applied(Ra)}),
    {Effects, S2} = with_token(lists:flatten(Made), S1),
    Next = [element(tuple_size(Each), Each) || Each <- Effects, element(1, Each) =:= next_event],
    {Sent, S} = run(Next ++ Later, From, S2),
    {messages(Effects, From) ++ Sent, S}.

messages(Effects, From) ->
    lists:flatmap(fun({send_rpc, To, Message}) -> [{number(To), Message}];
                     ({cast, To, Message}) -> [{number(To), Message}];
                     ({reply, Message}) -> [{From, Message}];
                     ({send_vote_requests, All}) -> [{number(To), Each} || {To, Each} <- All];
                     (_) -> []
                  end, Effects).

%% ra overwrites voted_for with pre-votes. The reported vote is the last real one, until ra clears
%% voted_for. If a pre-vote made room for a second real vote, that would be seen.
with_vote(Effects, From, #s{name = Name, ra = #{current_term := Term}} = S) ->
    case lists:member({reply, {request_vote_result, Term, true}}, Effects) of
        true -> S#s{vote = {Term, From}};
        false when Name =:= candidate -> S#s{vote = {Term, S#s.node}};
        false when map_get(voted_for, S#s.ra) =:= undefined -> S#s{vote = {Term, null}};
        false -> S
    end.

%% The token of a pre-vote is a new reference. A count that survives restarts is as unique, since a
%% reply must also have the term of the request.
with_token(Effects, #s{ra = #{pre_vote_token := Token, current_term := Term} = Ra} = S)
  when is_reference(Token) ->
    Count = case S#s.tokens of {Term, Before} -> Before + 1; _ -> 1 end,
    {replaced(Token, Count, Effects), S#s{ra = Ra#{pre_vote_token := Count}, tokens = {Term, Count}}};
with_token(Effects, S) -> {Effects, S}.

replaced(Old, New, Old) -> New;
replaced(Old, New, List) when is_list(List) -> [replaced(Old, New, Each) || Each <- List];
replaced(Old, New, Tuple) when is_tuple(Tuple) ->
    list_to_tuple(replaced(Old, New, tuple_to_list(Tuple)));
replaced(_, _, Other) -> Other.

%% A follower stores leaderCommit unchecked, and limits it when it applies. So the entries that it
%% takes for committed are those that it has applied.
state(#s{name = Name, ra = #{current_term := Term, log := Log, last_applied := Applied}} = S) ->
    #{current_term => Term,
      voted_for => case S#s.vote of {Term, Vote} -> Vote; _ -> null end,
      role => if Name =:= leader; Name =:= candidate -> Name;
                 Name =:= pre_vote -> pre_candidate;
                 true -> follower
              end,
      log => lists:map(fun messages:entry/1, ra_log:entries(Log)),
      commit_index => Applied}.

follows(Node, S) -> ra_server:leader_id(S#s.ra) =:= id(Node).

%% The entries applied after index Since.
applied(Since, #s{ra = #{log := Log, last_applied := Applied}}) ->
    [maps:put(index, Index, messages:entry(Entry))
     || {Index, _, _} = Entry <- ra_log:entries(Log), Index > Since, Index =< Applied].

fingerprint(#s{ra = Ra} = S) ->
    All = {S#s{ra = maps:without([cfg, commit_latency], Ra)}, ra_log_meta:all(S#s.node)},
    binary:encode_hex(erlang:md5(term_to_binary(All, [deterministic]))).
