"""The steps of a node, each computed once. Short random runs repeat most of their steps."""

from dataclasses import replace

from model_check.raft.system import RaftNode, change_requests, environment_events, extension_events
from raft_ref import Appended
from raft_ref.reconfiguration import handle_change_request


class QuickChangesNode(RaftNode):
    """The core with changing members. To list the changes that a leader accepts, it asks only
    their handler. `RaftNode` takes a whole step for each request, as a mutant requires."""

    def events(self, node, state):
        yield from environment_events(self.bounds, node, state)
        yield from extension_events(self.bounds, node, state)
        for request in change_requests(self.bounds, state):
            (answer,) = handle_change_request(self._configs[node], state, request).outputs
            if isinstance(answer, Appended):
                yield request


class RememberedNode:
    """A node whose equal states, events and messages are one object. They are looked up by their
    identity, since to hash a state takes a good part of the time of a step."""

    def __init__(self, node):
        self._node, self.count, self.is_restart = node, node.count, node.is_restart
        self._values, self._events, self._outcomes, self._arrivals = {}, {}, {}, {}

    def _one(self, value):
        return self._values.setdefault(value, value)

    def initial(self, server):
        return self._one(self._node.initial(server))

    def events(self, server, state):
        key = server, id(state)
        if key not in self._events:
            self._events[key] = tuple(map(self._one, self._node.events(server, state)))
        return self._events[key]

    def arrival(self, message):
        return self._arrivals[id(message)]

    def outcomes(self, server, state, event):
        key = server, id(state), id(event)
        found = self._outcomes.get(key)
        if found is None:
            outcomes = self._node.outcomes(server, state, event)
            found = self._outcomes[key] = tuple(map(self._outcome, outcomes))
        return found

    def _outcome(self, outcome):
        messages = tuple(map(self._one, outcome.messages))
        for each in messages:
            if id(each) not in self._arrivals:
                self._arrivals[id(each)] = self._node.arrival(each)
        return replace(outcome, state=self._one(outcome.state), messages=messages)
