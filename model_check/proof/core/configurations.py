"""Formulas that say who the members of a cluster are, given a symbolic log, and what a quorum is
(§6).

The members are those of the last configuration entry in the log. In the proof, the log has an
unknown length and unknown entries, so each function here returns a term for a solver, not a value.
An argument ``named`` is the members that an entry names, or None; ``holds`` is a formula about one
server.

The proof's goals are written with these functions. They do not call the core's own methods, since
those are being proved.
"""

from collections.abc import Callable
from functools import cache

from model_check.proof.core.views import ConfigView, ServerView, is_a, items, members, part, term
from model_check.proof.interpreter.binders import earliest, exists, for_all, substitute, total
from model_check.proof.interpreter.comparison import equal
from model_check.proof.interpreter.merging import merge
from model_check.proof.interpreter.sequences import by_cases, placed
from model_check.proof.interpreter.terms import (
    FALSE,
    INDEXES,
    SERVERS,
    TRUE,
    Sym,
    SymFunction,
    conjunction,
    disjunction,
    ite,
    linear,
    variable,
)
from model_check.proof.interpreter.values import (
    Stretch,
    SymObject,
    SymValue,
    options_of,
    set_of,
    substituted,
)
from raft_ref.types import Members

GROUPS = ("voters", "outgoing", "learners")
NOBODY = set_of(lambda _: FALSE)


def all_voting(config: ConfigView) -> SymObject:
    """The members of a log that names no configuration: all servers vote."""
    voters = part(config.value, "servers")
    return SymObject(Members, {"voters": voters, "outgoing": NOBODY, "learners": NOBODY})


def named_or(named: SymValue, otherwise: SymValue) -> SymValue:
    """The members ``named``, or ``otherwise`` where ``named`` is None."""
    for when, each in options_of(named):
        otherwise = otherwise if each is None else merge(when, each, otherwise)
    return otherwise


def is_configuration(entry: SymValue) -> Sym:
    """Whether an entry names members."""
    return is_a(part(entry, "members"), Members)


def is_joint(named: SymValue) -> Sym:
    """Whether the members ``named`` have outgoing voters."""
    outgoing = members(named, "outgoing")
    return exists(outgoing.key, outgoing.member)


def last_configuration(log: SymValue, until: Sym) -> tuple[Sym, SymValue]:
    """The index and the members of the last configuration entry up to an index; those of the base
    if there is none.

    Each part of the log is searched by itself. So logs that share a part share the terms for it,
    and solvers need not show that two searches, or two counts of voters, have the same result.
    """
    base = term(log, "snapshot_index")
    index = base
    named = part(log, "snapshot_members")
    for offset, each in placed(items(log, "entries")):
        own = base + 1 + offset
        entry = each.value
        is_found = each.when & is_configuration(entry)
        if isinstance(each, Stretch) and each.span is not None:
            # This part has any number of entries, one for each key. ``own`` becomes the index of
            # the entry at a key, and ``latest`` the greatest key with a configuration.
            (low, high) = each.span
            key = each.key
            last = own + high - low - 1
            own = own + key - low
            holds = each.guard & is_found & (TRUE if _is_natural(until - last) else own <= until)
            latest = {key: earliest(key, holds, -key)}
            is_found = substitute(holds, latest)
            own = substitute(own, latest)
            entry = substituted(entry, latest)
        else:
            is_found &= own <= until
        if is_found is not FALSE:
            index = ite(is_found, own, index)
            named = merge(is_found, _if_named(part(entry, "members")), named)
    return index, named


def _if_named(named: SymValue) -> SymValue:
    return next((each for _, each in options_of(named) if each is not None), None)


def _is_natural(number: Sym) -> bool:
    """Whether a number is plainly at least 0, as a sum of indicators is."""
    constant, factors = linear(number)
    return constant >= 0 and all(
        factor > 0 and each.op == "ite" and all(map(_is_natural, each.args[1:]))
        for each, factor in factors.items()
    )


def members_in(config: ConfigView, log: SymValue, index: Sym) -> SymValue:
    """The members that a log defines as of an index."""
    return named_or(last_configuration(log, index)[1], all_voting(config))


def members_in_force(config: ConfigView, server: ServerView) -> SymValue:
    """The members by which a server counts."""
    return members_in(config, server.log, ite(config.on_apply, server.applied, server.last))


def is_quorum(voters: SymValue, holds: Callable[[Sym], Sym]) -> Sym:
    """Whether ``holds`` for a majority of the voters, and of any outgoing voters."""
    server = variable(SERVERS)
    new, old = (members(voters, name).has(server) for name in ("voters", "outgoing"))
    of_new, of_old = (
        total(server, it & holds(server)) * 2 > total(server, it) for it in (new, old)
    )
    return of_new & exists(server, old).implies(of_old)


def has_quorum(config: ConfigView, server: ServerView, holds: Callable[[Sym], Sym]) -> Sym:
    """Whether ``holds`` for a quorum of the members in force at a server."""
    if not config.may_change:
        return config.is_majority(holds)
    return is_quorum(members_in_force(config, server), holds)


def have_same_voters(config: ConfigView, one: ServerView, other: ServerView) -> Sym:
    """Whether two servers count the same quorums."""
    if one is other or not config.may_change:
        return TRUE
    first, second = (members_in_force(config, each) for each in (one, other))
    return conjunction(equal(part(first, it), part(second, it)) for it in ("voters", "outgoing"))


def are_servers(config: ConfigView, named: SymValue) -> Sym:
    """Whether the members ``named`` are None, or all among the servers."""

    def is_known(each: SymValue, server: Sym) -> Sym:
        is_member = disjunction(members(each, name).has(server) for name in GROUPS)
        return is_member.implies(config.is_server(server))

    return by_cases(
        named,
        lambda each: TRUE if each is None else for_all(SERVERS, lambda it: is_known(each, it)),
    )


# --- the equality of entries ---------------------------------------------------------------------


def are_same_entries(one: SymValue, other: SymValue) -> Sym:
    """``one == other``, without quantifiers where that is possible.

    The configurations among the inputs can be numbered so that exactly the equal ones have the same
    number. Solvers are told nothing about these numbers, so a proof holds for that numbering, too.
    """
    if one is other:
        return TRUE

    def are_same(first: SymValue, second: SymValue) -> Sym:
        numbers = _number_of(first), _number_of(second)
        if numbers[0] is None or numbers[1] is None:
            return equal(first, second)
        return numbers[0].equals(numbers[1])

    assert isinstance(one, SymObject)
    result = by_cases(
        part(one, "members"),
        lambda first: by_cases(part(other, "members"), lambda second: are_same(first, second)),
    )
    for name in one.fields:
        result &= TRUE if name == "members" else equal(part(one, name), part(other, name))
    return result


def _number_of(named: SymValue) -> Sym | None:
    """The number of a configuration that is, in any case, that of an entry among the inputs."""
    server = variable(SERVERS)

    # ``member`` must read this group of an input entry, or choose between such readings.
    def of(member: Sym, group: str) -> Sym | None:
        if member.op == "ite" and server not in member.args[0].free:
            then, otherwise = (of(each, group) for each in member.args[1:])
            is_known = then is not None and otherwise is not None
            return ite(member.args[0], then, otherwise) if is_known else None  # type: ignore[arg-type]
        if member.op != "apply" or member.data.domains != (INDEXES, SERVERS):
            return None
        owner, _, field = member.data.name.rpartition(".")
        is_plain = field == group and member.args[1] is server and server not in member.args[0].free
        return _numbering(owner)(member.args[0]) if is_plain else None

    if named is None:
        return None
    numbers = {of(members(named, name).has(server), name) for name in GROUPS}
    return numbers.pop() if len(numbers) == 1 else None


@cache
def _numbering(owner: str) -> SymFunction:
    return SymFunction(f"number of {owner}", domains=(INDEXES,))
