%% An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.
%%! +S 1 +sbwt none
%%
%% The record s is a small Raft. Replace the bodies of the functions up to fingerprint/1 with calls
%% of yours. An event returns the messages sent and the next state.
-module(adapter).
-mode(compile).
-export([main/1]).

-record(s, {id, peers, term = 0, vote = null, log = [],
            role = follower, commit = 0, last_applied = 0, votes = [], match = #{}}).

%% List the fields of the state and the events that you cannot provide.
about() ->
    #{name => <<"example in Erlang">>, unobservable => [], unsupported => [],
      reports => [applied, answers, election_timer]}.

%% Call this when your server resets its election timer, or do not report election_timer.
reset_timer() -> put(election_timer, reset).

%% Call this when your server tells a client that its command is committed.
acknowledge(Command, Index) ->
    put(answers, get(answers) ++ [#{command => Command, outcome => committed, index => Index}]).

%% A server with an empty disk. The options are the values of --option.
new(Id, Nodes, _Options) -> #s{id = Id, peers = Nodes -- [Id]}.

%% Keeps only what is on the disk.
restart(S) -> {[], S#s{role = follower, commit = 0, last_applied = 0, votes = [], match = #{}}}.

election_timeout(#s{role = leader} = S) -> {[], S};
election_timeout(#s{id = Id, term = Term, log = Log} = S0) ->
    reset_timer(),
    S = count_vote(Id, S0#s{term = Term + 1, vote = Id, role = candidate, votes = []}),
    Last = #{last_log_index => length(Log), last_log_term => term_at(length(Log), Log)},
    {[message(Peer, 'RequestVote', Last, S) || Peer <- S#s.peers], S}.

heartbeat_timeout(#s{role = leader, log = Log} = S) ->
    {[message(Peer, 'AppendEntries',
              #{prev_log_index => Prev, prev_log_term => term_at(Prev, Log),
                entries => lists:nthtail(Prev, Log), leader_commit => S#s.commit}, S)
      || Peer <- S#s.peers, Prev <- [maps:get(Peer, S#s.match, 0)]], S};
heartbeat_timeout(S) -> {[], S}.

propose(Command, #s{role = leader, term = Term, log = Log} = S) ->
    heartbeat_timeout(advance_commit(S#s{log = Log ++ [#{term => Term, command => Command}]}));
propose(_, S) -> {[], S}.

deliver(From, Payload, S) ->
    {Kind, #{term := Term} = M} = binary_to_term(base64:decode(Payload)),
    if Term < S#s.term -> {[], S};
       Term > S#s.term -> handle(Kind, From, M, S#s{term = Term, vote = null, role = follower});
       true -> handle(Kind, From, M, S)
    end.

%% The payload is your own encoding; kind and fields have the names of Figure 2.
message(To, Kind, Others, S) ->
    Fields = Others#{term => S#s.term},
    #{from => S#s.id, to => To, kind => Kind, fields => Fields, payload => encoded({Kind, Fields})}.

%% The entries that the state machine got since the last call.
applied(#s{last_applied = Last, commit = Commit, log = Log} = S) ->
    {[maps:put(index, I, lists:nth(I, Log)) || I <- lists:seq(Last + 1, Commit)],
     S#s{last_applied = Commit}}.

state(S) ->
    #{current_term => S#s.term, voted_for => S#s.vote, role => S#s.role, log => S#s.log,
      commit_index => S#s.commit}.

%% Everything that influences later steps; no references, pids, times or statistics.
fingerprint(S) -> encoded(S).

%% --- the rest of the example: delete it ---

handle('RequestVote', From, #{last_log_term := Term, last_log_index := Index}, #s{log = Log} = S) ->
    Granted = lists:member(S#s.vote, [null, From])
        andalso {Term, Index} >= {term_at(length(Log), Log), length(Log)},
    {[message(From, 'RequestVoteReply', #{vote_granted => Granted}, S)],
     if Granted -> reset_timer(), S#s{vote = From}; true -> S end};
handle('AppendEntries', From, #{prev_log_index := Prev, prev_log_term := Term, entries := Entries,
                                leader_commit := Commit}, #s{log = Log} = S) ->
    reset_timer(),
    case term_at(Prev, Log) of
        Term ->
            {Kept, Rest} = lists:split(Prev, Log),
            Index = Prev + length(Entries),
            {[message(From, 'AppendEntriesReply', #{success => true, match_index => Index}, S)],
             S#s{role = follower, log = Kept ++ merge(Rest, Entries),
                 commit = max(S#s.commit, min(Commit, Index))}};
        _ ->
            {[message(From, 'AppendEntriesReply', #{success => false, match_index => 0}, S)],
             S#s{role = follower}}
    end;
handle('RequestVoteReply', From, #{vote_granted := true}, #s{role = candidate} = S) ->
    {[], count_vote(From, S)};
handle('AppendEntriesReply', From, #{match_index := Index}, #s{role = leader, match = Match} = S)
  when Index > 0 ->
    {[], advance_commit(S#s{match = Match#{From => max(Index, maps:get(From, Match, 0))}})};
handle(_, _, _, S) -> {[], S}.

merge(Own, []) -> Own;
merge([Entry | Own], [Entry | New]) -> [Entry | merge(Own, New)];
merge(_, New) -> New.

term_at(Index, Log) when Index =:= 0; Index > length(Log) -> 0;
term_at(Index, Log) -> maps:get(term, lists:nth(Index, Log)).

is_majority(Servers, S) -> 2 * length(Servers) > length(S#s.peers) + 1.

count_vote(Voter, S) ->
    Votes = ordsets:add_element(Voter, S#s.votes),
    case is_majority(Votes, S) of
        true -> S#s{votes = Votes, role = leader, match = #{}};
        false -> S#s{votes = Votes}
    end.

advance_commit(#s{log = Log} = S) ->
    Held = [length(Log) | maps:values(S#s.match)],
    Committed = [I || I <- Held, term_at(I, Log) =:= S#s.term,
                      is_majority([J || J <- Held, J >= I], S)],
    Commit = lists:max([S#s.commit | Committed]),
    [acknowledge(maps:get(command, lists:nth(I, Log)), I)
     || I <- lists:seq(S#s.commit + 1, Commit), term_at(I, Log) =:= S#s.term],
    S#s{commit = Commit}.

%% --- the protocol: keep it ---

main(_) ->
    Io = group_leader(),
    ok = io:setopts(Io, [binary, {encoding, latin1}]), % bytes, as they are
    group_leader(whereis(standard_error), self()), % for all other output
    logger:remove_handler(default),
    logger:add_handler(default, logger_std_h, #{config => #{type => standard_error}}),
    loop(Io, file:read_line(Io), #{}).

loop(_, eof, _) -> ok;
loop(Io, {ok, Line}, Cluster) ->
    #{<<"type">> := Type, <<"msg_id">> := Id} = Request = jiffy:decode(Line, [return_maps]),
    {Fields, Next} =
        try answer(binary_to_atom(Type), Request, Cluster)
        catch throw:{unsupported, _} = Why -> {failure(10, Why), Cluster};
              Class:Why:Stack -> {failure(13, {Class, Why, hd(Stack)}), Cluster}
        end,
    Reply = maps:merge(#{type => <<Type/binary, "_ok">>, in_reply_to => Id}, Fields),
    ok = file:write(Io, [jiffy:encode(Reply), $\n]),
    loop(Io, file:read_line(Io), Next).

answer(init, #{<<"protocol_version">> := 1, <<"nodes">> := Nodes, <<"options">> := Options}, _) ->
    Start = fun(Node) -> new(Node, Nodes, Options) end,
    Servers = [{Node, Start(Node)} || Node <- Nodes],
    {maps:put(states, [with_view(S, #{node => Node}) || {Node, S} <- Servers], about()),
     maps:from_list([{start, Start} | Servers])};
answer(init, _, _) -> throw({unsupported, protocol_version});
answer(crash, _, Cluster) -> {#{}, Cluster}; % nothing happens to a server until its restart
answer(Type, #{<<"node">> := Node} = Request, #{start := Start} = Cluster) ->
    S0 = maps:get(Node, Cluster),
    put(election_timer, kept),
    put(answers, []),
    {Messages, S1} =
        case {Type, Request} of
            {reset, _} -> {[], Start(Node)};
            {restart, _} -> restart(S0);
            {election_timeout, _} -> election_timeout(S0);
            {heartbeat_timeout, _} -> heartbeat_timeout(S0);
            {propose, #{<<"command">> := Command}} -> propose(Command, S0);
            {deliver, #{<<"from">> := From, <<"payload">> := Payload}} -> deliver(From, Payload, S0);
            _ -> throw({unsupported, Type})
        end,
    {Applied, S} = applied(S1),
    Reply = #{messages => Messages, applied => Applied, answers => get(answers),
              election_timer => get(election_timer)},
    {with_view(S, Reply), Cluster#{Node := S}}.

with_view(S, Reply) -> Reply#{state => state(S), fingerprint => fingerprint(S)}.

encoded(Term) -> base64:encode(term_to_binary(Term, [deterministic])).

failure(Code, Why) ->
    #{type => error, code => Code, text => unicode:characters_to_binary(io_lib:format("~0p", [Why]))}.
