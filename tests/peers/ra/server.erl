%% One server: ra_server, unchanged, driven as ra_server_proc drives it.
%%
%% An event ends when the server has handled all events that it gave itself, and, unless its
%% disk is asynchronous, its log is written.
%% Debian ships no header files of ra, so its records appear here as tuples.
-module(server).
-export([new/2, event/2, state/1, fingerprint/1, applied/2, last_applied/1, follows/2]).

-record(s, {node, setup,
            name = follower, % the state of ra_server_proc
            ra,
            leads = false, % also while it waits for the end of a transfer
            led_commit = 0, % the highest commit index that it has had as a leader
            round = {0, 0}, % term, and the number of reads begun in it
            vote = {0, null}, % term and real vote; see with_vote/3
            tokens = {0, 0}}). % term, and the number of pre-votes begun in it

%% Setup has the initial voters, the batch, and the features.
new(Node, #{batch := Batch} = Setup) ->
    ra_log_meta:clear(Node),
    start(ra_log:empty(Batch), #s{node = Node, setup = Setup}).

start(Log, #s{node = Node, setup = #{voters := Voters}} = S) ->
    Ra = ra_server:init(#{id => messages:id(Node), uid => Node, cluster_name => checked,
                          initial_members => lists:map(fun messages:id/1, Voters),
                          log_init_args => #{before => Log},
                          machine => {simple, fun erlang:min/2, 0}}),
    S#s{name = follower, leads = false, led_commit = 0, ra = ra_server:recover(Ra)}.

has(Feature, #s{setup = #{features := Features}}) -> lists:member(Feature, Features).

%% The outputs of an event, and the server after it. An output is a message, as {To, Message}, or an
%% answer, as {read, Number}.
event(restart, #s{ra = #{log := Log}} = S) -> {[], start(Log, S)};
event(persist, #s{name = stop, ra = #{log := Log} = Ra} = S) ->
    {_, Flushed} = ra_log:flush(Log),
    {[], S#s{ra = Ra#{log := ra_log:init(#{before => Flushed})}}};
event(persist, #s{ra = #{log := Log} = Ra} = S) ->
    {Written, Flushed} = ra_log:flush(Log),
    handle(Written, none, S#s{ra = Ra#{log := Flushed}});
event(_, #s{name = stop} = S) -> {[], S};
event(election_timeout, #s{node = Node, setup = #{voters := Voters}, leads = false} = S) ->
    %% A new server sets no timer until it has a log.
    Waits = ra_server:is_new(S#s.ra) andalso not lists:member(Node, Voters),
    run([election_timeout || not Waits], none, S);
event(heartbeat_timeout, #s{name = leader, ra = #{cluster := Cluster} = Ra0} = S0) ->
    %% The processes that send snapshots have given up by now.
    Idle = Ra0#{cluster := maps:map(fun(_, Peer) -> Peer#{status := normal} end, Cluster)},
    {Ra, Effects} = ra_server:make_rpcs(Idle),
    S = lists:foldl(fun with_sender/2, S0#s{ra = Ra}, Effects),
    {outputs(Effects, none, S), S};
event({propose, Command}, #s{name = leader} = S) -> command('$usr', Command, S);
event({change, #{<<"voters">> := Voters, <<"outgoing">> := [], <<"learners">> := []}},
      #s{name = leader, ra = #{cluster := Cluster}} = S) ->
    {Old, New} = {maps:keys(Cluster), lists:map(fun messages:id/1, Voters)},
    case {New -- Old, Old -- New} of
        {[Joins], []} -> command('$ra_join', Joins, S);
        {[], [Leaves]} -> command('$ra_leave', Leaves, S);
        _ -> {[], S}
    end;
event({read, Read}, #s{name = leader, ra = #{current_term := Term}} = S) ->
    run([{consistent_query, {read, Read}, fun erlang:abs/1}], none,
        S#s{round = {Term, rounds(S) + 1}});
event({compact, Index}, #s{ra = #{last_applied := Applied}} = S0) when Index =< Applied ->
    {Sent, S} = event(persist, S0),
    {Ra, _} = ra_server:update_release_cursor(Index, unread, S#s.ra),
    {Sent, S#s{ra = Ra}};
%% ra_server casts this message itself, to a process that does not exist here.
event({transfer, Target}, #s{name = leader} = S0) ->
    {Sent, S} = run([{transfer_leadership, messages:id(Target)}], none, S0),
    {[{Target, try_become_leader} || S#s.name =:= await_condition] ++ Sent, S};
event(transfer_timeout, #s{name = await_condition, leads = true} = S) ->
    run([await_condition_timeout], none, S);
%% Only the process that has sent a snapshot waits for the result.
event({deliver, From, {install_snapshot_result, _, _, _} = Result}, #s{ra = #{cluster := All}} = S) ->
    Id = messages:id(From),
    run([{Id, Result} || #{status := {sending_snapshot, _}} <- [maps:get(Id, All, gone)]], From, S);
event({deliver, From, Message}, #s{name = Before} = S0) ->
    case run([Message], From, S0) of
        {[], #s{name = await_condition, leads = false} = S} when Before =:= await_condition ->
            {Sent, Later} = run([await_condition_timeout || has(repeats, S)], From, S),
            {[Each || Each <- Sent, not is_outdated(Each, Later)], Later};
        Result -> Result
    end;
event(_, S) -> {[], S}.

%% A pre-vote may raise the term of a follower that waits. Its refusal of the earlier term was sent
%% then, so the repetition is only a duplicate, and is lost here.
is_outdated({_, {_, {append_entries_reply, Term, _, _, _, _}}}, #s{ra = #{current_term := Now}}) ->
    Term < Now;
is_outdated(_, _) -> false.

command(Type, Data, S) -> run([{command, {Type, #{ts => 0}, Data, noreply}}], none, S).

run(Events, From, S0) ->
    {Sent, S1} = handle(Events, From, S0),
    {Later, S} = case has(async_disk, S1) of true -> {[], S1}; false -> event(persist, S1) end,
    {Sent ++ Later, S}.

handle([], _, S) -> {[], S};
handle(_, _, #s{name = stop} = S) -> {[], S};
handle([Event | Later], From, S0) ->
    Handler = list_to_atom("handle_" ++ atom_to_list(S0#s.name)),
    {Name, Ra, Made} = ra_server:Handler(Event, S0#s.ra),
    S1 = with_role(Name, S0#s{ra = ra_server:persist_last_applied(Ra)}),
    {Effects, S2} = with_token(lists:flatten(Made), with_vote(Made, From, S1)),
    Next = [element(tuple_size(Each), Each) || Each <- Effects, element(1, Each) =:= next_event],
    {Sent, S} = handle(Next ++ Later, From, lists:foldl(fun with_sender/2, S2, Effects)),
    {outputs(Effects, From, S2) ++ Sent, S}.

%% A former leader may still take itself for the leader, and tell itself of a write. That reply has
%% its own term, so a follower ignores it.
outputs(Effects, From, S) ->
    Send = fun(To, Message) -> [{messages:number(To), Message} || To =/= messages:id(S#s.node)] end,
    lists:flatmap(fun({send_rpc, To, {heartbeat_rpc, _, _, _} = Message}) ->
                          Send(To, {round, rounds(S), Message});
                     ({send_rpc, To, Message}) -> Send(To, Message);
                     ({cast, To, Message}) -> Send(To, Message);
                     ({reply, Message}) when From =/= none -> [{From, Message}];
                     ({reply, {read, _} = Answer, _}) -> [Answer];
                     ({send_vote_requests, All}) -> lists:append([Send(To, It) || {To, It} <- All]);
                     ({send_snapshot, To, {Meta, Id, Term}}) ->
                          Send(To, {install_snapshot_rpc, Term, Id, Meta, {1, last}, Meta});
                     (_) -> []
                  end, Effects).

rounds(#s{round = {Term, Round}, ra = #{current_term := Term}}) -> Round;
rounds(_) -> 0.

%% A former leader redirects the clients of its reads.
with_role(Name, #s{leads = Led} = S) when Name =:= leader; Name =:= await_condition, Led ->
    S#s{name = Name, leads = true, led_commit = max(S#s.led_commit, map_get(commit_index, S#s.ra))};
with_role(Name, S) ->
    S#s{name = Name, leads = false, ra = element(1, ra_server:process_new_leader_queries(S#s.ra))}.

%% While a process sends it a snapshot, a follower gets no entries.
with_sender({send_snapshot, To, _}, S) ->
    S#s{ra = ra_server:update_peer(To, #{status => {sending_snapshot, none}}, S#s.ra)};
with_sender(_, S) -> S.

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
%% takes for committed are those that it has applied. A leader acts on the stored index.
state(#s{name = Name, ra = #{current_term := Term, log := Log, last_applied := Applied}} = S) ->
    Role = if S#s.leads -> leader;
              Name =:= candidate -> candidate;
              Name =:= pre_vote -> pre_candidate;
              true -> follower
           end,
    Optional = [{shut_down, true} || Name =:= stop]
        ++ [{reads, #{pending => pending(S#s.ra), round => rounds(S)}} || has(read_index, S)]
        ++ [{disk, disk(S)} || has(async_disk, S)],
    maps:merge(stored(Term, ra_log:entries(Log), S),
               maps:from_list([{role, Role}, {commit_index, max(Applied, S#s.led_commit)} | Optional])).

stored(Term, Entries, #s{ra = #{log := Log}, setup = #{voters := Voters}} = S) ->
    {Index, BaseTerm} = ra_log:base(Log),
    Members = case ra_log:snapshot_state(Log) of
                  undefined -> #{voters => Voters};
                  #{cluster := Ids} -> messages:members(Ids)
              end,
    maps:from_list([{current_term, Term},
                    {voted_for, case S#s.vote of {Term, Vote} -> Vote; _ -> null end},
                    {log, lists:map(fun messages:entry/1, Entries)},
                    {snapshot_index, Index}, {snapshot_term, BaseTerm}
                    | [{snapshot_members, Members} || has(membership, S)]]).

%% The write-ahead log takes all waiting entries as one batch. Term and vote are written at once.
disk(#s{ra = #{log := Log}} = S) ->
    Term = ra_log_meta:fetch(unread, S#s.node, current_term, 0),
    #{durable => stored(Term, ra_log:durable(Log), S),
      writes => [#{durable => stored(Term, ra_log:entries(Log), S), messages => []}
                 || ra_log:flush(Log) =/= {[], Log}]}.

pending(Ra) -> lists:sort([Read || {read, Read} <- element(2, ra_server:process_new_leader_queries(Ra))]).

follows(Node, S) -> ra_server:leader_id(S#s.ra) =:= messages:id(Node).

last_applied(S) -> map_get(last_applied, S#s.ra).

%% The entries applied after index Since.
applied(Since, #s{ra = #{log := Log, last_applied := Applied}}) ->
    [maps:put(index, Index, messages:entry(Entry))
     || {Index, _, _} = Entry <- ra_log:entries(Log), Index > Since, Index =< Applied].

fingerprint(#s{ra = Ra} = S) ->
    All = {S#s{ra = maps:without([cfg, commit_latency], Ra),
               led_commit = max(S#s.led_commit, last_applied(S))},
           ra_log_meta:all(S#s.node)},
    binary:encode_hex(erlang:md5(term_to_binary(All, [deterministic]))).
