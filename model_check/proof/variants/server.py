"""An adapter for a user's variant of the core, with all features off.

    python -m model_check.proof.variants.server TITLE PLACE STEP [ORIGINAL REPLACEMENT]...

PLACE is the module or file that the user has named. Each function is named as ``MODULE:FUNCTION``
or ``FILE.py:FUNCTION``.

It must take every step that ``raft-ref check`` takes without features. So besides the variant's
timers, it has events that choose the kind of the next restart, and the size of batches.

The prover rewrites modules as they are imported, so this program imports the user's code itself,
and never restores the core.
"""

import base64
import pickle
import sys
from collections.abc import Hashable, Mapping, Sequence
from functools import cache, reduce
from importlib import import_module
from importlib.util import module_from_spec, spec_from_file_location
from itertools import batched
from types import ModuleType
from typing import Any, ClassVar

from model_check.proof.variants import entries, outputs
from model_check.raft import crash
from model_check.raft.variants import find_variant
from raft_ref import messages, types
from raft_ref.adapter import AdapterServer, Json, sent, serve
from raft_ref.config import Config
from raft_ref.events import (
    Apply,
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Receive,
    Restart,
    Restore,
    Send,
    TransferTimeout,
    Transition,
)
from raft_ref.messages import AppendEntries, AppendEntriesReply, RequestVote, RequestVoteReply
from raft_ref.types import Entry, Follower, Leader, NodeState, role_name

_ELECTS = "-elects"
_LARGER_BATCHES = "larger-batches"
_OTHER_RESTART = "other-restart"
_OF_ROLE = "timer-of-role"
_READ_BY_THE_RULES = (
    (RequestVote, ("term", "last_log_index", "last_log_term")),
    (RequestVoteReply, ("term", "vote_granted")),
    (AppendEntries, ("term", "prev_log_index", "prev_log_term", "leader_commit")),
    (AppendEntriesReply, ("term", "success", "match_index")),
)


class VariantServer(AdapterServer):
    """A server of a variant. What never changes is in the class, so that the prover neither
    follows nor shows it."""

    step: ClassVar[Any]
    initial: ClassVar[NodeState]
    timers: ClassVar[Mapping[str, Hashable]]
    classes: ClassVar[Sequence[str]]
    has_own_entries: ClassVar[bool]
    cold: ClassVar[Any]
    require_copies: ClassVar[Any]
    conditions: ClassVar[Any]
    value_fields: ClassVar[outputs.FieldNames]

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self._id = node
        self._servers = frozenset(nodes)
        self._state = self.initial
        self._batch = 1
        self._restarts_cold = False
        self._applied: list[Json] = []
        self._restored: Json | None = None

    def election_timeout(self) -> list[Json]:
        """Take the step for `ElectionTimeout`."""
        return self._take(ElectionTimeout())

    def heartbeat_timeout(self) -> list[Json]:
        """Take the step for `HeartbeatTimeout`."""
        return self._take(HeartbeatTimeout())

    def propose(self, command: str) -> list[Json]:
        """Take the step for `ClientRequest`."""
        transition = self._transition(ClientRequest(command))
        self.conditions.require_true_answers(self._state, command, transition)
        return self._carry_out(transition)

    def deliver(self, source: int, payload: str) -> list[Json]:
        """Take the step for `Receive`."""
        message = pickle.loads(base64.b64decode(payload))  # noqa: S301 - a server has made it
        return self._take(Receive(message))

    def restart(self) -> list[Json]:
        """Take the step for `Restart`, from either state of `model_check.raft.crash`."""
        if self._restarts_cold:
            self._state = VariantServer.cold(self._state, self.initial)
        return self._take(Restart())

    def harmless_kinds(self) -> list[str]:
        """The variant's own messages, so that all rules apply to a step that receives one."""
        return [f"variant.{name}" for name in self.classes]

    def custom_events(self) -> list[Json]:
        """Each timer twice, since the rules let only an election timeout begin an election."""
        plain = [{"name": name, "description": repr(it)} for name, it in self.timers.items()]
        like = "election_timeout"
        electing = [{**it, "name": f"{it['name']}{_ELECTS}", "like": like} for it in plain]
        return [
            *plain,
            *electing,
            {"name": _OF_ROLE, "description": "the end of a contact or a transfer"},
            {"name": _LARGER_BATCHES, "description": "one more entry fits into a message"},
            {"name": _OTHER_RESTART, "description": "restarts now lose, or keep, volatile fields"},
        ]

    def custom_event(self, name: str, argument: int, like: Json | None) -> list[Json]:
        """Change a setting, or take the step for a timer under exactly one of its two names."""
        if name == _LARGER_BATCHES:
            self._batch += 1
            return []
        if name == _OTHER_RESTART:
            self._restarts_cold = not self._restarts_cold
            return []
        if name == _OF_ROLE:
            timer = _timer_of_role(self._state)
            return [] if timer is None else self._take(timer)
        transition = self._transition(self.timers[name.removesuffix(_ELECTS)])
        elects = transition.state.persistent.current_term > self._state.persistent.current_term
        if like is None:
            return [] if elects else self._carry_out(transition)
        return self._carry_out(transition) if elects else self.election_timeout()

    def applied(self) -> list[Json]:
        """The entries that the last step has applied."""
        applied, self._applied = self._applied, []
        return applied

    def restored(self) -> Json | None:
        """The snapshot that the last step has loaded."""
        restored, self._restored = self._restored, None
        return restored

    def state(self) -> Json:
        """The fields of Figure 2. The prover also follows those that are not among them."""
        state = self._state
        return {
            "current_term": state.persistent.current_term,
            "voted_for": state.persistent.voted_for,
            "role": _role_name(state),
            "log": [_shown(entry) for entry in state.persistent.log.entries],
            "snapshot_index": state.persistent.log.snapshot_index,
            "snapshot_term": state.persistent.log.snapshot_term,
            "commit_index": state.commit_index,
        }

    def fingerprint(self) -> str:
        """The whole state."""
        return repr((self._state, self._batch, self._restarts_cold))

    def _take(self, event: object) -> list[Json]:
        return self._carry_out(self._transition(event))

    def _transition(self, event: object) -> Any:
        config = Config(id=self._id, servers=self._servers, max_entries_per_append=self._batch)
        result = VariantServer.step(config, self._state, event)
        transition = Transition(result.state, tuple(result.outputs))  # they may be a generator
        if self.has_own_entries:
            VariantServer.require_copies(self._state, event, transition)
        return transition

    def _carry_out(self, transition: Transition) -> list[Json]:
        self._state = transition.state
        self._applied = [
            {"index": each.index, **_shown(each.entry)}
            for each in transition.outputs
            if isinstance(each, Apply)
        ]
        for each in [each for each in transition.outputs if isinstance(each, Restore)]:
            self.conditions.require_restore_first(transition)
            self._restored = {"index": each.index, "term": each.term}
        return [self._sent(each.message) for each in transition.outputs if isinstance(each, Send)]

    def _sent(self, message: Any) -> Json:
        if message.source != self._id or message.destination not in self._servers:
            raise ValueError("a message must be from its sender, to a server of the cluster")
        self.conditions.require_value(message, self.value_fields)
        return _described(message, self._node_of(message.destination))

    def _node_of(self, server: int) -> int:
        """The checker's number for the server that has this id."""
        return server


def _timer_of_role(state: NodeState) -> object:
    """The timer that ``state`` asks for. A variant may set these fields without the feature."""
    role = state.role
    if isinstance(role, Follower) and role.in_contact:
        return ContactLost()
    return TransferTimeout() if isinstance(role, Leader) and role.transferee is not None else None


def _role_name(state: NodeState) -> str:
    name = role_name(state.role)
    return "follower" if name == "pre_candidate" else name


def _shown(entry: Entry) -> Json:
    # `entries` relies on ``==``, so that must compare all that an entry holds.
    if entry.members is not None or type(entry) not in VariantServer.value_fields:
        what = "an entry has members, or is no frozen dataclass that compares all its fields"
        raise VariantServer.conditions.UnprovableOutput(what)
    return {"term": entry.term, "command": entry.payload}


def _described(message: Any, node: int) -> Json:
    """A subclass counts as its base. By the rules, no other message permits anything."""
    payload = base64.b64encode(pickle.dumps(message)).decode()
    for kind, names in _READ_BY_THE_RULES:
        if isinstance(message, kind):
            fields = {name: getattr(message, name) for name in names}
            if isinstance(message, AppendEntries):
                fields["entries"] = [_shown(entry) for entry in message.entries]
            return sent(node, kind.__name__, payload, **fields)
    fields = {"term": message.term} if hasattr(message, "term") else {}
    return sent(node, f"variant.{type(message).__name__}", payload, **fields)


@cache
def _module(place: str) -> ModuleType:
    if not place.endswith(".py"):
        return import_module(place)
    name = f"variant_{_module.cache_info().misses}"  # by which `pickle` finds its classes
    found = spec_from_file_location(name, place)
    assert found
    assert found.loader
    module = sys.modules[name] = module_from_spec(found)
    found.loader.exec_module(module)
    return module


def _function(name: str) -> Any:
    place, _, path = name.rpartition(":")
    return reduce(getattr, path.split("."), _module(place))


def load(place: str, step: str, *replaced: str) -> None:
    """Let `VariantServer` run the variant of the module or file ``place``."""
    own = [*map(_function, replaced[1::2] or [step])]
    variant, classes = find_variant(own, place, named=vars(_module(place)))
    _function(step)  # so that all modules which import an original are loaded
    if replaced:
        # Imported here, since a program that needs no mutant starts much sooner.
        from model_check.raft.mutants.mutant import Substitution

        for each in [Substitution(*map(_function, it)) for it in batched(replaced, 2, strict=True)]:
            each.put()
    VariantServer.step = _function(step)
    VariantServer.initial = variant.initial or NodeState()
    VariantServer.timers = {f"timer-{n}": each for n, each in enumerate(variant.timers, start=1)}
    VariantServer.classes = [each.__name__ for each in classes]
    VariantServer.has_own_entries = bool(Entry.__subclasses__())
    # The prover follows no module of `model_check`, but it follows a file.
    VariantServer.cold = _function(f"{crash.__file__}:cold")
    VariantServer.require_copies = _function(f"{entries.__file__}:require_copies")
    VariantServer.conditions = _module(outputs.__file__)
    ours = [it for each in (messages, types) for it in vars(each).values() if isinstance(it, type)]
    VariantServer.value_fields = outputs.value_fields([*ours, *classes])


if __name__ == "__main__":
    load(*sys.argv[2:])
    serve(sys.argv[1], VariantServer)
