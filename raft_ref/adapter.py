"""An adapter for a Raft in Python: subclass `AdapterServer`, implement five methods, call `serve`.

This module speaks the protocol of ``spec/formats/adapter_protocol.md``. An adapter declares only
its features: an optional event or report is provided if its method is overridden, and a field of
the state is observable if `AdapterServer.state` has it.

``raft-ref adapter new --lang python DIR`` writes an example. This file imports only the standard
library, so a copy of it works where raft-ref is not installed.
"""

from __future__ import annotations

import json
import os
import sys
import traceback
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from typing import Any, TypeAlias, TypeVar

Json: TypeAlias = dict[str, Any]
_Method = TypeVar("_Method", bound=Callable[..., list[Json]])

_NOT_SUPPORTED, _MALFORMED_REQUEST, _CRASH = 10, 12, 13
_STATE_FIELDS = ("current_term", "voted_for", "role", "log", "commit_index")
_BASIC_EVENTS = ("election_timeout", "heartbeat_timeout", "propose", "restart")
"""An adapter lists those that it lacks. It lists all later events if it has them."""
_ENVELOPE = ("type", "msg_id", "node")
_OPTIONAL_FIELDS = ("disk", "in_contact", "transferee", "members")
_FIRST_DIRECTORY = os.getcwd() + os.sep


class Unsupported(Exception):
    """The adapter does not know an option or an event. Any other exception in an event counts as a
    failure of the implementation."""


def event(method: _Method) -> _Method:
    """Mark a method as an event of a feature. It has the name of the request, and gets the further
    field of the request, if there is one. An override needs no mark.

    Use it in a subclass for an event of the protocol that `AdapterServer` has no method for.
    """
    vars(method)["is_event"] = True
    return method


class AdapterServer(ABC):
    """One server of the implementation. A new instance is in the initial state, with a new disk.

    The method of an event returns the messages that the server sent; see `sent`.
    """

    fixed_servers: int | None = None
    """The only size of cluster that the implementation supports; None if it takes any."""

    @abstractmethod
    def election_timeout(self) -> list[Json]:
        """Let the election timer fire."""

    @abstractmethod
    def propose(self, command: str) -> list[Json]:
        """Pass a client's command to the server."""

    @abstractmethod
    def deliver(self, source: int, payload: str) -> list[Json]:
        """Pass a message of another server to it."""

    @abstractmethod
    def state(self) -> Json:
        """Those of ``current_term``, ``voted_for``, ``role``, ``log`` and ``commit_index`` that can
        be observed; ``disk``, if the server goes on while it writes; ``snapshot_index`` and
        ``snapshot_term``, if it has discarded entries; ``reads``, if it has `read`;
        ``snapshot_members``, if the members can change; and, optionally, ``in_contact``,
        ``transferee``, ``members`` and ``shut_down``; ``backlog``, if it has `apply_turn`."""

    @abstractmethod
    def fingerprint(self) -> str:
        """A text with everything that can influence the server's future behaviour."""

    # --- optional --------------------------------------------------------------------------------

    def heartbeat_timeout(self) -> list[Json]:
        """Let the heartbeat timer fire."""
        raise Unsupported("the adapter has no method heartbeat_timeout")

    def restart(self) -> list[Json]:
        """Lose the volatile state and the outstanding writes, and start again from the disk."""
        raise Unsupported("the adapter has no method restart")

    def persist(self) -> list[Json]:
        """Complete the oldest outstanding write. Needed if `state` has ``disk``."""
        raise Unsupported("the state has a disk, but the adapter has no method persist")

    def sole_voter_waits(self) -> bool:
        """With a ``disk``: whether a sole voter counts its vote and its entries only once they are
        durable. Otherwise every configuration has two voters or more."""
        return False

    def progress_capabilities(self) -> list[str]:
        """The declarations by which more stalls count as the library's fault: any of
        ``resends_snapshots``, ``answers_every_read`` and ``no_unknown_fetches``."""
        return []

    def features(self) -> list[str]:
        """The features whose rules the server claims to obey, such as ``pre_vote``."""
        return []

    def harmless_kinds(self) -> list[str]:
        """Your own kinds of messages that say nothing about votes, logs, commits or reads, such as
        a forwarded command. They never exempt a step from a rule."""
        return []

    def left_out(self) -> list[str]:
        """Short phrases for the faults and features that this adapter does not exercise, such as
        ``witnesses``. A pass prints them."""
        return []

    def requires(self) -> list[str]:
        """The server's demands on its operator: ``unique_ids``, if a server that was removed
        must never be added again."""
        return []

    @event
    def contact_lost(self) -> list[Json]:
        """Let the minimum election timeout pass at a follower, without starting an election."""
        raise Unsupported("the adapter has no method contact_lost")

    @event
    def quorum_check(self) -> list[Json]:
        """Let a leader check whether a quorum has answered it."""
        raise Unsupported("the adapter has no method quorum_check")

    @event
    def transfer(self, target: int) -> list[Json]:
        """Ask a leader to hand over to another server."""
        raise Unsupported("the adapter has no method transfer")

    @event
    def transfer_timeout(self) -> list[Json]:
        """Let the timer of a leader's transfer fire."""
        raise Unsupported("the adapter has no method transfer_timeout")

    @event
    def request_timeout(self) -> list[Json]:
        """Let the server's outstanding requests time out and its backoffs end, in any role."""
        raise Unsupported("the adapter has no method request_timeout")

    @event
    def compact(self, index: int) -> list[Json]:
        """Take a snapshot and discard the entries up to ``index``, if these are applied."""
        raise Unsupported("the adapter has no method compact")

    def restored(self) -> Json | None:
        """``index`` and ``term`` of a leader's snapshot that was loaded since the last call."""
        return None

    @event
    def read(self, read: int) -> list[Json]:
        """Pass a client's read to the server. No pending read has this number."""
        raise Unsupported("the adapter has no method read")

    def read_ready(self) -> list[Json]:
        """The reads answered since the last call, each with ``read`` and ``index``."""
        raise Unsupported("the adapter has a method read, but no method read_ready")

    @event
    def lease_expired(self, number: int) -> list[Json]:
        """Let the lease time pass since the leader first sent the round with this number."""
        raise Unsupported("the adapter has no method lease_expired")

    @event
    def change(self, members: Json) -> list[Json]:
        """Ask a leader to append a configuration: ``voters``, ``outgoing`` and ``learners``."""
        raise Unsupported("the adapter has no method change")

    def bootstrap(self, voters: list[int]) -> None:
        """Begin with only these voters. Called on each new instance, unless all servers vote."""
        raise Unsupported("only some servers are voters, but the adapter has no method bootstrap")

    def initial_snapshot(self, index: int, term: int) -> None:
        """Begin in ``term``, with a durable snapshot that ends at ``index`` in that term. Called on
        a new instance, after `bootstrap`. Without the feature ``snapshots``, ``index`` is 0, and
        only the term changes. Raise `Unsupported` near the limit of the server's integers."""
        raise Unsupported("the adapter has no method initial_snapshot")

    def applied(self) -> list[Json]:
        """The entries applied since the last call, each as in ``log``, and with its ``index``."""
        raise Unsupported("the adapter has no method applied")

    @event
    def apply_turn(self) -> list[Json]:
        """Let the thread that applies take its next item. `state` counts them in ``backlog``."""
        raise Unsupported("the adapter has no method apply_turn")

    def redirect(self) -> int | None:
        """The leader that the server named to the client of the last `propose`."""
        raise Unsupported("the adapter has no method redirect")

    def write_answers(self) -> list[Json]:
        """What clients were told since the last call, each with its ``command`` or ``members``,
        and an ``outcome``: ``accepted`` with ``index`` and ``term``, ``committed`` with ``index``,
        ``refused`` if it is never applied, or ``unknown``."""
        raise Unsupported("the adapter has no method write_answers")

    def election_timer_was_reset(self) -> bool | None:
        """Whether the election timer was reset since the last call; None if you cannot tell."""
        raise Unsupported("the adapter has no method election_timer_was_reset")

    def sample_election_timeouts(self) -> list[float]:
        """The election timeouts that this server would have after each of at least 20 fresh starts,
        with the randomness of production. The server itself must not change."""
        return []

    def custom_events(self) -> list[Json]:
        """Events of your own, each with a ``name``, a ``description``, and the optional fields of
        the protocol. `state` may list them in ``due`` and ``offered``."""
        return []

    def custom_event(self, name: str, argument: int, like: Json | None) -> list[Json]:
        """Cause one of the `custom_events`, or do nothing if it does not apply. ``like`` is the
        standard event that it stands for, such as ``{"type": "propose", "command": "v1"}``."""
        raise Unsupported("the adapter has a method custom_events, but no method custom_event")

    def documented_promises(self) -> list[Json]:
        """The guarantees of the library that the adapter checks, each with ``name``, ``text``,
        ``source`` and ``harm``. `state` may list the calls that must end in ``open_calls``."""
        return []

    def broken_promises(self) -> list[Json]:
        """The promises broken since the last call, each with ``promise`` and ``details``."""
        return []

    def continues(self) -> Json | None:
        """The earlier event with which the last step went on, as a handler does after an
        ``await``; see ``continues`` in the protocol."""
        return None

    def step_notes(self) -> list[str]:
        """Remarks on the last event, such as a place in the source. A printed run shows them, and
        no rule reads them."""
        return []

    def close(self) -> None:  # noqa: B027 - most servers have nothing to release
        """Release resources other than memory. Called before a reset replaces this instance."""

    def provides(self, method: str) -> bool:
        """Whether the method of an event or report may be called. Override this if it depends on
        an option."""
        return getattr(type(self), method) is not getattr(AdapterServer, method, None)


StartServer: TypeAlias = Callable[[int, list[int], dict[str, str]], AdapterServer]
"""Makes a server from its number, the numbers of all servers, and the values of ``--option``."""


def sent(to: int, kind: str, payload: str, /, **fields: object) -> Json:
    """A message that a server sent. The receiver gets ``payload``; the rules read ``fields``.

    >>> sent(2, "RequestVoteReply", "yes 1", term=1, vote_granted=True)["fields"]
    {'term': 1, 'vote_granted': True}
    """
    return {"to": to, "kind": kind, "fields": fields, "payload": payload}


def settings_in_force(settings: Sequence[Json], options: dict[str, str], count: int) -> list[Json]:
    """The ``settings`` of `serve`, each with its ``values`` at this many servers.

    >>> settings_in_force([{"option": "batch", "default": "64"}], {"batch": "1,2"}, 3)
    [{'option': 'batch', 'default': '64', 'values': ['1', '2', '1']}]
    """
    reported = [{**setting} for setting in settings]
    for setting in reported:
        values = setting.pop("fixed", None) or [setting["default"]]
        if setting["option"] in options:
            values = options[setting["option"]].split(",")
        elif "settings" in options:
            values = [setting.get("presets", {}).get(options["settings"], setting["default"])]
        setting["values"] = (values * count)[:count]
    return reported


def serve(name: str, start: StartServer, settings: Sequence[Json] = ()) -> None:
    """Answer the requests on standard input until it ends.

    raft-ref draws the ``settings`` for each run. Each has an ``option``, a ``default``, and further
    fields of ``spec/formats/adapter_settings.md``. ``start`` gets a server's values as options.

    Everything else that the process prints goes to standard error, also from libraries in C.
    """
    with open(os.dup(1), "w", encoding="utf-8") as replies:
        os.dup2(2, 1)
        sys.stdout = sys.stderr
        host = _AdapterHost(name, start, settings)
        for line in sys.stdin.buffer:
            print(host.reply(json.loads(line)), file=replies, flush=True)


class _AdapterHost:
    """All servers of an adapter."""

    def __init__(self, name: str, start: StartServer, settings: Sequence[Json] = ()) -> None:
        self._name, self._start, self._declared = name, start, settings
        self._in_force: list[Json] = []
        self._servers: dict[int, AdapterServer] = {}
        self._started: set[int] = set()
        """The servers that have had an event, if they report their timer."""
        self._settings: Json = {}
        """The request ``init``."""
        self._events: frozenset[str] = frozenset()
        """The requests that call the method of their name."""

    def reply(self, request: Json) -> str:
        kind = request["type"]
        reply = {"type": f"{kind}_ok", "in_reply_to": request["msg_id"]}
        code = _CRASH
        try:
            answer = self._init(request) if kind == "init" else self._event(request)
            code = _MALFORMED_REQUEST  # from here on, only the adapter's own code can fail
            if kind not in ("init", "crash"):
                answer |= self._view(request["node"])
            return json.dumps(reply | answer)
        except Unsupported as error:
            code, text = _NOT_SUPPORTED, str(error)
        except Exception as error:
            report = _without_our_frames(traceback.TracebackException.from_exception(error))
            printed = "".join(report.format()).rstrip()
            print(printed, file=sys.stderr, flush=True)
            text = f"{type(error).__name__}: {error}"
            if code == _CRASH and kind not in ("init", "reset"):
                text += f"\n{printed}"  # the first line alone identifies the finding
            elif report.stack:
                text += f" (at {report.stack[-1].filename}:{report.stack[-1].lineno})"
        return json.dumps(reply | {"type": "error", "code": code, "text": text})

    def _init(self, request: Json) -> Json:
        if request["protocol_version"] != 1:
            raise Unsupported(f"version {request['protocol_version']} of the protocol")
        nodes, self._settings = request["nodes"], request
        size = _fixed_servers(self._start, nodes)  # before a server can fail on a wrong size
        self._in_force = settings_in_force(self._declared, request["options"], len(nodes))
        while self._servers:  # those of an earlier init
            self._servers.popitem()[1].close()
        self._servers.update((each, self._new(each)) for each in nodes)
        states: list[Json] = [{"node": node, **self._view(node)} for node in nodes]
        server, state = self._servers[nodes[0]], states[0]["state"]
        size = size or _fixed_servers(server, nodes)
        of_features = _marked_events(type(server))
        self._events = frozenset({*_BASIC_EVENTS, "persist", *of_features})
        optional = ("applied", "redirect", "initial_snapshot", *of_features)
        timeouts = [self._servers[node].sample_election_timeouts() for node in nodes]
        return {
            "name": self._name,
            "unobservable": [field for field in _STATE_FIELDS if field not in state],
            "unsupported": [name for name in _BASIC_EVENTS if not server.provides(name)],
            "reports": [
                *(name for name in optional if _reports(server, name)),
                *(["answers"] if _reports(server, "write_answers") else []),
                *(["election_timer"] if _reports(server, "election_timer_was_reset") else []),
                *(field for field in _OPTIONAL_FIELDS if field in state),
                *(["sole_voter_waits"] if server.sole_voter_waits() else []),
                *server.progress_capabilities(),
            ],
            **({"features": server.features()} if server.features() else {}),
            **({"requires": required} if (required := server.requires()) else {}),
            **({"harmless_kinds": kinds} if (kinds := server.harmless_kinds()) else {}),
            **({"left_out": omitted} if (omitted := server.left_out()) else {}),
            **({"settings": self._in_force} if self._in_force else {}),
            **({"events": events} if (events := server.custom_events()) else {}),
            **({"promises": promises} if (promises := server.documented_promises()) else {}),
            **({"fixed_servers": size} if size else {}),
            **({"election_timeouts": timeouts} if any(timeouts) else {}),
            "states": states,
        }

    def _new(self, node: int) -> AdapterServer:
        self._started.discard(node)
        own = {setting["option"]: setting["values"][node - 1] for setting in self._in_force}
        server = self._start(node, [*self._settings["nodes"]], self._settings["options"] | own)
        if "voters" in self._settings:
            server.bootstrap([*self._settings["voters"]])
        return server

    def _event(self, request: Json) -> Json:
        kind, node = request["type"], request["node"]
        server = self._servers[node]
        if node not in self._started and _reports(server, "election_timer_was_reset"):
            server.election_timer_was_reset()  # starting the timer is no part of the first event
            self._started.add(node)
        match kind:
            case "crash":  # nothing happens to a server until its restart
                return {}
            case "reset":
                server.close()
                self._servers[node] = self._new(node)
                if snapshot := request.get("snapshot"):
                    self._servers[node].initial_snapshot(snapshot["index"], snapshot["term"])
                return {"messages": []}
            case "deliver":
                messages = server.deliver(request["from"], request["payload"])
            case "custom":
                like = request.get("like")
                messages = server.custom_event(request["name"], request["argument"], like)
            case _ if kind in self._events:
                arguments = [request[name] for name in request if name not in _ENVELOPE]
                messages = getattr(server, kind)(*arguments)
            case _:
                raise Unsupported(f"no request {kind!r}")
        if not isinstance(messages, list):
            raise Unsupported(f"{kind} must return the list of messages sent, not {messages!r}")
        return {"messages": _from(node, messages)} | _outputs(server, kind)

    def _view(self, node: int) -> Json:
        server = self._servers[node]
        state = server.state()
        if disk := state.get("disk"):
            writes = [each | {"messages": _from(node, each["messages"])} for each in disk["writes"]]
            state = state | {"disk": disk | {"writes": writes}}
        return {"state": state, "fingerprint": server.fingerprint()}


def _fixed_servers(declaring: object, nodes: list[int]) -> int | None:
    """Return the `AdapterServer.fixed_servers` of a class or server, which ``nodes`` must fit."""
    size = getattr(declaring, "fixed_servers", None)
    if size is None:
        return None
    if type(size) is not int or size < 1:
        raise Unsupported(f"fixed_servers must be a number of servers, not {size!r}")
    if size != len(nodes):
        raise Unsupported(f"fixed_servers is {size}, not {len(nodes)}: give --servers {size}")
    return size


def _without_our_frames(report: traceback.TracebackException) -> traceback.TracebackException:
    """Remove the frames of raft-ref and the standard library, also from causes and groups."""
    report.stack[:] = [frame for frame in report.stack if _is_the_users(frame.filename)]
    for frame in report.stack:
        frame.filename = frame.filename.removeprefix(_FIRST_DIRECTORY)
    for other in (report.__cause__, report.__context__, *(report.exceptions or ())):
        if other is not None:
            _without_our_frames(other)
    return report


def _is_the_users(file: str) -> bool:
    home, standard = (os.path.dirname(path) + os.sep for path in (__file__, traceback.__file__))
    # A copy of this file lies among the user's files.
    if __package__ == "raft_ref" and file.startswith(home):
        return file.startswith(f"{home}examples")
    return file != __file__ and ("-packages" in file or not file.startswith((standard, "<frozen")))


def _marked_events(server_type: type) -> list[str]:
    """The names of the methods that `event` marks, in the class or a base class."""
    methods = (each for base in reversed(server_type.__mro__) for each in vars(base).items())
    return [*{name: None for name, method in methods if getattr(method, "is_event", None) is True}]


def _outputs(server: AdapterServer, kind: str) -> Json:
    """The optional fields of the reply to an event."""
    outputs: Json = {}
    if _reports(server, "applied"):
        outputs["applied"] = server.applied()
    if kind == "propose" and _reports(server, "redirect"):
        outputs["redirect"] = server.redirect()
    if _reports(server, "restored"):
        outputs["restored"] = server.restored()
    if _reports(server, "read"):
        outputs["read_ready"] = server.read_ready()
    if _reports(server, "write_answers"):
        outputs["answers"] = server.write_answers()
    if _reports(server, "election_timer_was_reset"):
        was_reset = server.election_timer_was_reset()
        outputs["election_timer"] = (
            "unknown" if was_reset is None else "reset" if was_reset else "kept"
        )
    if broken := server.broken_promises():
        outputs["broken"] = broken
    if _reports(server, "continues") and (earlier := server.continues()):
        outputs["continues"] = earlier
    if notes := server.step_notes():
        outputs["notes"] = notes
    return outputs


def _reports(server: AdapterServer, method: str) -> bool:
    """Return whether ``server`` implements the optional ``method``. Older code may not know the
    name in its `provides`, or may use the name for a setting: ``request_timeout = 2.0``."""
    is_overridden = AdapterServer.provides(server, method) and callable(getattr(server, method))
    return is_overridden and server.provides(method)


def _from(node: int, messages: list[Json]) -> list[Json]:
    return [{"from": node} | message for message in messages]
