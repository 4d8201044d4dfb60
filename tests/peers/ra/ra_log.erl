%% Takes the place of ra's log: the functions that ra_server calls, in memory.
%% As in ra, the log begins with an entry at index 0, and a write is confirmed by an event.
-module(ra_log).
-export([init/1, append/2, write/2, take/3, fetch_term/2, exists/2, set_last_index/2,
         last_index_term/1, last_written/1, next_index/1, handle_event/2, write_config/2,
         recover_snapshot/1, snapshot_index_term/1, release_resources/3, snapshot_state/1,
         set_snapshot_state/2, install_snapshot/3, update_release_cursor/5]).
-export([empty/1, entries/1, durable/1, base/1, flush/1]). % for the adapter

-record(log, {entries = [], durable = [], written = 0, snapshot, batch}).

empty(Batch) -> #log{batch = Batch}.

init(#{before := #log{durable = Durable} = Log}) ->
    Kept = Log#log{entries = Durable},
    Kept#log{written = last(Kept)}.

entries(Log) -> Log#log.entries.
durable(Log) -> Log#log.durable.

base(#log{snapshot = undefined}) -> {0, 0};
base(#log{snapshot = #{index := Index, term := Term}}) -> {Index, Term}.

last(Log) -> element(1, base(Log)) + length(Log#log.entries).

%% Writes everything, and gives the event that the write-ahead log then sends.
flush(#log{written = Written} = Log) ->
    {Last, Term} = last_index_term(Log),
    {[{ra_log_event, {written, {Written + 1, Last, Term}}} || Written < Last],
     Log#log{durable = Log#log.entries}}.

handle_event({written, {_, Last, _}}, Log) -> {Log#log{written = Last}, []}.

append({Index, Term, Command}, #log{entries = Entries} = Log) ->
    Index = next_index(Log),
    Timeless = setelement(2, Command, #{ts => 0}),
    Log#log{entries = Entries ++ [{Index, Term, Timeless}]}.

write([{First, _, _} | _] = Entries, Log) ->
    {ok, Kept} = set_last_index(First - 1, Log),
    {ok, lists:foldl(fun append/2, Kept, Entries)}.

set_last_index(Last, Log) ->
    {ok, Log#log{entries = [Entry || {Index, _, _} = Entry <- Log#log.entries, Index =< Last],
                 written = min(Last, Log#log.written)}}.

%% ra_server asks for 128 entries for a request, and goes on after those that it gets. So a shorter
%% answer has the effect of a smaller AER_CHUNK_SIZE. For applying, it asks until it has all.
take(Start, Count, Log) ->
    Most = min(Count, Log#log.batch),
    Taken = [Entry || {Index, _, _} = Entry <- Log#log.entries, Index >= Start, Index < Start + Most],
    {Taken, length(Taken), Log}.

fetch_term(0, #log{snapshot = undefined} = Log) -> {0, Log};
fetch_term(Index, Log) ->
    case lists:keyfind(Index, 1, Log#log.entries) of
        {_, Term, _} -> {Term, Log};
        false -> {undefined, Log}
    end.

exists({Index, Term}, Log) -> {fetch_term(Index, Log) =:= {Term, Log}, Log}.
last_index_term(Log) -> position(last(Log), Log).
last_written(Log) -> position(Log#log.written, Log).
next_index(Log) -> last(Log) + 1.

position(Index, Log) ->
    case base(Log) of
        {Index, _} = Base -> Base;
        _ -> {Index, element(1, fetch_term(Index, Log))}
    end.

%% A snapshot is durable at once. The adapter writes the log before it asks for one.
update_release_cursor(Last, Cluster, Version, _, Log) ->
    {Last, Term} = position(Last, Log),
    Meta = #{index => Last, term => Term, cluster => maps:keys(Cluster), machine_version => Version},
    Kept = [Entry || {Index, _, _} = Entry <- Log#log.entries, Index > Last],
    {Log#log{snapshot = Meta, entries = Kept, durable = Kept}, []}.

install_snapshot({Index, _}, Meta, Log) ->
    {Log#log{snapshot = Meta, entries = [], durable = [], written = Index}, []}.

%% The state machine keeps the minimum of 0 and all commands, which is 0.
recover_snapshot(#log{snapshot = undefined}) -> undefined;
recover_snapshot(#log{snapshot = Meta}) -> {Meta, {simple, fun erlang:min/2, 0}}.

snapshot_index_term(#log{snapshot = undefined}) -> undefined;
snapshot_index_term(Log) -> base(Log).

snapshot_state(Log) -> Log#log.snapshot.
set_snapshot_state(_, Log) -> Log.
write_config(_, _) -> ok.
release_resources(_, _, Log) -> Log.
