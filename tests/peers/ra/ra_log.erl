%% Takes the place of ra's log: the functions that ra_server calls without snapshots, in memory.
%% As in ra, the log begins with an entry at index 0, and a write is confirmed by an event.
-module(ra_log).
-export([init/1, append/2, write/2, take/3, fetch_term/2, exists/2, set_last_index/2,
         last_index_term/1, last_written/1, next_index/1, handle_event/2, write_config/2,
         recover_snapshot/1, snapshot_index_term/1, release_resources/3]).
-export([entries/1, events/1]). % for the adapter

-record(log, {entries, written, batch}).

init(#{entries := Entries, batch := Batch}) ->
    #log{entries = Entries, written = length(Entries), batch = Batch}.

entries(Log) -> Log#log.entries.

%% The event that the write-ahead log would send once it has written everything.
events(#log{entries = Entries, written = Written}) when Written =:= length(Entries) -> [];
events(Log) ->
    {Last, Term} = last_index_term(Log),
    [{ra_log_event, {written, {Log#log.written + 1, Last, Term}}}].

handle_event({written, {_, Last, _}}, Log) -> {Log#log{written = Last}, []}.

append({Index, Term, Command}, #log{entries = Entries} = Log) when Index =:= length(Entries) + 1 ->
    Timeless = setelement(2, Command, #{ts => 0}),
    Log#log{entries = Entries ++ [{Index, Term, Timeless}]}.

write([{First, _, _} | _] = Entries, Log) ->
    {ok, Kept} = set_last_index(First - 1, Log),
    {ok, lists:foldl(fun append/2, Kept, Entries)}.

set_last_index(Index, #log{entries = Entries} = Log) when Index =< length(Entries) ->
    {ok, Log#log{entries = lists:sublist(Entries, Index), written = min(Index, Log#log.written)}}.

%% ra_server asks for 128 entries for a request, and goes on after those that it gets. So a shorter
%% answer has the effect of a smaller AER_CHUNK_SIZE. For applying, it asks until it has all.
take(Start, Count, Log) ->
    Most = min(Count, Log#log.batch),
    Taken = [Entry || {Index, _, _} = Entry <- Log#log.entries, Index >= Start, Index < Start + Most],
    {Taken, length(Taken), Log}.

fetch_term(0, Log) -> {0, Log};
fetch_term(Index, Log) ->
    case lists:keyfind(Index, 1, Log#log.entries) of
        {_, Term, _} -> {Term, Log};
        false -> {undefined, Log}
    end.

exists({Index, Term}, Log) -> {position(Index, Log) =:= {Index, Term}, Log}.
last_index_term(Log) -> position(length(Log#log.entries), Log).
last_written(Log) -> position(Log#log.written, Log).
next_index(Log) -> length(Log#log.entries) + 1.
position(Index, Log) -> {Index, element(1, fetch_term(Index, Log))}.

write_config(_, _) -> ok.
recover_snapshot(_) -> undefined.
snapshot_index_term(_) -> undefined.
release_resources(_, _, Log) -> Log.
