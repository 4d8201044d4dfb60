"""Makes the arbitrary inputs of the proof: symbolic values that stand for all values of a type.

A *shape* describes one of the core's types. `ArbitraryValues` gives each number in it an unknown of
the solver, and each tuple an unknown length. For example, an arbitrary log has a length n, and a
function from indexes to terms.

The proof is an induction, so the state after a step must be such a value again. `TypeCheck` returns
the formula that says so.
"""

from dataclasses import replace

from model_check.proof.core.scope import default_of, has_default, occurs
from model_check.proof.core.views import items, term
from model_check.proof.interpreter.comparison import equal
from model_check.proof.interpreter.sequences import as_dict, for_each, has_elements, placed
from model_check.proof.interpreter.terms import (
    FALSE,
    INDEXES,
    SERVERS,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    conjunction,
    disjunction,
    domain_of,
    maximum,
    variable,
)
from model_check.proof.interpreter.values import (
    OutsideSubset,
    Stretch,
    SymObject,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    choice,
    lifted,
    options_of,
    sequence,
    set_of,
    tuple_of,
)
from raft_ref import schema
from raft_ref.messages import AppendEntries
from raft_ref.schema import Shape, fields_of
from raft_ref.types import Entry, Log

BEFORE_ENTRIES = {Log: "snapshot_index", AppendEntries: "prev_log_index"}
"""The key of an entry is its index, which is how the formulas of the proof refer to it."""


class ArbitraryValues:
    """Makes values whose parts are all unknowns."""

    def __init__(self, features: frozenset[str]) -> None:
        self.features = features
        self.lengths: list[Sym] = []
        """The lengths of the outermost tuples, which a caller must assume to be >= 0."""
        self.ids: list[Sym] = []
        """The unknowns that name a server."""

    def record(self, kind: type, name: str, *keys: Sym, **given: SymValue) -> SymObject:
        """Any instance of a dataclass, with the ``given`` fields, for each value of ``keys``."""
        values = dict(given)
        # Tuples come last, since the keys of entries start after another field's value.
        for each in sorted(fields_of(kind), key=lambda it: isinstance(it.shape, schema.Array)):
            if each.name in values:
                continue
            own = f"{name}.{each.name}"
            if has_default(kind, each.name, self.features):
                values[each.name] = lifted(default_of(kind, each.name))
            elif isinstance(each.shape, schema.Array):
                before = values.get(BEFORE_ENTRIES.get(kind, ""))
                values[each.name] = self._array(each.shape, own, before, *keys)
            else:
                values[each.name] = self.of(each.shape, own, *keys)
        return SymObject(kind, {each.name: values[each.name] for each in fields_of(kind)})

    def of(self, shape: Shape, name: str, *keys: Sym) -> SymValue:
        """Any value of a shape."""
        match shape:
            case schema.Scalar():
                unknown = _unknown(name, shape.type is bool, *keys)
                self.ids += [unknown] if shape.kind is schema.Kind.SERVER and not keys else []
                return SymText(unknown) if shape.type is str else unknown
            case schema.Nullable():
                is_none = _unknown(f"{name} is None", True, *keys)
                return choice([(is_none, None), (TRUE, self.of(shape.item, name, *keys))])
            case schema.SetOf():
                return set_of(lambda key: _unknown(name, True, *keys, key))
            case schema.MapOf():
                key = variable(SERVERS)
                pair = tuple_of([key, self.of(shape.value, name, *keys, key)])
                part = Stretch(key, _unknown(f"{name} has", True, *keys, key), pair)
                return SymObject(shape.type, {"pairs": SymSequence((part,))})
            case schema.Array():
                return self._array(shape, name, None, *keys)
            case schema.Record():
                return self.record(shape.type, name, *keys)
            case schema.Sum():
                kinds = (each for each in shape.members if occurs(each, self.features))
                return choice(
                    (_unknown(f"{own} is it", True, *keys), self.record(kind, own, *keys))
                    for kind in kinds
                    for own in [f"{name} as {kind.__name__}"]
                )

    def _array(self, shape: schema.Array, name: str, before: SymValue, *keys: Sym) -> SymSequence:
        """Any tuple. Its keys start after ``before`` if that is given, and otherwise at 0."""
        key = variable(INDEXES if isinstance(before, Sym) else name)
        low = before + 1 if isinstance(before, Sym) else ZERO
        size = _unknown(f"len({name})", False, *keys)
        if keys:
            size = maximum(size, ZERO)
        else:
            self.lengths.append(size)
        value = self.of(shape.item, name, *keys, key)
        return SymSequence((Stretch(key, TRUE, value, (low, low + size)),))


def _unknown(name: str, is_bool: bool, *keys: Sym) -> Sym:
    return SymFunction(name, is_bool, tuple(map(domain_of, keys)))(*keys)


class TypeCheck:
    """Checks that a symbolic value is among the values that `ArbitraryValues` can stand for."""

    def __init__(self, features: frozenset[str], *, aligns: bool = False) -> None:
        """With ``aligns``, also check that each entry keeps the index that it has in the inputs.
        That spares solvers much arithmetic later, but correct code need not do so."""
        self._features = features
        self._aligns = aligns

    def of(self, value: SymValue, shape: Shape) -> tuple[Sym, SymValue]:
        """Return whether ``value`` has ``shape``, and a value of that shape that equals it if
        so."""
        fitting = []
        for when, each in options_of(value):
            if (found := self._option(each, shape)) is not None:
                fitting.append((when, *found))
        if not fitting:
            return FALSE, ArbitraryValues(self._features).of(shape, "ill-typed")
        fits = disjunction(when & holds for when, holds, _ in fitting)
        if len(fitting) == len(options_of(value)):
            fits = conjunction(when.implies(holds) for when, holds, _ in fitting)
        return fits, choice((when, each) for when, _, each in fitting)

    def _option(self, value: SymValue, shape: Shape) -> tuple[Sym, SymValue] | None:
        """As `of`, for one alternative of a value; None if that cannot have the shape."""
        match shape, value:
            case schema.Nullable(), _:
                return (TRUE, None) if value is None else self._option(value, shape.item)
            case schema.Scalar(), Sym() | SymText():
                kind = str if isinstance(value, SymText) else bool if value.is_bool else int
                return (TRUE, value) if kind is shape.type else None
            case schema.SetOf(), SymSet() if value.kind is frozenset:
                return TRUE, value
            case schema.Array(), SymSequence() if value.kind is tuple:
                return self._elements(value, shape.item)
            case schema.MapOf(), SymObject() if value.kind is shape.type:
                return (TRUE, value) if _is_by_server(value.fields["pairs"]) else None
            case schema.Record(), SymObject() if value.kind is shape.type:
                return self._record(value)
            case schema.Sum(), SymObject() if value.kind in shape.members:
                return self._record(value) if occurs(value.kind, self._features) else None
            case _:
                return None

    def _record(self, value: SymObject) -> tuple[Sym, SymValue]:
        checks = []
        values = {}
        for each in fields_of(value.kind):
            fits, values[each.name] = self.of(value.fields[each.name], each.shape)
            checks.append(fits)
            if has_default(value.kind, each.name, self._features):
                default = lifted(default_of(value.kind, each.name))
                checks.append(equal(values[each.name], default))
                values[each.name] = default
        if self._aligns and value.kind in BEFORE_ENTRIES:
            before = term(values[BEFORE_ENTRIES[value.kind]])
            is_aligned, values["entries"] = _aligned(items(values["entries"]), before)
            checks.append(is_aligned)
        return conjunction(checks), SymObject(value.kind, values)

    def _elements(self, elements: SymSequence, shape: Shape) -> tuple[Sym, SymValue]:
        checks = []
        parts = []
        for part in elements.parts:
            alone = SymSequence((part,))
            if shape == schema.Record(Entry) and isinstance(part, Stretch) and not part.is_dense:
                checks.append(~has_elements(alone))  # the index of such an entry is not known
                continue
            fits, value = self.of(part.value, shape)
            checks.append(for_each(SymSequence((replace(part, value=fits),)), term))
            parts.append(replace(part, value=value))
        return conjunction(checks), sequence(parts)


def _aligned(entries: SymSequence, before: Sym) -> tuple[Sym, SymSequence]:
    """Whether the key of each entry is its index; and the same entries, if it is."""
    checks = []
    parts = []
    for offset, part in placed(entries):
        if isinstance(part, Stretch) and part.span is not None:
            (low, high) = part.span
            first = before + 1 + offset
            checks.append((part.when & (low < high)).implies(low.equals(first)))
            part = replace(part, span=(first, first + high - low))
        parts.append(part)
    return conjunction(checks), SymSequence(tuple(parts))


def _is_by_server(pairs: SymValue) -> bool:
    """Whether the pairs of a map are numbers, for distinct servers in ascending order."""
    if not isinstance(pairs, SymSequence) or pairs.kind is not tuple or len(pairs.parts) > 1:
        return False
    try:
        table = as_dict(pairs)
    except OutsideSubset:
        return False
    is_number = isinstance(table.value, Sym) and not table.value.is_bool
    return all(is_number and getattr(each, "rank", None) is None for each in pairs.parts)
