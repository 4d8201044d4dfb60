"""Generalises the state of a server, or a message, to its *shape*.

A shape is a description with a named unknown in place of each value that varies (`layout`). All
else, such as the role, the classes and the aliases, is the same in all states of one shape. The
*binding* gives each unknown the term that it has in the state that was generalised.
"""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial, reduce
from typing import NamedTuple, NoReturn

from model_check.proof.adapter.forms import (
    Columns,
    as_form,
    columns_of,
    labels_of,
    number_of_form,
    resolved,
    symbol,
    with_columns,
)
from model_check.proof.adapter.layout import Field, Layout, Role, is_data, is_list
from model_check.proof.interpreter.terms import (
    FALSE,
    ONE,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    conjunction,
    ite,
    term_of,
)
from model_check.proof.symbolic.descriptions import (
    NO_ROWS,
    Address,
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Opaque,
    Reference,
    Rows,
    Subset,
    as_one_of,
    integer_of,
    kind_of,
    part_at,
    with_codes,
    with_terms,
    within_description,
)
from model_check.proof.symbolic.formulas import POSITION, unknown
from model_check.proof.symbolic.merging import concatenated
from model_check.proof.symbolic.paths import Refused


class Leaf(NamedTuple):
    """An unknown of a shape that is no column of a list."""

    term: Sym
    rank: int | None
    """The rank of the server that it is about."""
    is_there: Sym = TRUE
    """Whether the dict that it is a value of has its key."""
    options: tuple[tuple[int, Constant], ...] | None = None
    """Those of a choice."""
    field: str = ""
    """The name of a choice's field in the layout."""


class Table(NamedTuple):
    """A list of unknown length in a shape."""

    length: Sym
    numbers: tuple[Sym, ...]
    """The columns of integers, as terms over `POSITION`."""
    choices: tuple[tuple[Sym, tuple[int, ...]], ...]
    """The other columns, each with the codes of its options."""


@dataclass(frozen=True, slots=True)
class Shape:
    """A description whose terms are unknowns."""

    description: Description
    leaves: tuple[Leaf, ...] = field(compare=False)
    tables: tuple[Table, ...] = field(compare=False)
    domain: Sym = field(compare=False)
    """What holds of the unknowns by their types."""
    signature: Hashable = field(compare=False)
    """The same for shapes that differ only in the names of servers."""


Binding = dict[SymFunction, Sym]
_KEEP_A_COPY = "Keep a copy in one of the two places."


class Generalised(NamedTuple):
    """A state or a message, as an instance of a shape."""

    when: Sym
    shape: Shape
    binding: Binding


def generalised(layout: Layout, name: str, value: Description, own: int) -> Iterator[Generalised]:
    """The shapes that a value has, each with its condition. ``own`` is the server that holds it.

    Raises:
        Refused: if two fields share an object, and only one of them is followed.
    """
    generaliser = _Generaliser(layout, value, own)
    shape = generaliser.shape(name)
    choice = generaliser.undecided
    if choice is None:
        yield Generalised(TRUE, shape, generaliser.binding)
        return
    for code, _ in choice.options:
        known = with_terms(value, partial(_with_code, choice.code, code))
        for each in generalised(layout, name, known, own):
            yield each._replace(when=choice.code.equals(code) & each.when)


def _with_code(undecided: Sym, code: int, term: Sym) -> Sym:
    return term_of(code) if term is undecided else term


class _Place(NamedTuple):
    """Where a part is."""

    field: str
    name: str
    """Its name in unknowns, with the ranks of servers."""
    address: Address
    rank: int | None = None
    is_there: Sym = TRUE


class _Generaliser:
    """Makes the shape of one value."""

    def __init__(self, layout: Layout, root: Description, own: int) -> None:
        self._layout = layout
        self._names = layout.names
        self._root = root
        self._own = own
        self.binding: Binding = {}
        self.undecided: OneOf | None = None
        """A choice in a field that must be known. If there is one, the shape is of no use."""
        self._leaves: list[Leaf] = []
        self._tables: list[Table] = []
        self._domain: list[Sym] = []
        self._known: set[Hashable] = set()
        self._collapsed: dict[Address, Role] = {}
        """The containers whose parts have no address in the shape."""
        self._frozen: set[Address] = set()
        """The objects that a list of unknown length holds too."""

    def shape(self, name: str) -> Shape:
        """The shape of the root."""
        description = self._of(self._root, _Place(name, name.partition(" ")[0], ()))
        if self._frozen:
            description = self._with_frozen(description, ())
        signature = name, frozenset(self.binding), frozenset(self._known)
        domain = conjunction(self._domain)
        return Shape(description, (*self._leaves,), (*self._tables,), domain, signature)

    def _with_frozen(self, value: Description, address: Address) -> Description:
        is_frozen = any(address[: len(it)] == it for it in self._frozen)
        if is_frozen and isinstance(value, Subset) and value.kind is not frozenset:
            what = f"a {value.kind.__name__} of servers that an element of a list holds too"
            raise Refused(what, _KEEP_A_COPY, None)
        if not isinstance(value, Compound | Opaque):
            return value
        is_frozen |= value.is_frozen
        if isinstance(value, Opaque):
            return replace(value, is_frozen=is_frozen)
        parts = (self._with_frozen(it, (*address, place)) for place, it in enumerate(value.parts))
        return replace(value, parts=tuple(parts), is_frozen=is_frozen)

    def _freeze_targets(self, value: Description) -> None:
        """Freeze each object that can be reached from a value by references."""
        for each in within_description(value):
            if isinstance(each, Reference) and each.address not in self._frozen:
                self._frozen.add(each.address)
                self._freeze_targets(part_at(self._root, each.address))

    def _unknown(self, place: _Place, term: Sym, suffix: str = "") -> Sym:
        function = unknown(symbol(place.name + suffix), 0, term.is_bool)
        if function in self.binding:
            _refuse_name(place)
        self.binding[function] = term
        return function()

    def _of(self, value: Description, place: _Place) -> Description:
        if isinstance(value, Reference):
            return self._of_reference(value, place)
        own = self._layout.field_of(place.field, value)
        if isinstance(value, Opaque) or (own.role is Role.OPAQUE and is_data(value)):
            self._collapsed[place.address] = Role.OPAQUE
            return replace(own.with_value(value), is_frozen=getattr(value, "is_frozen", False))
        if isinstance(value, Subset) or (own.role is Role.SUBSET and isinstance(value, Compound)):
            return self._of_subset(value, own, place)
        if isinstance(value, Compound):
            generalise = self._of_rows if own.role is Role.ROWS else self._of_parts
            return generalise(value, own, place)
        return self._of_leaf(value, own, place)

    def _of_reference(self, value: Reference, place: _Place) -> Description:
        for depth in range(len(value.address)):
            role = self._collapsed.get(value.address[:depth])
            if role is Role.OPAQUE:
                what = f"`{place.name}`, which is also within a container that is not followed"
                raise Refused(what, _KEEP_A_COPY, None)
            if role is Role.ROWS:
                self._frozen.add(place.address)
                return self._of(resolved(value, self._root), place)
        self._known.add((place.name, "alias"))
        return value

    def _places(self, value: Compound | Subset, place: _Place) -> Iterator[_Place]:
        fields = self._layout.parts_of(place.field, value)
        listed = self._servers_of_list(value, place)
        for number, (name, label) in enumerate(zip(fields, labels_of(value), strict=True)):
            rank = place.rank
            if name.endswith("[*]") and name != place.field:
                rank = self._rank(value.keys[number])
                label = f"[S{rank}]"
            elif number in listed:
                rank = self._names.rank(listed[number], self._own)
                label = f"[S{rank}]"
            yield _Place(name, place.name + label, (*place.address, number), rank, place.is_there)

    def _servers_of_list(self, value: Compound | Subset, place: _Place) -> dict[int, int]:
        """By position, the server that each element of a list is probably about."""
        if not (is_list(value) and place.field.startswith("self")) or place.rank is not None:
            return {}
        # Records, such as ``(peer, match_index)``, name their servers in one of their parts.
        records = [each.parts for each in value.parts if isinstance(each, Compound)]
        for column in zip(*records, strict=False) if len(records) == len(value.parts) else ():
            named = [self._names.node_of(it.value) for it in column if isinstance(it, Constant)]
            if len({*named} - {None}) == len(column) >= len(self._names.nodes) - 1:
                return {position: node for position, node in enumerate(named) if node}
        nodes = self._names.nodes
        by_length = {
            len(nodes) - 1: dict(enumerate(self._names.by_rank(self._own)[1:])),
            len(nodes): dict(enumerate(nodes)),
            len(nodes) + 1: {node: node for node in nodes},
        }
        fields = (self._layout.fields[it] for it in self._layout.parts_of(place.field, value))
        varies = bool(records) or any(each.role in (Role.INTEGER, Role.CHOICE) for each in fields)
        kinds = {kind_of(each) for each in value.parts} - {type(None)}
        is_uniform = len(kinds) == 1 and kinds.isdisjoint((list, str))
        return by_length.get(len(value.parts), {}) if varies and is_uniform else {}

    def _rank(self, name: object) -> int:
        node = self._names.node_of(name)
        assert node is not None
        return self._names.rank(node, self._own)

    def _of_parts(self, value: Compound, _: Field, place: _Place) -> Compound:
        self._known.add((place.name, value.kind if isinstance(value.kind, type) else None))
        parts = map(self._of, value.parts, self._places(value, place), strict=False)
        return replace(value, parts=tuple(parts))

    def _of_leaf(self, value: Description, own: Field, place: _Place) -> Description:
        if isinstance(value, OneOf) and value.code.op == "number" and not value.may_be_text:
            value = dict(value.options)[value.code.data]
        term = integer_of(value)
        if term is not None and (own.role is Role.INTEGER or isinstance(value, Integer)):
            number = self._unknown(place, term)
            self._leaves.append(Leaf(number, place.rank, place.is_there))
            return Integer(number)
        one_of = as_one_of(value)
        if one_of and one_of.may_be_text and own.role is not Role.TEXT:  # as in an entry's alias
            own = Field({it: set() for _, it in one_of.options}, role=Role.TEXT)
        if one_of and own.role in (Role.SERVER, Role.CHOICE, Role.TEXT):
            return self._of_choice(value, own, place)
        if isinstance(value, OneOf):
            self.undecided = self.undecided or value
        elif not isinstance(value, Constant):  # its terms would keep the unknowns of this step
            raise Refused(f"the value of `{place.name}`", "Let it hold one kind of value.", None)
        if own.variety > 1 or not (own.is_route or place.field.startswith("self")):
            self._known.add((place.name, value))
        return value

    def _of_choice(self, value: Description, own: Field, place: _Place) -> OneOf:
        constants = [*own.values]
        if own.role is Role.SERVER:
            some = next(it.value for it in constants if self._names.node_of(it.value))
            ranked = [*map(Constant, self._names.spelt_like(some, self._own))]
            others = [each for each in constants if each not in ranked]
            options = (*enumerate(ranked), *enumerate(others, start=-len(others)))
            codes = {option: term_of(code) for code, option in options}
            term = codes[value] if isinstance(value, Constant) else _recoded(value, codes)
        else:
            is_text = own.role is Role.TEXT
            options = with_codes(it for it in constants if not (is_text and type(it.value) is str))
            one_of = as_one_of(value)
            assert one_of is not None
            term = one_of.code
            if any(it not in options and not (is_text and it[0] >= 0) for it in one_of.options):
                what = f"`{place.name}`, which holds ever new constants"
                raise Refused(what, "Let it hold only strings, or only numbers.", None)
        shape = OneOf(self._unknown(place, term, " "), options, own.role is Role.TEXT)
        self._domain.append(shape.domain)
        self._leaves.append(Leaf(shape.code, place.rank, place.is_there, options, place.field))
        return shape

    def _of_subset(self, value: Compound | Subset, own: Field, place: _Place) -> Subset:
        if isinstance(value, Compound) and value.is_frozen:
            self._frozen.add(place.address)
        keys: list[Hashable] = [*value.keys]
        if isinstance(value, Compound) and value.kind is list:
            keys = [each.value for each in value.parts if isinstance(each, Constant)]
        are_there = value.has if isinstance(value, Subset) else [TRUE] * len(keys)
        given = dict(zip(keys, are_there, strict=True))
        ranked = self._names.spelt_like(keys[0] if keys else own.some_member, self._own)
        is_whole = isinstance(value, Subset) or len(given) >= len(value.parts)
        if not (is_whole and given.keys() <= {*ranked} and all(map(self._names.node_of, keys))):
            raise Refused(f"`{place.name}`, which names servers in two ways", "Use one.", None)
        has = []
        for rank, key in enumerate(ranked):
            has.append(self._unknown(place, given.get(key, FALSE), f" has S{rank}"))
            self._leaves.append(Leaf(has[-1], rank))
        if value.kind is not dict:
            return Subset(value.kind, (*ranked,), (*has,), (), own.is_sorted)
        stored = dict(zip(keys, value.parts, strict=True))
        return self._with_values(Subset(dict, (*ranked,), (*has,)), stored, place)

    def _with_values(
        self, shape: Subset, stored: dict[Hashable, Description], place: _Place
    ) -> Subset:
        """The shape of a dict by server, with an unknown for the value of each key."""
        of_values = self._layout.fields[f"{place.field}[*]"]
        is_number = int in of_values.kinds and of_values.kinds <= {int}
        absent = Integer(ZERO) if is_number else next(iter(of_values.values), Constant(""))
        shape = replace(shape, parts=tuple(stored.get(key, absent) for key in shape.keys))
        role = Role.TEXT if of_values.role is Role.TEXT else Role.CHOICE
        as_unknown = replace(of_values, role=Role.INTEGER if is_number else role)
        places = zip(shape.parts, self._places(shape, place), shape.has, strict=True)
        parts = (
            self._of_leaf(part, as_unknown, at._replace(is_there=it)) for part, at, it in places
        )
        return replace(shape, parts=tuple(parts))

    def _of_rows(self, value: Compound, own: Field, place: _Place) -> Compound:
        self._collapsed[place.address] = Role.ROWS
        self._freeze_targets(value)
        items = (
            replace(part, forms=tuple(map(as_form, part.forms)))
            if isinstance(part, Rows)
            else Rows(ONE, (as_form(resolved(part, self._root)),))
            for part in value.parts
        )
        rows = reduce(concatenated, items, NO_ROWS)
        name = symbol(place.name)
        columns: Columns = {}
        forms = tuple(with_columns(form, f"{name}[i]", columns) for form in own.forms.forms)
        tag = unknown(f"form of {name}[i]", 1)(POSITION) if len(forms) > 1 else ZERO
        if len(forms) > 1:
            columns[tag] = tuple(range(len(forms)))
        if any(column.data in self.binding for column in columns):
            _refuse_name(place)
        self.binding.update((column.data, ZERO) for column in columns)
        for when, form in rows.cases():
            if (number := number_of_form(own.forms, form)) is None:
                raise Refused(f"the elements of `{place.name}`", "Give them one structure.", None)
            pairs = [*columns_of(forms[number], form)]
            if len(dict(pairs)) < len(pairs):
                _refuse_name(place)
            if len(forms) > 1:
                pairs.append((tag, term_of(number)))
            for column, term in pairs:
                self.binding[column.data] = ite(when, term, self.binding[column.data])
        length = self._unknown(place._replace(name=f"len({place.name})"), rows.length)
        self._domain.append(length >= 0)
        self._leaves.append(Leaf(length, place.rank))
        numbers = tuple(column for column, codes in columns.items() if codes is None)
        choices = tuple((column, codes) for column, codes in columns.items() if codes is not None)
        self._tables.append(Table(length, numbers, choices))
        return replace(value, parts=(Rows(length, forms, tag),))


def _refuse_name(place: _Place) -> NoReturn:
    """Refuse two values that would get one unknown."""
    raise Refused(f"two values with the name `{place.name}`", "Give their keys other names.", None)


def _recoded(value: Description, codes: dict[Constant, Sym]) -> Sym:
    assert isinstance(value, OneOf)
    return value.mapped(codes.__getitem__, value.code)
