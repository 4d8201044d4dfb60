"""The vocabulary in which the lemmas on progress (`election`, `replication`) speak of a step.

A `ProgressStep` wraps the result of running the Raft core symbolically, for one role and one kind
of event. Its methods, such as ``receives`` and ``sends``, return formulas for a solver, not
booleans.
"""

from collections.abc import Callable

from model_check.proof.core.cases import InterpretedCase
from model_check.proof.core.views import ServerView, for_outputs, is_a, term
from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, SymFunction, term_of
from model_check.proof.interpreter.values import SymObject
from raft_ref import ElectionTimeout, Leader, ResetElectionTimer, Restart

type MessageClaim = Callable[[SymObject], Sym]


def unknown(name: str) -> Sym:
    """A number about which a lemma assumes only what it states, so that it holds for all."""
    return SymFunction(name, is_ghost=True)()


def leads(server: ServerView) -> Sym:
    """Whether a server is leader."""
    return is_a(server.role, Leader)


class ProgressStep:
    """The steps of a server with one role, on events of one kind."""

    def __init__(self, interpreted: InterpretedCase) -> None:
        self.config = interpreted.config
        self.before = interpreted.before
        self.after = interpreted.after
        self.event = interpreted.event
        self.returns = interpreted.returns
        self._message = interpreted.message
        self._outputs = interpreted.outputs
        self.starts_election = self.is_on(ElectionTimeout) & ~leads(self.before)
        """Whether the event is an election timeout. That of a leader does not count."""
        self.is_restart = self.is_on(Restart)
        self.resets_timer = ~for_outputs(
            self._outputs, lambda each: term_of(each.kind is not ResetElectionTimer)
        )

    def is_on(self, kind: type) -> Sym:
        """Whether the event is of this kind."""
        return term_of(self.event.kind is kind)

    def receives(self, kind: type, holds: MessageClaim) -> Sym:
        """Whether the event is a message of this kind, for which ``holds``. `object` is any."""
        message = self._message
        return holds(message) if message and issubclass(message.kind, kind) else FALSE

    def sends_only(self, holds: MessageClaim) -> Sym:
        """Whether ``holds`` for each message that the step sends."""

        def is_allowed(output: SymObject) -> Sym:
            message = output.fields.get("message")
            return holds(message) if isinstance(message, SymObject) else TRUE

        return for_outputs(self._outputs, is_allowed)

    def sends(self, kind: type, receiver: Sym, holds: MessageClaim) -> Sym:
        """Whether the step sends such a message, with the server's term, for which ``holds``."""

        def is_wanted(message: SymObject) -> Sym:
            if message.kind is not kind:
                return FALSE
            is_current = term(message, "term").equals(self.after.term)
            return is_current & term(message, "destination").equals(receiver) & holds(message)

        return ~self.sends_only(lambda each: ~is_wanted(each))


type Lemma = Callable[[ProgressStep], Sym]
"""A claim about every step. The first sentence of its docstring says it in words."""
