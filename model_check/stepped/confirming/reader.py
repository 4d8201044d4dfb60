"""Translates an adapter's replies into the states and steps of its servers.

A `StepReader` is built from the reply to ``init``, and so knows the initial states and the fields
that the adapter hides. `read` turns a reply into an `AdapterStep`, and rejects a state that has the
fingerprint of another known state. `taken` serves searches: it causes an event, and caches the
translation of the reply. `step_in` reads a reply without a reader, and trusts no fingerprint.
"""

from collections.abc import Hashable
from dataclasses import replace
from functools import lru_cache
from typing import get_args

from model_check.encoding.cache import BoundedCache
from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import AdapterMessage
from model_check.stepped.confirming.step import AdapterStep, monitored_step, outcome_of
from model_check.stepped.describe import describe_log
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.configurations import require_initial_voters
from model_check.stepped.protocol.declarations import OptionalName, StateField
from model_check.stepped.protocol.observed import (
    NO_READS,
    AdapterEvent,
    AdapterOutcome,
    Arrival,
    ObservedState,
    adapter_message,
)
from model_check.stepped.protocol.replies import EventReply, InitOk
from model_check.stepped.protocol.reported_outputs import (
    late_messages,
    reported_continuation,
    reported_outputs,
    reported_store,
    reported_timer,
)
from model_check.stepped.protocol.reported_state import observed_state
from model_check.stepped.protocol.settings import ChosenSettings, RunSettings
from raft_ref import NodeId, role_name
from raft_ref.features import MEMBERSHIP, events_of
from spec.describe import members_text
from spec.monitor.run import MonitoredStep

_OBSERVABLE = frozenset[str]({*get_args(StateField), *get_args(OptionalName)})
_TAKEN: BoundedCache[Hashable, tuple[tuple[AdapterOutcome, MonitoredStep], object]] = BoundedCache(
    most=1 << 20
)
"""Translated steps, each with the objects whose `id` is in its key, so that they stay alive."""


@lru_cache(maxsize=1 << 8)
def _shared(names: frozenset[str]) -> frozenset[str]:
    """Return one shared object for equal sets, so that cache lookups compare them by identity."""
    return names


class StepReader:
    """Reads the replies of an adapter that has answered ``init``, from any of its processes."""

    def __init__(self, init: InitOk, chosen: ChosenSettings = ()) -> None:
        self.init = init
        self.servers = len(init.states)
        self._provided = _shared(init.provided)
        self._harmless = frozenset(init.harmless_kinds)
        self.custom = init.custom
        wanted = _OBSERVABLE.union(events_of(init.features))
        self.hidden: frozenset[str] = wanted - self._provided | {"last_applied"}
        """The fields of states and replies that the adapter does not give, and the events of its
        features that it cannot cause."""
        self.initial = tuple(
            observed_state(
                each.state, each.fingerprint, self._provided, self._harmless, custom=self.custom
            )
            for each in init.states
        )
        if init.settings:
            values = tuple(setting.in_force for setting in init.settings)
            settings = RunSettings(chosen, values, frozenset(init.features), self.hidden)
            self.initial = tuple(replace(state, settings=settings) for state in self.initial)
        self._forget()

    def _forget(self) -> None:
        """Forget all states but the initial states."""
        self._states: dict[tuple[NodeId, str], ObservedState] = {
            (node, state.fingerprint): state for node, state in enumerate(self.initial, start=1)
        }
        """The known states by server and fingerprint. Only the subclass `Table` adds more."""

    @staticmethod
    def of(adapter: Adapter, cluster: Cluster) -> StepReader:
        """The reader for a process that has just been started. On an error, the process is ended.

        Raises:
            AdapterFailed: if the adapter has violated the protocol at ``init``.
        """
        try:
            reader = StepReader(cluster.init, cluster.settings or ())
            if not MEMBERSHIP.isdisjoint(cluster.init.features):
                require_initial_voters(
                    [each.log for each in reader.initial], adapter.initial_voters
                )
        except AdapterProtocolError as error:
            cluster.close()
            when = "at init" if cluster.age is None else f"at a reset to {cluster.age}"
            raise cluster.failed(f"{when}: {error}", cluster.init) from None
        except BaseException:
            cluster.close()
            raise
        return reader

    def read(self, node: NodeId, reply: EventReply) -> AdapterStep:
        """The step of ``node`` in ``reply``.

        Raises:
            AdapterProtocolError: if the reply violates the protocol, or gives the fingerprint of
                another state.
        """
        state = observed_state(
            reply.state, reply.fingerprint, self._provided, self._harmless, custom=self.custom
        )
        known = self._states.get((node, state.fingerprint))
        if known is not None:
            if known != state:
                raise AdapterProtocolError(
                    f"two different states of server {node} have the same fingerprint: "
                    f"{_describe(known)}, and {_describe(state)}"
                )
            state = known
        messages = self._interned([adapter_message(part, node) for part in reply.messages])
        broken = self.custom.broken(reply.broken) if reply.broken else ()
        return AdapterStep(
            state,
            messages,
            *reported_outputs(reply, self._provided),
            broken=broken,
            timer=reported_timer(reply, self._provided),
            continues=reported_continuation(reply, node),
            late=late_messages(reply),
            store=reported_store(reply, self._provided),
        )

    def _interned(self, messages: list[AdapterMessage]) -> tuple[AdapterMessage, ...]:
        """Return ``messages`` as they are, since a long run has many large messages. The subclass
        `Table` shares equal messages."""
        return tuple(messages)

    def read_from(self, cluster: Cluster, node: NodeId, reply: EventReply) -> AdapterStep:
        """Like `read`, but an invalid ``reply`` raises the error of ``cluster``, which quotes it.

        Raises:
            AdapterFailed: if the reply violates the protocol.
        """
        try:
            return self.read(node, reply)
        except AdapterProtocolError as error:
            raise cluster.failed(str(error), reply) from None

    def taken(
        self,
        cluster: Cluster,
        node: NodeId,
        before: ObservedState,
        event: AdapterEvent,
        reply: EventReply | None = None,
    ) -> tuple[AdapterOutcome, MonitoredStep]:
        """Cause ``event``, unless its ``reply`` is given. Return the outcome, and the step for the
        rules.

        The server always takes the step. Only the translation of a repeated reply is cached.

        Raises:
            AdapterFailed, StepFailed: as `Cluster.perform`, `read_from` and `outcome_of` do.
        """
        if reply is None:
            (reply,) = cluster.perform(node, (event,), from_start=False)
        # Two replies share a state object only if their lines differ in `in_reply_to` alone.
        cause = id(event.message) if isinstance(event, Arrival) else event
        key = self, node, id(before), cause, id(reply.state)
        if (known := _TAKEN.get(key)) is not None:
            return known[0]
        learnt = self.read_from(cluster, node, reply)
        after = learnt.state
        if after is not before and after.fingerprint == before.fingerprint and after == before:
            # Searches test `after is before` for an idle step, even if a cache has lost the state.
            learnt = replace(learnt, state=before)
        outcome = outcome_of(before, event, learnt, self.servers, reply.notes)
        both = outcome, monitored_step(node, before, event, outcome.state, outcome.outputs)
        _TAKEN.add(key, (both, (event, reply.state)), size=128 + len(after.log.entries))
        return both


def _describe(state: ObservedState) -> str:
    role = role_name(state.role)
    reads = "" if state.reads == NO_READS else f", reads {state.reads.as_data()}"
    members = "" if state.members is None else f", {members_text(state.members)}"
    return (
        f"{role} of term {state.current_term}, voted for {state.voted_for}, "
        f"log {describe_log(state.log)}, commit {state.commit_index}{reads}{members}"
    )


def step_in(reply: EventReply, node: NodeId, cluster: Cluster) -> AdapterStep:
    """The step in a reply of the last exchange, without trusting its fingerprint.

    Raises:
        AdapterFailed: if the reply violates the protocol.
    """
    provided = cluster.init.provided
    custom = cluster.init.custom
    try:
        return AdapterStep(
            observed_state(
                reply.state,
                reply.fingerprint,
                provided,
                frozenset(cluster.init.harmless_kinds),
                custom=custom,
            ),
            tuple(adapter_message(part, node) for part in reply.messages),
            *reported_outputs(reply, provided),
            broken=custom.broken(reply.broken),
            timer=reported_timer(reply, provided),
            continues=reported_continuation(reply, node),
            late=late_messages(reply),
            store=reported_store(reply, provided),
        )
    except AdapterProtocolError as error:
        raise cluster.failed(str(error), reply) from None
