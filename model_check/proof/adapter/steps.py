"""Takes one step of a user's server in the symbolic run, as the adapter's process would."""

from dataclasses import dataclass
from typing import Any, NamedTuple

from model_check.proof.adapter.host_calls import new_server
from model_check.proof.adapter.loading import Subject
from model_check.proof.adapter.plain_data import is_text, require_json
from model_check.proof.adapter.views import Entries, described_fields, entries_in, origin_in
from model_check.proof.interpreter.terms import Sym
from model_check.proof.symbolic.branches import Snapshot, reading_only
from model_check.proof.symbolic.descriptions import Compound, Constant, Description, Opaque, Rows
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import within
from model_check.proof.symbolic.heap import copy_described, described, element_of, items_of
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.scalars import decided, index_term
from model_check.proof.symbolic.unordered_lists import in_one_order


class SentMessage(NamedTuple):
    """A message that a step sends."""

    destination: int
    kind: str
    description: Compound
    """Its payload, and its `described_fields`."""


@dataclass(frozen=True, slots=True)
class StepResult:
    """All that a step has done."""

    server: Description
    sent: tuple[SentMessage, ...]
    applied: Entries
    restored: tuple[Sym, Sym] | None
    """The index and the term of a snapshot that the state machine has loaded."""
    reported: Description
    """The messages and the applied entries as the adapter has returned them, for the replay."""


def outputs_of(subject: Subject, server: Any, event: str, *arguments: object) -> tuple[Any, Any]:
    """Call an event's method and all that report on it, in the symbolic run or in plain Python.
    Return the messages, and the other fields of the adapter's reply."""
    messages = RUN.models.called(getattr(server, event), *arguments)
    with reading_only(Snapshot(messages).objects if RUN.is_on else ()):  # the host has copied them
        return messages, RUN.models.called(subject.adapter.library["_outputs"], server, event)


def reported(messages: Any, outputs: dict[str, Any]) -> tuple[Any, ...]:
    """The parts of a reply that the proof reads."""
    return messages, outputs.get("applied"), outputs.get("restored")


def started(subject: Subject, node: int) -> Description:
    """Make a server on the current path, and return its description."""
    server = new_server(subject.adapter.start, node, subject.nodes, subject.options[node])
    if "election_timer" in subject.declared["reports"]:
        RUN.models.called(server.election_timer_was_reset)
    return described(server)


def take_step(subject: Subject, server: Any, event: str, *arguments: object) -> StepResult:
    """Take a step on the current path."""
    returned, outputs = outputs_of(subject, server, event, *arguments)
    messages = in_one_order(returned)  # the network keeps no order
    if type(messages) not in (list, SymbolicList) or messages.__class__ is not list:
        RUN.refuse(f"the result of `{event}`", "It must be the list of the messages that are sent.")
    require_json(copy_described((returned, outputs)), f"the reply to `{event}`")
    sent = []
    for item in items_of(messages):
        if type(item) is not Rows:
            sent.append(_sent(item))
        elif RUN.decide(item.length > 0):  # the rules are on each message, so any one will do
            RUN.assume(within(position := RUN.fresh(), item.length))
            sent.append(_sent(element_of(item, position)))
    applied = outputs.get("applied")
    restored = outputs.get("restored")
    return StepResult(
        server=described(server),
        sent=tuple(sent),
        applied=Entries() if applied is None else entries_in(applied, "`applied`", has_index=True),
        restored=(index_term(restored["index"]), index_term(restored["term"]))
        if restored
        else None,
        reported=copy_described(reported(returned, outputs)),
    )


def _sent(message: Any) -> SentMessage:
    if "from" in message:  # the host would pass it on, but the proof takes the true sender
        RUN.refuse("a message that names its sender in `from`", "Make it with `sent`.")
    kind = decided(message["kind"])
    payload = copy_described(message["payload"])
    if isinstance(payload, Opaque) or message.get("late"):
        RUN.refuse(
            f"the payload of its {kind}",
            "Encode it with `json.dumps`, with `pickle.dumps` and `base64`, or with the `repr` of "
            "dataclasses. The proof does not follow a text that is built in another way.",
            origin_in(payload),
        )
    destination = decided(message["to"])
    if not (is_text(payload) and isinstance(kind, str) and type(destination) is int):
        RUN.refuse(
            f"a message whose payload or kind is no string, or whose `to` is no integer ({kind})",
            "Only JSON reaches the receiver. Encode the payload, as with `json.dumps`.",
        )
    fields = described_fields(kind, message["fields"])
    assert isinstance(fields, Compound | Constant)
    both = Compound(dict, ("payload", "fields"), (payload, fields))
    return SentMessage(destination, kind, both)
