"""Brings a live server up: opens its database and snapshot, and restores its Raft state from them.

A server that is new to an existing cluster first asks a member for the *founders*, the first
members (`join`). A server that has lost or rolled back its database could vote twice, so it refuses
to start where the other files in its directory show that.

A *run* is one start of the server. It has a rising *epoch*, a random token, and the random number
of its data directory, by which peers notice a server that has lost or rolled back its data.
"""

import asyncio
from contextlib import suppress
from dataclasses import replace
from random import Random

from raft_ref.cluster.io.acquaintances import Acquaintances
from raft_ref.cluster.io.admin import Admin, AdminError
from raft_ref.cluster.io.handshake import Stage
from raft_ref.cluster.io.inspection import InspectedDatabase
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.rows import ServerRun
from raft_ref.cluster.io.settings import Settings
from raft_ref.cluster.io.snapshot_files import DirectoryFiles, LoadedSnapshot, open_snapshot
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.io.storage_errors import REPLACE, damaged
from raft_ref.cluster.io.wire import MAX_NUMBER
from raft_ref.cluster.server.jobs import snapshot_names, tidy, written_after
from raft_ref.cluster.server.replication import server_config
from raft_ref.cluster.server.server import Server
from raft_ref.cluster.server.storage import StorageError
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import Members

JOIN_PAUSE: Seconds = 0.5

_log = EventLog("node")


async def join(settings: Settings, stop: asyncio.Event) -> None:
    """Create the database of a server that joins, once a member has named the cluster's founders.

    They are the members until the log names others. Returns early if ``stop`` is set.

    Raises:
        StorageError: if the server is one of them, or the database cannot be created.
    """
    _require_database(settings)
    admin = Admin(settings)
    told = ""
    while settings.joins and not settings.database_path.exists() and not stop.is_set():
        try:
            founders = await asyncio.to_thread(admin.founders)
        except AdminError as error:
            if told != str(error):
                _log.warning("waiting to join", problem=(told := str(error)))
            with suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), JOIN_PAUSE)
            continue
        if settings.config.id in founders:
            raise StorageError(
                f"server {settings.config.id} has founded the cluster, so it cannot join it: if it "
                f"has lost its data, {REPLACE}; if it has never run, leave out join = true"
            )
        SqliteStorage(settings.database_path, replace(settings.identity, members=founders)).close()


def open_directory(
    settings: Settings, chance: Random
) -> tuple[SqliteStorage, LoadedSnapshot | None]:
    """Open the database and its snapshot, and record that a run begins.

    Raises:
        StorageError: if the directory cannot be used. One that is refused is not changed.
    """
    snapshot: LoadedSnapshot | None = None

    def accept(found: InspectedDatabase) -> None:
        nonlocal snapshot
        _require_usable(settings, found)
        _require_no_later_snapshot(settings, found)
        base = found.record.base
        snapshot = open_snapshot(settings.directory, base.file if base else None)

    _require_database(settings)
    storage = SqliteStorage(settings.database_path, settings.identity, accept)
    try:
        tidy(snapshot[0] if snapshot else None, DirectoryFiles(settings.directory))
        _make_private(settings)
        _begin_run(storage, chance)
    except BaseException:
        storage.close()
        raise
    return storage, snapshot


def _make_private(settings: Settings) -> None:
    """Take other users' rights to the server's files, which a copy or an earlier release gave."""
    directory = settings.directory
    own = (
        *directory.glob(f"{settings.database_path.name}*"),
        *directory.glob(f"{settings.trace_path.name}*"),
        *(directory / name for name in snapshot_names(DirectoryFiles(directory))),
    )
    for path in own:
        with suppress(OSError):  # the file may be another user's, or on a disk without modes
            if path.is_file() and (mode := path.stat().st_mode) & 0o077:
                path.chmod(mode & 0o700)


def _begin_run(storage: SqliteStorage, chance: Random) -> None:
    record = storage.record
    directory = chance.getrandbits(52) if record.directory is None else record.directory
    storage.begin_run(ServerRun(directory, record.epoch + 1, chance.getrandbits(52)))


def restored(
    settings: Settings, storage: SqliteStorage, snapshot: LoadedSnapshot | None, chance: Random
) -> Server:
    """The server with all that was stored."""
    record = storage.record
    persistent = storage.persistent
    own = settings.config.id
    founders = Members.all_voting(storage.identity.members)
    config = server_config(own, founders.voters | {own})
    log = replace(persistent.log, snapshot_members=persistent.log.snapshot_members or founders)
    server = Server(
        config,
        replace(persistent, log=log),
        settings.timing,
        chance,
        asyncio.get_running_loop().time(),
    )
    addresses = {number: str(each) for number, each in settings.servers.items() if not each.is_any}
    server.resume(record.epoch, settings.snapshots, addresses, snapshot)
    members = sorted(server.replica.members.servers)
    if own in members and members != sorted(settings.servers):
        _log.info("the members differ from [servers], which only gives addresses", members=members)
    return server


def acquaintances_of(settings: Settings, storage: SqliteStorage, server: Server) -> Acquaintances:
    """The server's knowledge of itself and of the others, at its start."""
    record = storage.record
    run = ServerRun(record.directory or 0, record.epoch, storage.runs[record.epoch])
    stage = stage_of(server, storage)
    return Acquaintances(
        storage.identity, settings.servers, run, stage, record.peers, own_runs=storage.runs
    )


def stage_of(server: Server, storage: SqliteStorage) -> Stage:
    """Whether the server has taken part in its cluster."""
    is_founder = server.config.id in storage.identity.members
    return Stage.NEW if is_founder and server.state.current_term == 0 else Stage.ESTABLISHED


def _require_usable(settings: Settings, storage: InspectedDatabase) -> None:
    path = settings.database_path
    term = storage.persistent.current_term
    if storage.record.ended is not None:
        raise StorageError(f"{path} cannot be used again: {storage.record.ended}")
    if term > MAX_NUMBER:
        raise StorageError(
            f"{path} has term {term}, which elections cannot reach: a message was forged; no "
            "election can follow, so restore all servers from earlier backups"
        )
    if settings.joins and term == 0 and settings.config.id in storage.identity.members:
        raise StorageError(
            f"{path} was created without join = true, for a cluster of its own: delete the "
            f"files {path.name}*, and {settings.trace_path.name} if there is one"
        )


def _require_no_later_snapshot(settings: Settings, found: InspectedDatabase) -> None:
    """Refuse a database that is older than a snapshot. Earlier formats have no watermark."""
    path = settings.database_path
    last = found.persistent.log.last_index
    files = DirectoryFiles(settings.directory)
    later = written_after(last, files)
    if found.record.epoch == 0 == last:  # it has never run, so it has not received one either
        later += snapshot_names(files)
    if later:
        raise damaged(
            path,
            f"its log ends at index {last}, before {later[0]}, so {path.name}-wal is missing, or "
            "the files are from different times or servers",
        )


def _require_database(settings: Settings) -> None:
    """Refuse to start without a database beside a trace or a snapshot: then it was lost."""
    database = settings.database_path
    trace = settings.trace_path
    if database.exists():
        return
    if database.is_symlink():
        raise StorageError(
            f"{database} is a link to {database.readlink()}, which is missing: give the server "
            f"all its latest files, or {REPLACE}"
        )
    others = [trace.name] if trace.exists() and trace.stat().st_size > 0 else []
    with suppress(OSError):  # the database reports a directory that it cannot create or use
        others += snapshot_names(DirectoryFiles(settings.directory))
    for other in others:
        raise StorageError(
            f"{database} is missing, but {other} is not: the server has lost its vote and its "
            f"log, and must not continue; {REPLACE}"
        )
