"""Completes the logs in replies that leave out unchanged entries, by the field ``log_kept``.

A reply has the whole state of a server. Without that field, each step with a long log would
therefore take time in proportion to the log.
"""

from collections.abc import Sequence

from msgspec import UNSET, structs

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.entries import EntryRun, KnownRun, entries_in
from model_check.stepped.protocol.states import StatePart, StoredPart
from raft_ref import Entry
from raft_ref.support.limits import MAX_EXPANDED


def completed(state: StatePart, previous: Sequence[EntryRun]) -> StatePart:
    """Return ``state`` with whole logs. ``previous`` is the log in the server's previous reply.

    Raises:
        AdapterProtocolError: if a log keeps more entries than that has.
    """
    disk = state.disk
    on_disk = () if disk is UNSET else (disk.durable, *(each.durable for each in disk.writes))
    if not (state.log_kept or (on_disk and any(each.log_kept for each in on_disk))):
        return state
    earlier = entries_in(previous)
    if disk is not UNSET:
        writes = [structs.replace(it, durable=_whole(it.durable, earlier)) for it in disk.writes]
        disk = structs.replace(disk, durable=_whole(disk.durable, earlier), writes=writes)
    return structs.replace(_whole(state, earlier), disk=disk)


def _whole[Part: StoredPart](part: Part, earlier: tuple[Entry, ...]) -> Part:
    if not part.log_kept:
        return part
    if part.log is UNSET:
        raise AdapterProtocolError("log_kept needs the field log, with the further entries")
    if part.log_kept > len(earlier):
        raise AdapterProtocolError(
            f"log_kept is {part.log_kept}, but the log in the server's previous reply has only "
            f"{len(earlier)} entries"
        )
    entries = earlier[: part.log_kept] + entries_in(part.log)
    if len(entries) > MAX_EXPANDED:
        raise AdapterProtocolError(f"a log has more than {MAX_EXPANDED:,} entries")
    return structs.replace(part, log=[KnownRun.of(entries)], log_kept=0)
