"""A law on several sums over servers: each is made of the regions of one Venn diagram.

Conditions such as "is in the set A" cut the servers into regions, and a sum takes a region whole or
not at all. A server that a condition names, as in ``k == 1``, is in no region, and counts alone.
"""

from collections.abc import Iterable, Iterator
from itertools import chain, product

from model_check.proof.interpreter import terms
from model_check.proof.interpreter.binders import exists, only_value, rebuilt, substitute, subterms
from model_check.proof.interpreter.terms import FALSE, SERVERS, TRUE, ZERO, Sym, conjunction, ite

MOST_CONDITIONS = 7


def law_of_regions(formula: Sym) -> Sym:
    """A formula that holds for all inputs if its new constants are the sizes of the regions. No sum
    takes an infinite region, whose constant may be 1. Use one such law in a query, at most."""
    key = terms.variable(SERVERS)
    binders = {
        each: [substitute(it, {each.args[0]: key}) for it in each.args[1:]]
        for each in subterms([formula], lambda _: True)
        if each.op in terms.BINDERS and not each.free and terms.domain_of(each.args[0]) == SERVERS
    }
    sums = {each: parts for each, parts in binders.items() if each.op == "total"}
    every, atoms = (_atoms(key, chain(*it.values())) for it in (binders, sums))
    # ``named`` has the conditions such as ``k == 1``, with their server. The others cut regions.
    # Beyond the limits, the law is simply true.
    named = {it: value for it in every if (value := only_value(key, it)) is not None}
    conditions = [it for it in dict.fromkeys(atoms) if it not in named]
    if len(conditions) > MOST_CONDITIONS or not all(it.is_bool for it in conditions):
        return TRUE
    laws = []
    # Each sum is the share of the named servers, each counted once, plus that of each region.
    values = dict.fromkeys(sums, ZERO)
    is_other = TRUE
    for server in named.values():
        for each, (holds, amount) in sums.items():
            values[each] += substitute(ite(is_other & holds, amount, ZERO), {key: server})
        is_other &= ~key.equals(server)
    for number, truths in enumerate(product((TRUE, FALSE), repeat=len(conditions))):
        region = dict(zip(conditions, truths, strict=True))
        size = terms.SymFunction(f"size of region {number}")()
        is_within = conjunction(it if truth is TRUE else ~it for it, truth in region.items())
        laws += [size >= 0, (size > 0).equals(exists(key, is_within & is_other))]
        for each, parts in sums.items():
            holds, amount = (_within(region | dict.fromkeys(named, FALSE), key, it) for it in parts)
            if amount.op != "number":
                return TRUE
            values[each] += ite(holds, size * amount.data, ZERO)
    return conjunction((*laws, *(each.equals(value) for each, value in values.items())))


def _atoms(key: Sym, parts: Iterable[Sym]) -> Iterator[Sym]:
    for each in (it for it in parts if key in it.free):
        yield from _atoms(key, each.args) if each.op in ("and", "not", "ite", "sum") else [each]


def _within(region: dict[Sym, Sym], key: Sym, term: Sym) -> Sym:
    if term in region or key not in term.free:
        return region.get(term, term)
    return rebuilt(term, [_within(region, key, it) for it in term.args])
