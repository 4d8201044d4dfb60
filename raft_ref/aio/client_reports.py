"""Tells the checker what the clients of one server have seen: answers, reads and applied commands.

`clients` calls the user's methods for writes and reads, and notes their results. `adapter` asks
`ClientReports` for those that it may put into its next reply, where the checker tests them for
linearizability.

One event may cause several steps. Its results are reported with the last of them, so that the
checker has seen the commit before the answer.
"""

from raft_ref.adapter import Json
from raft_ref.aio.clients import SHARED_KEY, compares
from raft_ref.aio.process import Process
from raft_ref.aio.server import Server, defines
from raft_ref.aio.states import command_order
from raft_ref.aio.traits import Traits
from raft_ref.aio.values import COMMAND


def left_out_of_clients(server: type[Server], all_traits: Traits) -> list[str]:
    """The parts of a Raft that are not checked, each with the method that would add it."""
    traits = all_traits.clients
    remedy = "client_write never returned True"
    remedy = remedy if defines(server, "client_write") else "add client_write"
    is_checked = {
        f"replies to writes ({remedy})": traits.acknowledges,
        "reads (add client_read)": defines(server, "client_read"),
        "applying (add applied_state)": (
            defines(server, "applied_state") or traits.reports_applied
        ),
        "snapshots (add last_included)": defines(server, "last_included"),
        "membership changes (write an adapter)": False,
    }
    if defines(server, "last_included"):
        is_checked["snapshots' contents (add applied_state)"] = defines(server, "applied_state")
    if defines(server, "applied_state") and not traits.lists_commands:
        is_checked["applying twice in a row (call report_applied)"] = traits.reports_applied
        is_checked["deletions (add client_delete)"] = defines(server, "client_delete")
    if traits.has_lease:
        is_checked["elections during a lease"] = False
        is_checked["clocks that drift (set clock_drift)"] = server.clock_drift > 0
    if defines(server, "client_compare_and_set"):
        is_checked["compare-and-set (the kit sees no single values)"] = compares(server, all_traits)
    elif defines(server, "client_write"):
        is_checked["compare-and-set (add client_compare_and_set)"] = False
    is_checked["writes that take effect twice (at_least_once)"] = not server.at_least_once
    return [part for part in is_checked if not is_checked[part]]


class ClientReports:
    """The reports of one start of a server."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self._clients = process.clients
        self._traits = process.traits.clients
        self._server = process.server
        self.effect: Json | None = None
        """That of the command which the current event proposes."""
        self._contents: dict[str, str] | list[str] | None = None
        self._waited_at = 0, 0
        """The commit index and the snapshot's index, when time last passed for them."""

    def awaits_time(self) -> bool:
        """Whether a task may be polling for a commit that has happened."""
        traits = self._traits
        clients = self._clients
        state = self._process.state
        polls = traits.applies_late or (
            traits.answers_late and (clients.writing or clients.reading)
        )
        return bool(polls) and (state.commit_index, state.snapshot_index) != self._waited_at

    def note_wait(self) -> None:
        """Note that time passes now."""
        self._waited_at = self._process.state.commit_index, self._process.state.snapshot_index

    def expected_by(self, command: str) -> str:
        """The value with which ``command`` compares the shared key: the last that this server has
        shown. It must be an earlier command, since that tells the two apart in an entry."""
        state = self._process.state
        contents = self._contents
        known = [each["command"] for each in state.between(0, state.commit_index)]
        if contents:
            known = [contents.get(SHARED_KEY)] if isinstance(contents, dict) else contents
        commands = (each for each in reversed(known) if each and COMMAND.fullmatch(each))
        return next((it for it in commands if command_order(it) < command_order(command)), "v1")

    def pending_reads(self) -> list[int]:
        """The reads whose answer may still be reported."""
        return sorted([*self._clients.reading, *(each["read"] for each in self._clients.values)])

    def take_answers(self) -> list[Json]:
        """The answers to writes that can be reported now."""
        # These are the steps that the checker has yet to see.
        if self._process.steps.finished:
            return []
        answers, self._clients.answers = self._clients.answers, []
        return answers

    def take_report(self, *, is_idle: bool) -> Json:
        """The field ``key_value``. Unless the server ``is_idle``, a task may be halfway through a
        change of the state machine."""
        clients, effect, self.effect = self._clients, self.effect, None
        report: Json = {"write": effect} if effect else {}
        if self._process.steps.finished:
            return report
        if clients.failed:
            report["failed"], clients.failed = clients.failed, []
        if clients.values:
            report["reads"], clients.values = clients.values, []
        if clients.applied and (is_idle or not self._is_ahead()):
            applied, clients.applied = clients.applied, []
            report |= {"applied": applied} if self._traits.reports_applied else {}
        if is_idle and defines(self._server, "applied_state"):
            with self._process.entered():
                self._server.activate()
                contents = clients.contents()
            # A state machine that is empty since its start may load its snapshot later.
            if contents != self._contents and (contents or self._contents):
                report |= {"contents": contents, "covers_snapshot": not self._traits.applies_late}
                self._contents = contents
        # A state machine may drop a retry after the callback that has reported it.
        effects = "contents" if defines(self._server, "applied_state") else "applied"
        # Name the fields by which the checker may conclude that a write has taken effect twice.
        once = [each for each in ("reads", "failed", effects) if each in report]
        may_repeat = self._server.at_least_once or self._process.outbox.follows_duplicate
        return report | {"exactly_once": once} if once and not may_repeat else report

    def _is_ahead(self) -> bool:
        """Whether an entry is applied, and the commit index has yet to follow."""
        state = self._process.state
        uncommitted = state.between(state.commit_index, state.last_index)
        return any(each["command"] in self._clients.applied for each in uncommitted)
