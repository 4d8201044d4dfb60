"""The meaning of the formulas of `spec.proof` in an interpreted step.

It is the counterpart of `spec.proof.interpretation` for symbolic values. A server is a member of
the configuration. "All members of some quorum have a property" becomes "the servers with that
property are a quorum": a majority, or one of the code's own `quorums`. If the members change, the
formulas are those of `spec.proof.extended` with a synchronous disk, and the count is over the
voters that a formula names.

A set that the code counts is a quorum by definition, so the translation implies the formula. Only
COMMIT-CURRENT-TERM also assumes a quorum, and COMMIT-QUORUM proves that one. Reads are confirmed by
majorities, for which both directions hold.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from functools import cache, partial
from typing import Any

from model_check.proof.core.configurations import all_voting, is_quorum
from model_check.proof.core.views import (
    NO_ENTRY,
    ConfigView,
    ServerView,
    entry_at,
    is_a,
    items,
    term,
)
from model_check.proof.interpreter.binders import earliest, exists, substitute
from model_check.proof.interpreter.comparison import equal
from model_check.proof.interpreter.merging import merge
from model_check.proof.interpreter.sequences import by_cases, length
from model_check.proof.interpreter.terms import (
    FALSE,
    INDEXES,
    SERVERS,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    conjunction,
    ite,
    term_of,
    variable,
)
from model_check.proof.interpreter.values import SymObject, SymValue
from raft_ref import events, types
from raft_ref.messages import AppendEntries
from spec.proof import vocabulary
from spec.proof.extended.vocabulary import is_quorum_of
from spec.proof.logic.formulas import OPERATORS, And, Expr, constant, is_number, subexpressions
from spec.proof.step import ANY_STEP, SymbolicServer
from spec.proof.vocabulary import KINDS, SCALARS

type Meanings = Mapping[str, Callable[..., Any]]
"""By the name of a constant or function: its value for given arguments."""

SAME_ENTRIES = "are the same entries"
"""The name under which the equality of entries may be given another meaning."""

_ARGUMENT = constant("argument", "Int")
_KINDS = {vocabulary.is_electing.name: "elect", vocabulary.is_confirming.name: "confirm"}


class StepTranslation:
    """Gives expressions their values."""

    def __init__(self, config: ConfigView, meanings: Meanings) -> None:
        self.config = config
        self.meanings = meanings

    def extended(self, meanings: Meanings) -> StepTranslation:
        """This translation, with more symbols or other meanings."""
        return StepTranslation(self.config, {**self.meanings, **meanings})

    def of(self, expr: Expr, bound: Mapping[str, Any] | None = None) -> Any:
        """A term; or an object, for an entry or a message."""
        bound = bound or {}
        if expr.bound:
            return self._quantified(expr, bound)
        if expr.head == "and" and (quorums := _quorums_in(expr)):
            (only,) = quorums  # it says how the statement on its members counts them
            others = And(*(each for each in expr.arguments if each is not only))
            quorum = only.arguments[0]
            assert _majorities_in(others, quorum) == list(subexpressions(others)).count(quorum) == 1
            return self.of(others, {**bound, quorum.head: self._counter(only, bound)})
        if expr.head == "=" and expr.arguments[0].sort == "Entry":
            are_same = self.meanings.get(SAME_ENTRIES, equal)
            return are_same(*(self.of(each, bound) for each in expr.arguments))
        if expr.head in OPERATORS:
            return _operation(expr.head, [partial(self.of, each, bound) for each in expr.arguments])
        # What remains is a bound variable, a literal, or a symbol with a meaning.
        if expr.head in bound:
            return bound[expr.head]
        if is_number(expr) or expr.head in ("true", "false"):
            return term_of(int(expr.head) if expr.sort == "Int" else expr.head == "true")
        return self.meanings[expr.head](*(self.of(each, bound) for each in expr.arguments))

    def function(self, source: Any) -> Callable[..., Any]:
        """The meaning of an expression, or of a function from one expression to another. Earlier
        arguments, which name the acting server, are ignored."""
        if isinstance(source, Expr):
            return cache(lambda *_: self.of(source))
        body = source(_ARGUMENT)
        return cache(lambda *arguments: self.of(body, {_ARGUMENT.head: arguments[-1]}))

    def paired(self, symbols: Any, values: Any) -> dict[str, Callable[..., Any]]:
        """For two dataclasses of one class: each symbol of the first means the expression that the
        second has in its place."""
        return {name: self.function(value) for name, value in _pairs(symbols, values)}

    def _counter(self, kind: Expr, bound: Mapping[str, Any]) -> Callable[..., Sym]:
        """The test for the quorums that one of `_quorums_in` means."""
        if kind.head in _KINDS:
            return partial(self.config.is_quorum, _KINDS[kind.head])
        return lambda holds: is_quorum(self.of(kind.arguments[1], bound), holds)

    def _quantified(self, expr: Expr, bound: Mapping[str, Any]) -> Sym:
        (body,) = expr.arguments
        (own, *others) = expr.bound
        if others:
            body = Expr("Bool", expr.head, (body,), tuple(others))
        # "Some quorum whose members all ..." becomes a count, further down. The assertion checks
        # that the formula uses the quorum in no other way.
        if own.sort == "Quorum":
            assert expr.head == "exists"
            uses = list(subexpressions(body)).count(own) - len(_quorums_in(body))
            assert _majorities_in(body, own) == uses == 1
            result: Sym = self.of(body, bound)
            return result
        if (holds := _of_all_members(expr)) is not None:
            count: Callable[..., Sym] | None = bound.get(body.arguments[0].arguments[1].head)
            assert count or not self.config.may_change
            count = count or partial(self.config.is_quorum, "commit")
            return count(lambda it: self.of(holds, {**bound, own.head: it}))
        key = variable({"Node": SERVERS, "Int": INDEXES}[own.sort])
        within = self.config.is_server(key) if own.sort == "Node" else TRUE
        result = self.of(body, {**bound, own.head: key})
        if expr.head == "exists":
            return exists(key, within & result)
        return ~exists(key, within & ~result)


def _quorums_in(expr: Expr) -> list[Expr]:
    """The conjuncts that call a set a quorum of some kind, or of some voters."""
    conjuncts = expr.arguments if expr.head == "and" else ()
    return [each for each in conjuncts if each.head in (*_KINDS, is_quorum_of.name)]


def _of_all_members(expr: Expr) -> Expr | None:
    """The statement of a formula about each member of a majority, if it is of that form."""
    match expr:
        case Expr(
            head="forall", bound=(own,), arguments=(Expr(head="=>", arguments=(one, holds)),)
        ):
            is_membership = one.head == vocabulary.is_member.name and one.arguments[0] == own
            return holds if is_membership else None
        case _:
            return None


def _majorities_in(expr: Expr, quorum: Expr) -> int:
    """The number of conjuncts that say something of all members of ``quorum``. If that is its only
    use, the quantifier over it can be moved there."""
    if expr.head == "and":
        return sum(_majorities_in(each, quorum) for each in expr.arguments)
    return int(_of_all_members(expr) is not None and quorum in subexpressions(expr))


def _operation(head: str, operands: list[Callable[[], Any]]) -> Any:
    """Operands that do not matter are not translated: they may have no meaning."""
    if head in ("and", "or"):
        parts = []
        for operand in operands:
            parts.append(operand() if head == "and" else ~operand())
            if parts[-1] is FALSE:
                break
        return conjunction(parts) if head == "and" else ~conjunction(parts)
    first = operands[0]()
    if head == "=>":
        return TRUE if first is FALSE else first.implies(operands[1]())
    if head == "ite":
        if first is TRUE or first is FALSE:
            return operands[1 if first is TRUE else 2]()
        return merge(first, operands[1](), operands[2]())
    return ~first if head == "not" else _BINARY[head](first, operands[1]())


_BINARY: dict[str, Callable[[Any, Any], Sym]] = {
    "=": equal,
    "<=": Sym.__le__,
    "<": Sym.__lt__,
    "+": Sym.__add__,
    "-": Sym.__sub__,
}


def _pairs(symbols: Any, values: Any) -> Iterator[tuple[str, Any]]:
    """Yield the name of each symbol in ``symbols``, with what ``values`` has in its place."""
    if callable(symbols) or isinstance(symbols, Expr):
        expr = symbols if isinstance(symbols, Expr) else symbols(_ARGUMENT)
        if expr.head not in ("true", "false", *OPERATORS) and not is_number(expr):
            yield expr.head, values
    elif is_dataclass(symbols):
        for each in fields(symbols):
            yield from _pairs(getattr(symbols, each.name), getattr(values, each.name))


# --- the symbols of a step -----------------------------------------------------------------------


@cache
def _undefined(name: str, is_bool: bool = False) -> Sym:
    """The value of a field that a message lacks, which may be anything."""
    return SymFunction(f"undefined {name}", is_bool)()


def _scalar(name: str, message: SymObject | None) -> SymValue:
    if message is None or name not in message.fields:
        return _undefined(name, SCALARS[name].type is bool)
    return message.fields[name]


def _kind(message: SymObject | None) -> Sym:
    """The rules allow messages of further kinds, and say only that they are routed."""
    if message is None:
        return _undefined("kind")
    return term_of(KINDS.index(message.kind) if message.kind in KINDS else len(KINDS))


def _last_new_index(message: SymObject | None) -> Sym:
    if message is None or message.kind is not AppendEntries:
        return _undefined("last_new_index")
    return term(message, "prev_log_index") + length(items(message, "entries"))


def _sent_entry(message: SymObject | None, index: Sym) -> SymValue:
    if message is None or message.kind is not AppendEntries:
        return NO_ENTRY
    return entry_at(items(message, "entries"), term(message, "prev_log_index"), index)


def _names_other_members(config: ConfigView, message: SymObject) -> Sym:
    own = all_voting(config)
    named = message.fields.get("members")
    return ~by_cases(named, lambda each: TRUE if each is None else equal(each, own))


def _of_server(symbols: SymbolicServer, server: ServerView) -> Meanings:
    """The meanings of the symbols for a server's state. A pre-candidate counts as a follower."""
    leads = is_a(server.role, types.Leader)
    stands = is_a(server.role, types.Candidate)
    follower, candidate, leader = (
        term_of(int(each.head))
        for each in (vocabulary.FOLLOWER, vocabulary.CANDIDATE, vocabulary.LEADER)
    )
    values = {
        symbols.current_term: server.term,
        symbols.has_voted: server.has_voted,
        symbols.voted_for: server.vote,
        symbols.role: ite(leads, leader, ite(stands, candidate, follower)),
        symbols.log.length: server.last,
        symbols.log.base: server.base,
        symbols.log.base_term: server.base_term,
        symbols.commit_index: server.commit,
    }
    return {**constants(values), symbols.log.at(_ARGUMENT).head: cache(server.entry)}


def constants(values: Mapping[Expr, object]) -> Meanings:
    """The meanings of some constants."""
    return {name.head: partial(lambda it: it, value) for name, value in values.items()}


def of_step(
    config: ConfigView,
    before: ServerView,
    event: SymObject | None,
    after: ServerView,
    further: Meanings,
) -> StepTranslation:
    """The symbols of `ANY_STEP`, but for its evidence and its output; and ``further`` ones."""
    kind = event and event.kind
    symbols = ANY_STEP.event
    values = {
        ANY_STEP.server: config.id,
        symbols.is_timeout: term_of(kind is events.ElectionTimeout),
        symbols.is_restart: term_of(kind is events.Restart),
        symbols.is_receipt: term_of(kind is events.Receive),
        symbols.message: event and event.fields.get("message"),
    }
    meanings: dict[str, Callable[..., Any]] = {
        **{name: partial(_scalar, name) for name in SCALARS},
        vocabulary.message_term.name: partial(_scalar, "term"),
        vocabulary.kind.name: _kind,
        vocabulary.last_new_index.name: _last_new_index,
        vocabulary.sent_entry.name: _sent_entry,
        vocabulary.names_other_members.name: partial(_names_other_members, config),
        vocabulary.entry_term.name: lambda entry: term(entry, "term"),
        vocabulary.is_majority_alone.name: lambda server: config.is_majority(server.equals),
        **constants(values),
        **_of_server(ANY_STEP.before, before),
        **_of_server(ANY_STEP.after, after),
        **further,
    }
    translation = StepTranslation(config, meanings)
    keeps_log = And(ANY_STEP.keeps_base, ANY_STEP.keeps_entries)
    meanings[ANY_STEP.keeps_log.head] = translation.function(keeps_log)
    meanings[ANY_STEP.first_removed.head] = cache(partial(_first_removed, translation, before))
    return translation


def _first_removed(translation: StepTranslation, before: ServerView) -> Sym:
    """The first index whose entry the step removes; one past the old log if there is none."""
    index = variable(INDEXES)
    removes = translation.function(ANY_STEP.removes)(index)
    first = earliest(index, removes)
    return ite(substitute(removes, {index: first}), first, before.last + 1)


def of_output(output: SymObject | None) -> Meanings:
    """The symbols of the output of `ANY_STEP`. The message of a `Send` is of one kind."""
    kind = output and output.kind
    symbols = ANY_STEP.output
    given = output.fields if output else {}
    return constants(
        {
            symbols.is_send: term_of(kind is events.Send),
            symbols.is_apply: term_of(kind is events.Apply),
            symbols.is_restore: term_of(kind is events.Restore),
            symbols.is_answer: term_of(kind is events.ReadReady),
            symbols.message: given.get("message"),
            symbols.index: given.get("index", ZERO),
            symbols.entry: given.get("entry", NO_ENTRY),
        }
    )
