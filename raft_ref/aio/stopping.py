"""Lets a server stop on purpose after an injected fault of its disk, without a report of a crash.

An uncaught exception is normally a finding. But after a failed write, ending the program is a
correct reaction. `Stopping` is a context manager around each event of a `Process`. If the disk has
failed, it turns such an exception into the state "stopped", which lasts until the next restart.
"""

import copy
from types import TracebackType
from typing import Any, NoReturn, Protocol

from raft_ref.adapter import Json, Unsupported
from raft_ref.aio.disk_faults import COMPLETE_WRITE, START, DiskFaults
from raft_ref.aio.errors import Refused, Stopped, note_denial, raising_place
from raft_ref.aio.files import Files, using
from raft_ref.aio.loop import VirtualLoop
from raft_ref.aio.messages import VOTE_REPLY
from raft_ref.aio.network.outbox import Outbox
from raft_ref.aio.server import Server
from raft_ref.aio.snapshot import Snapshot
from raft_ref.aio.steps import StepRecorder
from raft_ref.aio.traits import Traits


class _Process(Protocol):
    server: Server
    files: Files
    traits: Traits
    loop: VirtualLoop
    outbox: Outbox
    steps: StepRecorder
    has_stopped: bool
    has_failed_to_start: bool

    def halt(self, notes: list[str]) -> None: ...


class NotStarted(Unsupported):
    """A server has no state after its start, or does not listen."""


def copy_of_disk(server: Server) -> dict[Any, Any]:
    """Return `Server.disk`, without references to the process that crashes."""
    try:
        return copy.deepcopy(server.disk)
    except TypeError as error:
        raise Unsupported(f"self.disk cannot be copied ({error}): keep only data") from None


class Stopping:
    """Stops ``process`` after one of its ``faults``. Enter it around each event: an exception that
    would end the program is then a stop."""

    def __init__(self, process: _Process, faults: DiskFaults) -> None:
        self._process = process
        self._faults = faults
        faults.stop = self.stop
        self.disk: dict[Any, Any] | None = None
        """`Server.disk` at the stop."""
        self._refuses_damage = False
        """Whether damage alone has made the start fail, so that another is of no use."""
        self._unstored: list[Snapshot] = []
        """The states since the last one that was surely stored, which comes first."""

    def __enter__(self) -> None:
        self._faults.counts.clear()
        if not self._faults.has_error and not self._process.loop.jobs:
            self._unstored.clear()

    def __exit__(
        self, kind: object, error: BaseException | None, trace: TracebackType | None
    ) -> bool:
        process = self._process
        faults = self._faults
        if process.traits.is_learning:
            faults.traits.most_calls |= faults.counts
        if error is None or isinstance(error, Stopped):
            return error is not None
        # A refusal says that the kit cannot run this Raft, and must end the check.
        is_refusal = isinstance(error, Refused | Unsupported) and not isinstance(error, NotStarted)
        if is_refusal or not faults.is_faulty or not isinstance(error, Exception | SystemExit):
            return False
        note_denial(error)
        if isinstance(error, NotStarted):
            self._halt("the server does not finish its start")
        else:
            self._halt(f"{raising_place(error)}: the server ends with {error!r}")
        return True

    def stop(self, note: str) -> NoReturn:
        """Stop the process at once. Its ``finally`` blocks neither store nor send."""
        self._halt(note)
        raise Stopped

    def _halt(self, note: str) -> None:
        process = self._process
        faults = self._faults
        if not process.has_stopped:
            had_error = faults.has_error
            self.disk = copy_of_disk(process.server)
            with using(process.files):
                process.halt([*faults.take_notes(), note])
            self._refuses_damage = process.has_failed_to_start and not had_error
            faults.note_stop()

    # --- changes that are taken back -------------------------------------------------------------

    # A handler may change its memory, await a write, and undo the change if that fails. It is safe,
    # but the rules forbid a server to forget a vote or an entry that they have seen.

    def hides_write(self) -> bool:
        """Whether a handler's new calls of an executor run at once, so that only the result is
        seen. They do under a long fault. Under a single error, other handlers may come between."""
        loop = self._process.loop
        return self._faults.is_failing and loop.first_call_of_executor() is not None

    def takes_back(self, old: Snapshot, new: Snapshot) -> bool:
        """Note a change, and return whether it takes back one that was seen, after an error."""
        states = self._unstored
        states += [old] * (not states)
        stored = states[0]
        forgets_vote = new.current_term < old.current_term or (
            new.current_term == old.current_term and old.voted_for not in (None, new.voted_for)
        )
        was_unstored = old.term_and_vote != stored.term_and_vote
        is_undone = forgets_vote and was_unstored and new.current_term >= stored.current_term
        # The log has left the stored one, and now returns to an earlier version.
        *earlier, old_log, new_log = ((it.log, it.snapshot_index) for it in (*states, old, new))
        is_undone |= earlier[0] != old_log != new_log and new_log in earlier
        # It may also load its state again, which is like a restart.
        is_undone |= new.commit_index < old.commit_index and new.last_index >= stored.last_index
        if new.persistent != old.persistent or new.base != old.base:
            states.append(new)
        return is_undone and self._faults.has_error

    def acts_and_resigns(self, old: Snapshot, new: Snapshot) -> bool:
        """Whether one callback has appended or committed as the leader, and has then stepped down
        at an error. These are two steps."""
        arriving = self._process.outbox.messages.arriving
        wins = old.role == "candidate" and arriving is not None and arriving.kind == VOTE_REPLY
        has_led = old.term_and_vote == new.term_and_vote and (old.role == "leader" or wins)
        has_acted = not new.has_entries_of(old)
        return self._faults.has_error and has_led and has_acted and new.role != "leader"

    # --- reports ---------------------------------------------------------------------------------

    def view(self, state: Json) -> Json:
        """Return the protocol's ``state`` with the faults and the stop."""
        process = self._process
        faults = self._faults
        # The events that only wait for their turn are ``due``. The ``offered`` ones are optional.
        due = state.get("due", [])
        offered = state.get("offered", [])
        if process.has_stopped:
            offered = []
            if not process.steps.finished:
                state["shut_down"] = True
                due = [] if faults.is_failing or self._refuses_damage else [{"name": START}]
        elif "reordered_completions" in faults.faults and not process.steps.finished:
            later = process.loop.started_jobs()[1:]
            offered += ({"name": COMPLETE_WRITE, "argument": each} for each in later)
        due = [{"name": "raft.disk_recovers"}] * faults.is_failing + due
        return state | faults.state() | {"due": due, "offered": offered}
