%% Takes the place of ra's snapshot files. A snapshot is its metadata, and travels as one chunk.
-module(ra_snapshot).
-export([begin_accept/2, accept_chunk/4]).

begin_accept(_, Current) -> {ok, Current}.
accept_chunk(Meta, 1, last, _) -> {ok, Meta}.
