"""The clients of one server: makes the calls of the user's class, and notes what they return.

A command such as ``v3`` is also the value that it writes. Most commands write one key, which all
reads ask for. The others keep a key of their own, so that a snapshot which loses them is noticed.
The checker judges the results, in `spec.properties.key_value`.

The ``traits`` are what a run before the check has shown about this Raft. A *lease* lets a leader
answer a read without asking its followers.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any, NoReturn, Protocol

from raft_ref.adapter import Json
from raft_ref.aio.errors import WriteRefused, is_mistake, raising_place, refuse
from raft_ref.aio.server import Server, defines
from raft_ref.aio.snapshot import Snapshot
from raft_ref.aio.states import StateReader
from raft_ref.aio.traits import ClientTraits, Traits
from raft_ref.aio.values import COMMAND, commands_in

SHARED_KEY = "x"
_KEY = re.compile(rf"{SHARED_KEY}|k\d+")


class _Process(Protocol):
    state: Snapshot

    def spawn_client(
        self,
        function: Callable[..., object],
        *args: object,
        done: Callable[[Any, Exception | None], None],
    ) -> None: ...

    def forget_command(self, command: str) -> None: ...


def shows_clients(server: Server | type[Server], traits: ClientTraits) -> bool:
    """Whether the user's class shows anything of clients or of the state machine."""
    methods = "client_write", "client_read", "applied_state"
    return traits.reports_applied or any(defines(server, each) for each in methods)


def compares(server: Server | type[Server], traits: Traits) -> bool:
    """Whether the kit calls ``client_compare_and_set``. It must see single values and entries."""
    is_readable = not (traits.clients.appends_to_key or traits.hides_entries)
    return defines(server, "client_compare_and_set") and is_readable


def _notes_on_refusal(error: BaseException) -> list[str]:
    """The line that has raised ``error``, and that of a mistake which the Raft has caught."""
    notes = [f"{raising_place(error)}: refuses the read with {error!r}"]
    cause = error.__context__
    if cause and is_mistake(cause):
        notes.append(f"{raising_place(cause)}: the reason is {cause!r}")
    return notes


class Clients:
    """Collects the answers and applied commands of one start of a server."""

    def __init__(
        self, process: _Process, server: Server, states: StateReader, traits: Traits
    ) -> None:
        self._process = process
        self._server = server
        self._states = states
        self._all_traits = traits
        self._traits = traits.clients
        self._server._note_applied = self._note_applied
        self.answers: list[Json] = []
        self.values: list[Json] = []
        self.applied: list[str] = []
        self.failed: list[Json] = []
        """These four lists have what is not yet reported."""
        self.reading: dict[int, int | None] = {}
        """The open reads, each with the term of a lease that may justify its answer."""
        self.writing = 0
        self.last_error: Exception | None = None
        self._notes: list[str] = []

    def effect(self, command: str, size: int = 0, expected: str | None = None) -> Json | None:
        """The key that ``command`` writes or deletes; None if the user's class chooses it. The
        other arguments are those of `Process.propose`."""
        if not defines(self._server, "client_write"):
            return None
        number = int(command[1:]) if COMMAND.fullmatch(command) else 1
        if expected:
            return {"key": SHARED_KEY, "expected": expected}
        if size and compares(self._server, self._all_traits):  # an expected value has no padding
            return {"key": f"k{number}"}
        shows_keys = defines(self._server, "applied_state") and not self._traits.lists_commands
        # Every third command (v2, v5, v8, ...) gets its own key, if the state machine shows keys.
        if number % 3 != 2 or not shows_keys or size:
            return {"key": SHARED_KEY}
        # v5 deletes what v2 has written, v14 what v11 has, and so on. The key names the deletion.
        if defines(self._server, "client_delete") and number % 9 != 8:
            is_deletion = number % 9 == 5
            return {"key": f"k{number + 3 * (not is_deletion)}", "deletes": is_deletion}
        return {"key": f"k{number}"}

    def write(self, command: str, value: str, effect: Json) -> None:
        """Start the write that has this `effect`. Its ``value`` is the command with any padding."""
        name = "client_write"
        arguments = [effect["key"], value]
        if effect.get("deletes"):
            name = "client_delete"
            arguments = [effect["key"]]
        elif "expected" in effect:
            name = "client_compare_and_set"
            arguments = [effect["key"], effect["expected"], value]
        self.writing += 1
        end = partial(self._end_write, name, command)
        # Only a large command has padding, and so differs from its value.
        self._call(name, arguments, end, may_assert=value != command)

    def _end_write(self, name: str, command: str, result: object, error: Exception | None) -> None:
        self.writing -= 1
        if error:
            self._process.forget_command(command)
        if isinstance(error, WriteRefused):
            self.answers.append({"command": command, "outcome": "refused"})
        elif result is True:
            self.answers.append({"command": command, "outcome": "committed"})
        elif name == "client_compare_and_set" and not error:
            if result is not False:
                self._refuse(name, result, "return True or False, and raise if it is unknown")
            self.answers.append({"command": command, "outcome": "unknown"})  # it may have an entry
            lease = self._process.state.current_term if self._traits.has_lease else None
            self.failed.append({"command": command, "lease": lease})
        elif result is not None and result is not False:
            self._refuse(name, result, "return True if the Raft acknowledges it, or else False")

    def read(self, number: int) -> None:
        """Start a read."""
        self.reading[number] = None
        self._call("client_read", [SHARED_KEY], partial(self._end_read, number))

    def _end_read(self, number: int, result: object, error: Exception | None) -> None:
        lease = self.reading.pop(number)
        if error is None:
            values = commands_in(result)
            if not values and result not in (None, "", b"", []):
                advice = "return the value alone, None for a missing key, and raise a refusal"
                self._refuse("client_read", result, advice)
            value = values[-1] if values else None
            self.values.append({"read": number, "key": SHARED_KEY, "value": value, "lease": lease})

    def take_notes(self) -> list[str]:
        """Return where a leader has refused a client since the last call, and why."""
        notes, self._notes = self._notes, []
        return notes

    def take_snapshot(self) -> None:
        """Ask the server for a snapshot."""
        self._call("take_snapshot", [], lambda *_: None)

    def _call(
        self,
        name: str,
        arguments: list[str],
        end: Callable[[Any, Exception | None], None],
        *,
        may_assert: bool = False,
    ) -> None:
        """Start a method. An exception is a refusal, unless it shows a mistake. A failed assertion
        is a refusal at a non-leader, or if the method ``may_assert`` a limit of the size."""
        leads = self._process.state.role == "leader"

        def done(result: object, error: Exception | None) -> None:
            # A KeyError for the key itself only says that it has no value.
            if name == "client_read" and isinstance(error, KeyError) and [*error.args] == arguments:
                error = None
            is_precondition = isinstance(error, AssertionError) and (may_assert or not leads)
            if error and is_mistake(error) and not is_precondition:
                raise error
            if error and leads and name == "client_read" and self._process.state.role == "leader":
                self._notes += _notes_on_refusal(error)
            self.last_error = error or self.last_error
            end(result, error)

        self._process.spawn_client(getattr(self._server, name), *arguments, done=done)

    def _note_applied(self, command: object) -> None:
        """Note a command that the state machine gets. Only the checker's commands count."""
        if found := self._states.client_command(command):
            self.applied.append(found)
            self._traits.reports_applied |= self._all_traits.is_learning

    def contents(self) -> dict[str, str] | list[str] | None:
        """The state machine, in the form of the protocol; None if the class does not show it."""
        if not defines(self._server, "applied_state"):
            return None
        try:
            state = self._server.applied_state()
        except Exception as error:
            refuse(f"{type(self._server).__name__}.applied_state() fails with {error!r}")
        if not isinstance(state, Mapping):
            if isinstance(state, str | bytes | set) or not isinstance(state, Iterable):
                self._refuse("applied_state", state, "return a dict, or a list of commands")
            return [*filter(None, map(self._states.client_command, state))]
        if not defines(self._server, "client_write"):
            self._refuse("applied_state", state, "for a dict, define client_write(key, value), too")
        named = (
            (key.decode("latin-1") if type(key) is bytes else key, state[key]) for key in state
        )
        found = {key: commands_in(it) for key, it in named if _KEY.fullmatch(str(key))}
        # Several commands under the shared key: a write appends to the value, and replaces nothing.
        if self._all_traits.is_learning and len({*found.get(SHARED_KEY, ())}) > 1:
            self._traits.lists_commands = self._traits.appends_to_key = True
        if self._traits.lists_commands:
            return found.get(SHARED_KEY, [])
        return {key: values[-1] for key, values in found.items() if values}

    def _refuse(self, method: str, result: object, advice: str) -> NoReturn:
        refuse(f"{type(self._server).__name__}.{method}() returns {result!r:.200}: {advice}")
