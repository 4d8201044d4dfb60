%% Takes the place of ra's store for term, vote and last applied index: in the process dictionary.
-module(ra_log_meta).
-export([fetch/4, store/4, store_sync/4]).
-export([clear/1, all/1]). % for the adapter

clear(UId) -> put({?MODULE, UId}, #{}).
all(UId) -> get({?MODULE, UId}).

fetch(_, UId, Key, Default) -> maps:get(Key, all(UId), Default).
store_sync(Name, UId, Key, Value) -> store(Name, UId, Key, Value).
store(_, UId, Key, Value) ->
    put({?MODULE, UId}, maps:put(Key, Value, all(UId))),
    ok.
