%% An adapter for RabbitMQ's ra: the protocol. The module server drives ra.
-module(adapter).
-export([main/0]).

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
              _:Why:Stack -> {failure(13, io_lib:format("~0P", [{Why, hd(Stack)}, 20])), Cluster}
        end,
    Reply = maps:merge(#{type => <<Type/binary, "_ok">>, in_reply_to => Id}, Fields),
    ok = file:write(standard_io, [jiffy:encode(Reply), $\n]),
    loop(file:read_line(standard_io), Next).

answer(init, #{<<"protocol_version">> := 1, <<"nodes">> := Nodes, <<"options">> := Options}, _) ->
    Batch = batch(maps:to_list(Options)),
    Start = fun(Node) -> server:new(Node, Nodes, Batch) end,
    Servers = [{Node, Start(Node)} || Node <- Nodes],
    {#{name => <<"ra 2.2.0">>, unobservable => [], unsupported => [], reports => [applied],
       features => [noop, pre_vote],
       states => [with_view(S, #{node => Node}) || {Node, S} <- Servers]},
     maps:from_list([{start, Start} | Servers])};
answer(init, _, _) -> throw({unsupported, "unknown version of the protocol"});
answer(crash, _, Cluster) -> {#{}, Cluster};
answer(reset, #{<<"node">> := Node}, #{start := Start} = Cluster) ->
    S = Start(Node),
    {with_view(S, #{messages => []}), Cluster#{Node := S}};
answer(Type, #{<<"node">> := Node} = Request, Cluster) ->
    Before = maps:get(Node, Cluster),
    Since = case Type of restart -> 0; _ -> maps:get(commit_index, server:state(Before)) end,
    {Sent, S} = server:event(event(Type, Request), Before),
    {with_view(S, #{messages => [message(Node, To, Each, S) || {To, Each} <- Sent],
                    applied => server:applied(Since, S)}),
     Cluster#{Node := S}}.

event(propose, #{<<"command">> := Command}) -> {propose, Command};
event(deliver, #{<<"from">> := From, <<"payload">> := Payload}) ->
    {deliver, From, binary_to_term(base64:decode(Payload))};
event(Type, _) -> Type.

batch([]) -> infinity;
batch([{<<"batch">>, Text}]) ->
    case string:to_integer(Text) of
        {Batch, <<>>} when Batch >= 1, Batch =< 128 -> Batch;
        _ -> throw({unsupported, "batch must be a number from 1 to 128"})
    end;
batch(_) -> throw({unsupported, "the only option is batch"}).

message(From, To, Message, S) ->
    {Kind, Fields} = messages:describe(Message, server:follows(To, S)),
    #{from => From, to => To, kind => Kind, fields => Fields,
      payload => base64:encode(term_to_binary(Message, [deterministic]))}.

with_view(S, Reply) -> Reply#{state => server:state(S), fingerprint => server:fingerprint(S)}.

failure(Code, Text) -> #{type => error, code => Code, text => unicode:characters_to_binary(Text)}.
