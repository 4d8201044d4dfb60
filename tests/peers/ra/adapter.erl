%% An adapter for RabbitMQ's ra: the protocol. The module server drives ra.
-module(adapter).
-export([main/0]).

%% Each option, with the features and reports that it declares.
-define(OPTIONS, #{snapshots => {[snapshots], [compact]},
                   read_index => {[read_index], [read]},
                   membership => {[single_server_changes], [change]},
                   transfer => {[transfer], [transfer, transfer_timeout]},
                   async_disk => {[], [disk]},
                   repeats => {[], []},
                   basic => {[], []}}).

main() ->
    ok = io:setopts([binary, {encoding, latin1}]),
    logger:set_primary_config(level, none),
    ra_env:configure_logger(logger),
    loop(file:read_line(standard_io), #{}).

loop(eof, _) -> halt();
loop({ok, Line}, Cluster) ->
    #{<<"type">> := Type, <<"msg_id">> := Id} = Request = jiffy:decode(Line, [return_maps]),
    {Fields, Next} =
        try answer(binary_to_atom(Type), Request, Cluster)
        catch throw:{unsupported, Text} -> {failure(10, Text), Cluster};
              _:Why:Stack -> {failure(13, place(Why, Stack)), Cluster}
        end,
    Reply = maps:merge(#{type => <<Type/binary, "_ok">>, in_reply_to => Id}, Fields),
    ok = file:write(standard_io, [jiffy:encode(Reply), $\n]),
    loop(file:read_line(standard_io), Next).

answer(init, #{<<"protocol_version">> := 1, <<"nodes">> := Nodes} = Request, _) ->
    Options = maps:get(<<"options">>, Request),
    All = [Name || Options =:= #{}, Name <- maps:keys(?OPTIONS)],
    Setup = maps:fold(fun option/3,
                      #{voters => maps:get(<<"voters">>, Request, Nodes), batch => infinity,
                        features => All},
                      Options),
    {Features, Reports} = lists:unzip(maps:values(maps:with(maps:get(features, Setup), ?OPTIONS))),
    Start = fun(Node) -> server:new(Node, Setup) end,
    Servers = [{Node, Start(Node)} || Node <- Nodes],
    {#{name => <<"ra 2.2.0">>, unobservable => [], unsupported => [],
       reports => lists:append([[applied] | Reports]),
       features => lists:append([[noop, pre_vote] | Features]),
       states => [with_view(S, #{node => Node}) || {Node, S} <- Servers]},
     maps:from_list([{start, Start} | Servers])};
answer(init, _, _) -> throw({unsupported, "unknown version of the protocol"});
answer(crash, _, Cluster) -> {#{}, Cluster};
answer(reset, #{<<"node">> := Node}, #{start := Start} = Cluster) ->
    S = Start(Node),
    {with_view(S, #{messages => []}), Cluster#{Node := S}};
answer(Type, #{<<"node">> := Node} = Request, Cluster) ->
    Before = maps:get(Node, Cluster),
    Since = case Type of restart -> 0; _ -> server:last_applied(Before) end,
    {Event, Asked} = asked(event(Type, Request)),
    {Outputs, S} = server:event(Event, Before),
    Reply = #{messages => [message(Node, To, Each, Asked, S) || {To, Each} <- Outputs, To =/= read],
              applied => server:applied(Since, S)},
    Reads = [#{read => Read, index => server:last_applied(S)} || {read, Read} <- Outputs],
    {with_view(S, if Reads =:= [] -> Reply; true -> Reply#{read_ready => Reads} end),
     Cluster#{Node := S}}.

event(propose, #{<<"command">> := Command}) -> {propose, Command};
event(compact, #{<<"index">> := Index}) -> {compact, Index};
event(read, #{<<"read">> := Read}) -> {read, Read};
event(transfer, #{<<"target">> := Target}) -> {transfer, Target};
event(change, #{<<"members">> := Members}) -> {change, Members};
event(deliver, #{<<"from">> := From, <<"payload">> := Payload}) ->
    {deliver, From, binary_to_term(base64:decode(Payload))};
event(Type, _) -> Type.

%% The event without the adapter's round; and term and round of the request that it brings.
asked({deliver, From, {round, Round, {heartbeat_rpc, _, Term, _} = Message}}) ->
    {{deliver, From, Message}, {Term, Round}};
asked({deliver, From, {round, _, Message}}) -> {{deliver, From, Message}, {none, 0}};
asked({deliver, _, {install_snapshot_rpc, Term, _, _, _, _}} = Event) -> {Event, {Term, 0}};
asked(Event) -> {Event, {none, 0}}.

option(<<"batch">>, Text, Setup) ->
    case string:to_integer(Text) of
        {Batch, <<>>} when Batch >= 1, Batch =< 128 -> Setup#{batch := Batch};
        _ -> throw({unsupported, "batch must be a number from 1 to 128"})
    end;
option(Name, Value, #{features := Features} = Setup) ->
    case {maps:is_key(binary_to_atom(Name), ?OPTIONS), Value} of
        {true, <<"true">>} -> Setup#{features := [binary_to_atom(Name) | Features]};
        {true, <<"false">>} -> Setup;
        _ -> throw({unsupported, io_lib:format("there are batch, and, true or false, ~w",
                                               [maps:keys(?OPTIONS)])})
    end.

message(From, To, Made, {Asked, Round}, S) ->
    Message = case Made of {_, {heartbeat_reply, _, Asked}} -> {round, Round, Made}; _ -> Made end,
    #{current_term := Term} = server:state(S),
    Context = #{term => Term, follows => server:follows(To, S), asked => Asked},
    {Kind, Fields} = messages:describe(Message, Context),
    #{from => From, to => To, kind => Kind, fields => Fields,
      payload => base64:encode(term_to_binary(Message, [deterministic]))}.

with_view(S, Reply) -> Reply#{state => server:state(S), fingerprint => server:fingerprint(S)}.

%% The kind of an error, and where it was raised. Its details may be the whole state.
place(Why, Stack) when is_tuple(Why) -> place(element(1, Why), Stack);
place(Why, [{Module, _, _, _} | Callers]) when Module =:= erlang; Module =:= maps ->
    place(Why, Callers);
place(Why, [{Module, Function, _, Where} | _]) ->
    io_lib:format("~0p in ~s:~s:~0p", [Why, Module, Function, proplists:get_value(line, Where)]).

failure(Code, Text) -> #{type => error, code => Code, text => unicode:characters_to_binary(Text)}.
