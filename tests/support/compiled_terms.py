"""The terms of the prover as Python source, which is many times faster than `Valuation`.

The source is made of the terms alone, as solvers get them, and knows nothing of the program that
was interpreted. A term without binders or variables is computed at once, and all others on demand.
"""

from bisect import bisect_left
from collections import Counter, defaultdict
from functools import cache
from itertools import count

from model_check.proof.interpreter.binders import limits, subterms
from model_check.proof.interpreter.evaluation import MOST_ITERATIONS
from model_check.proof.interpreter.sequences import as_dict
from model_check.proof.interpreter.terms import BINDERS, SERVERS, Sym, conjuncts, domain_of
from model_check.proof.interpreter.values import (
    TEXT_LENGTH,
    Single,
    SymChoice,
    SymObject,
    SymSequence,
    SymSet,
    SymText,
    children,
    number_of,
    text_of,
)

LONGEST_INLINED = 300
"""A longer expression gets a function of its own, so that the source stays linear in the terms."""


def _indented(lines):
    return [f"    {each}" for each in lines]


def _terms_in(value):
    return (
        [value]
        if isinstance(value, Sym)
        else [it for each in children(value) for it in _terms_in(each)]
    )


@cache
def _is_costly(term):
    is_carried = term.op == "apply" and term.data.recurrence is not None
    return is_carried or term.op in BINDERS or any(map(_is_costly, term.args))


class CompiledTerms:
    """Some formulas and a value, for any concrete arguments in place of the unknown ``inputs``."""

    def __init__(self, inputs, formulas, value):
        self._globals = {
            "bisect_left": bisect_left,
            "number_of": cache(number_of),
            "size_of": cache(lambda number: len(text_of(number) or "")),
            "memory": {},
        }
        self._numbers, self._names, self._texts = count(), {}, {}
        self._functions, self._eager, self._tables, self._unset = [], [], [], {}
        roots = subterms([*formulas, *_terms_in(value)], lambda _: True)
        self._uses = Counter(each for term in roots for each in term.args) + Counter(formulas)
        loading = [
            line for it, each in enumerate(inputs) for line in self._load(each, f"given[{it}]", ())
        ]
        truths = "".join(f"not not {self._of(each)}, " for each in formulas)
        matches = self._matches(value, "thing", ())
        eager = [each.partition(" = ")[0] for each in self._eager]
        own = ", ".join(["servers", *self._unset, *eager])
        body = [f"global {own}", "found = set()", *loading, "servers = sorted(found)", *self._eager]
        self._define("load(given)", [*body, f"return ({truths})"])
        self._define("matches(thing)", [f"return {matches}"])
        exec("\n".join(self._functions), self._globals)  # noqa: S102

    def truths(self, *arguments):
        """Whether each formula holds for these arguments."""
        for each in (self._globals["memory"], *self._tables):
            each.clear()
        self._globals.update(self._unset)
        return self._globals["load"](arguments)

    def is_value(self, thing):
        """Whether the value is ``thing``, with all its types, for the last arguments."""
        return self._globals["matches"](thing)

    def _name(self, key, prefix):
        if key not in self._names:
            self._names[key] = f"{prefix}{next(self._numbers)}"
        return self._names[key]

    def _constant(self, thing):
        self._globals[name := self._name(id(thing), "c")] = thing
        return name

    def _define(self, head, lines):
        self._functions += [f"def {head}:", *_indented(lines)]

    def _remembered(self, name, parameters, lines):
        """Define a function that runs ``lines`` once for given arguments. They set ``result``."""
        given = ", ".join(parameters)
        first = [f"result = memory.get(key := ({name}, {given}))", "if result is None:"]
        last = ["    memory[key] = result", "return result"]
        self._define(f"{name}({given})", [*first, *_indented(lines), *last])

    # --- terms -----------------------------------------------------------------------------------

    def _of(self, term):
        """An expression for a term."""
        if term not in self._texts:
            self._texts[term] = self._placed(term)
        return self._texts[term]

    def _placed(self, term):
        if term.op in ("number", "truth"):
            return f"({term.data})"
        if term.op == "variable":
            return self._name(term, "v")
        if term.op in BINDERS:
            return self._on_demand(term, getattr(self, f"_{term.op}")(*term.args))
        text = self._operation(term, [self._of(each) for each in term.args])
        if term.op == "not" or text.isidentifier():
            return text
        if not term.free and not _is_costly(term):
            self._eager.append(f"{self._name(term, 't')} = {text}")
            return self._name(term, "t")
        is_shared = self._uses[term] > 1 and not term.free
        return (
            self._on_demand(term, [f"result = {text}"])
            if is_shared or len(text) > LONGEST_INLINED
            else text
        )

    def _on_demand(self, term, lines):
        name = self._name(term, "t")
        if term.free:
            parameters = sorted(map(self._of, term.free))
            self._remembered(name, parameters, lines)
            return f"{name}({', '.join(parameters)})"
        self._unset[name] = None
        self._define(
            f"of_{name}()", [f"global {name}", *lines, f"{name} = result", "return result"]
        )
        return f"(of_{name}() if {name} is None else {name})"

    def _operation(self, term, args):
        match term.op:
            case "sum":
                factors = zip(args, term.data[1:], strict=True)
                parts = [
                    {1: f"+ {it}", -1: f"- {it}"}.get(by, f"+ {by} * {it}") for it, by in factors
                ]
                return f"({term.data[0]} {' '.join(parts)})"
            case "and":
                cheapest_first = sorted(term.args, key=lambda it: (_is_costly(it), it.height))
                return f"({' and '.join(map(self._of, cheapest_first))})"
            case "apply":
                return self._applied(term.data, args)
            case _:
                forms = {
                    "div": f"({{}} // {term.data})",
                    "le": "({} <= 0)",
                    "eq": "({} == 0)",
                    "not": "(not {})",
                    "ite": "({1} if {0} else {2})",
                }
                return forms[term.op].format(*args)

    def _applied(self, function, args):
        if function is TEXT_LENGTH:
            return f"size_of({args[0]})"
        is_new, name = function not in self._names, self._name(function, "f")
        if function.recurrence is not None:
            if is_new:
                self._recurrence(name, function.recurrence)
            return f"{name}({', '.join(args)})"
        if not args:
            self._unset[name] = 0
            return name
        if is_new:
            self._tables.append(self._globals.setdefault(name, defaultdict(int)))
        return f"{name}[{', '.join(args)}]"

    def _candidates(self, key, holds, *highs):
        found = limits(key, holds)
        if domain_of(key) == SERVERS or not found.lows:
            return "servers" if domain_of(key) == SERVERS else "()"

        def extreme(name, texts):
            return texts[0] if len(texts) == 1 else f"{name}({', '.join(texts)})"

        low = extreme("max", [self._of(each) for each in found.lows])
        highs = [*map(self._of, found.highs), *highs] or [f"{low} + {MOST_ITERATIONS}"]
        return f"range({low}, {extreme('min', highs)} + 1)"

    def _for_each(self, key, holds, lines, rank=None):
        """A loop over the keys for which a formula holds."""
        name, keys = self._of(key), self._candidates(key, holds)
        if rank is None:
            return [
                f"for {name} in {keys}:",
                f"    if {self._of(holds)}:",
                *_indented(_indented(lines)),
            ]
        ranked = f"[({self._of(rank)}, {name}) for {name} in {keys} if {self._of(holds)}]"
        return [f"for _, {name} in sorted({ranked}):", *_indented(lines)]

    def _exists(self, key, holds):
        return ["result = False", *self._for_each(key, holds, ["result = True", "break"])]

    def _first(self, key, holds, rank):
        found = [f"result = {self._of(key)}", "break"]
        return ["result = 0", *self._for_each(key, holds, found, None if rank is key else rank)]

    def _total(self, key, holds, amount):
        return ["result = 0", *self._for_each(key, holds, [f"result += {self._of(amount)}"])]

    def _boundary(self, key, is_after, low, high):
        keys = f"range({self._of(low)}, {self._of(high)})"
        test = f"lambda {self._of(key)}: {self._of(is_after)}"
        return [f"result = {self._of(low)} + bisect_left({keys}, 1, key={test})"]

    def _recurrence(self, name, loop):
        """The value that the last of the earlier iterations has left; else the initial one."""
        key, rank = self._of(loop.key), self._of(loop.key if loop.rank is None else loop.rank)
        keys = self._candidates(loop.key, loop.guard)
        if loop.rank is None:
            keys = (
                f"({keys} if is_end else {self._candidates(loop.key, loop.guard, 'position - 1')})"
            )
        lines = [
            f"{key}, last = position, None",
            f"limit = ({rank}, position)",
            f"for {key} in {keys}:",
            f"    if {self._of(loop.guard)} and (is_end or ({rank}, {key}) < limit):",
            f"        last = ({rank}, {key}) if last is None else max(last, ({rank}, {key}))",
            "if last is None:",
            f"    result = {self._of(loop.initial)}",
            "else:",
            f"    {key} = last[1]",
            f"    result = {self._of(loop.following)}",
        ]
        self._remembered(name, ["is_end", "position", *map(self._of, loop.parameters)], lines)

    # --- values ----------------------------------------------------------------------------------

    def _load(self, value, thing, keys):
        """Statements that give the unknowns of an input what they are in ``thing``."""

        def put(unknown, text, *more):
            is_unknown = unknown.op == "apply"
            return [f"{self._applied(unknown.data, [*keys, *more])} = {text}"] * is_unknown

        own = f"k{len(keys)}"
        match value:
            case Sym(op="apply"):
                return put(value, thing)
            case SymText(Sym(op="apply")):
                return put(value.number, f"number_of({thing})")
            case SymSet(member=Sym(op="apply")):
                return [
                    f"for {own} in {thing}:",
                    *_indented([*put(value.member, True, own), f"found.add({own})"]),
                ]
            case SymObject():  # the keys of a tuple may depend on the other fields
                fields = sorted(value.fields.items(), key=lambda it: isinstance(it[1], SymSequence))
                return [
                    line
                    for name, each in fields
                    for line in self._load(each, f"{thing}.{name}", keys)
                ]
            case SymChoice([(is_none, None), (_, other)]):
                inner = _indented(self._load(other, thing, keys))
                return [*put(is_none, f"{thing} is None"), f"if {thing} is not None:", *inner]
            case SymChoice():
                return [it for each in value.options for it in self._load_if(*each, thing, keys)]
            case SymSequence([part]) if part.span is None:
                inner = self._load(as_dict(value).value, f"e{own}", (*keys, own))
                inner += [*put(part.when, True, own), f"found.add({own})"]
                return [f"for {own}, e{own} in {thing}:", *_indented(inner)]
            case SymSequence([part]):
                low, high = part.span
                first = (
                    self._operation(low, [*map(self._of, low.args)]) if low.args else self._of(low)
                )
                inner = _indented(self._load(part.value, f"e{own}", (*keys, own)))
                loop = f"for {own}, e{own} in enumerate({thing}, {first}):"
                return [*put(high - low, f"len({thing})"), loop, *inner]
            case _:
                return []

    def _load_if(self, when, value, thing, keys):
        """The same for one of several classes. Each but the last has an unknown of its own."""
        own = [each for each in conjuncts(when) if each.op == "apply"]
        lines = [f"{self._applied(each.data, keys)} = True" for each in own]
        lines += self._load(value, thing, keys)
        return [f"if type({thing}) is {self._constant(value.kind)}:", *_indented(lines or ["pass"])]

    def _matches(self, value, thing, keys):
        """An expression for whether ``thing`` is a value, within collections with these keys."""
        match value:
            case None:
                return f"{thing} is None"
            case Sym():
                kind = "bool" if value.is_bool else "int"
                return f"type({thing}) is {kind} and {thing} == {self._of(value)}"
            case SymText():
                return f"type({thing}) is str and number_of({thing}) == {self._of(value.number)}"
            case SymChoice():
                *others, (_, last) = value.options
                texts = (
                    f"({self._matches(it, thing, keys)}) if {self._of(when)} else"
                    for when, it in others
                )
                return f"({' '.join(texts)} ({self._matches(last, thing, keys)}))"
            case SymObject():
                parts = [
                    self._matches(it, f"thing.{name}", keys) for name, it in value.fields.items()
                ]
                lines = [f"return {' and '.join(parts) or True}"]
            case SymSet():
                kept = self._for_each(value.key, value.member, [f"own.add({self._of(value.key)})"])
                lines = ["own = set()", *kept, "return own == thing"]
            case SymSequence():
                lines = ["rest = iter(thing)"]
                lines += [line for part in value.parts for line in self._next_are(part, keys)]
                lines += ["return next(rest, ...) is ..."]
        name, given = f"m{next(self._numbers)}", "".join(f", {each}" for each in keys)
        self._define(f"{name}(thing{given})", lines)
        return f"type({thing}) is {self._constant(value.kind)} and {name}({thing}{given})"

    def _next_are(self, part, keys):
        inner = keys if isinstance(part, Single) else (*{*keys, self._of(part.key)},)
        fits = self._matches(part.value, "each", inner)
        lines = ["each = next(rest, ...)", f"if not ({fits}):", "    return False"]
        if isinstance(part, Single):
            return [f"if {self._of(part.when)}:", *_indented(lines)]
        return self._for_each(part.key, part.guard, lines, part.rank)
