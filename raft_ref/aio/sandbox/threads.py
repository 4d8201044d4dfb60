"""Keeps AnyIO and aiosqlite from starting real threads in a simulated server.

Their work goes to the executor of the virtual event loop instead. There the checker decides when it
finishes; see `raft_ref.aio.loop`.
"""

import asyncio
from functools import partial
from typing import Any

from raft_ref.aio.loop import running
from raft_ref.aio.sandbox.patching import replace_in_servers, when_imported


def install() -> None:
    """Patch AnyIO, which runs FastAPI's plain functions, and aiosqlite."""
    when_imported("anyio.to_thread", lambda module: replace_in_servers(module, "run_sync", _run))
    when_imported("aiosqlite", _patch_aiosqlite)


async def _run(function: Any, *args: Any, **_: Any) -> Any:
    return await asyncio.to_thread(function, *args)


def _patch_aiosqlite(aiosqlite: Any) -> None:
    async def execute(self: Any, function: Any, *args: Any, **kwargs: Any) -> Any:
        return await running().run_in_executor(self, partial(function, *args, **kwargs))

    async def connect(self: Any) -> Any:
        self._connection = await execute(self, self._connector)
        return self

    async def close(self: Any) -> None:
        if self._connection is not None:
            await execute(self, self._connection.close)
            self._connection = None

    connection = aiosqlite.Connection
    connection._max_workers = 1
    connection._execute = execute
    connection.close = close
    connection.__await__ = lambda self: connect(self).__await__()
