"""The stand-in for a container whose content is not followed, such as the dict of a state machine.

It knows the domains of its keys and its values, which grow with what is put into it. A path's
answers about its content hold until it changes.
"""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any, NoReturn

from model_check.proof.symbolic.descriptions import Compound, Opaque, Rows
from model_check.proof.symbolic.domains import ANYTHING, NOTHING, SCALARS, Domain
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import Describer
from model_check.proof.symbolic.lengths import has_part, is_filled, length_of, note_least_length
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.opaques import domain_of, opaque, opaque_of
from model_check.proof.symbolic.operands import domain, identity, is_scalar, operand, refuse
from model_check.proof.symbolic.own_operators import ORDERINGS
from model_check.proof.symbolic.scalars import Number, index_term
from model_check.proof.symbolic.stand_ins import StandIn, Unknown, UnknownStore, define, remembered
from model_check.proof.symbolic.unknown_comparisons import require_plain_data
from model_check.proof.symbolic.unknown_methods import list_of

_DICTS = (dict, defaultdict, Counter, OrderedDict)
_SETS = (set, frozenset)
_NO_DEFAULT: Any = object()


def _domain(value: object) -> Domain:
    """The domain of an element. One that can change may get any content by another name."""
    describer = Describer(is_copy=True)
    values = domain_of(describer.describe(value))
    return ANYTHING if describer.mutable else values


def opaque_content(value: object) -> Opaque:
    """The description of a container whose elements go into another; see `_domain`."""
    describer = Describer(is_copy=True)
    found = opaque_of(describer.describe(value))
    may_change = any(each is not value for each in describer.mutable)
    return replace(found, values=ANYTHING) if may_change and not found.values.is_typed else found


def _key(value: Any) -> Any:
    """The `operand` for a key. One that may not be hashable, or may be NaN, is refused."""
    if type(value) is tuple:
        return tuple(map(_key, value))
    key = operand(value)
    return key if is_scalar(key) and not domain(key).may_be_nan else refuse()


class UnknownContainer(UnknownStore, made_as="unknown"):
    """A list, a deque, a tuple, a set or a dict with any elements of some domains."""

    __slots__ = ()

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self._kind

    @property
    def _kind(self) -> type:
        return self.state.opaque.kind or object

    @property
    def _opaque(self) -> Opaque:
        return self.state.opaque

    @property
    def _is_dict(self) -> bool:
        return self._kind in _DICTS

    def refuse(self, *_: object) -> NoReturn:
        """Refuse an operation that needs the content."""
        refuse()

    def _change(self, values: Domain = NOTHING, keys: Domain = NOTHING) -> Unknown:
        """Forget what is known of the content, and return the state that had it."""
        old = self.state
        wider = replace(old.opaque, values=old.domain | values, keys=old.opaque.keys | keys)
        RUN.require_writable(self).state = Unknown.described_by(wider)
        return old

    # --- reading ---------------------------------------------------------------------------------

    def size(self) -> Any:
        """`len`."""
        return length_of(self.state) if self._opaque.values.kinds else 0

    def __bool__(self) -> bool:
        return bool(self._opaque.values.kinds) and is_filled(self.state)

    def __contains__(self, value: object) -> bool:
        if self._is_dict or self._kind in _SETS:
            key = _key(value)
        else:
            require_plain_data(value, self)
            key = operand(value)
            key = key if is_scalar(key) else object()  # it may have changed since it was asked for
        return bool(self._opaque.values.kinds) and has_part(self.state, ("has", identity(key)))

    def _value(self, key: object) -> Any:
        new = partial(Unknown.of, self._opaque.values)
        return remembered((self.state.identity, ("value", key)), new)

    def __getitem__(self, key: Any) -> Any:
        if self._is_dict:
            return self._value(identity(_key(key))) if key in self else self._missing(key)
        if type(key) is not slice:
            return self._value(self._position(key))
        self._require_slice(key)
        return self._copy()

    def _missing(self, key: object) -> Any:
        kind = self._kind
        if kind is Counter:
            return 0
        if kind is not defaultdict:
            raise deliberate(KeyError(key))
        if self._opaque.default is None:
            refuse()
        value = self[key] = self._opaque.default()
        return value

    def _position(self, index: object) -> Any:
        if self._kind in _SETS:
            raise deliberate(TypeError("a set is not subscriptable"))
        position, length = index_term(index), index_term(self.size())
        if not RUN.decide((-length <= position) & (position < length)):
            raise deliberate(IndexError("index out of range"))
        return position

    def _require_slice(self, key: slice) -> None:
        if self._kind not in (list, tuple) or key.step is not None:
            refuse()
        for bound in (key.start, key.stop):
            index_term(0 if bound is None else bound)

    def elements(self, part: str = "keys") -> Any:
        """A list of what a loop gets. ``part`` names the view of a dict."""
        own, count = self._opaque, self.size()
        if part != "items":
            return list_of(own.keys if self._is_dict and part == "keys" else own.values, count)
        if type(count) is Number:
            pair = Compound(tuple, (), (opaque(own.keys), opaque(own.values)))
            return sequence([Rows(count.term, (pair,))])
        return sequence([(Unknown.of(own.keys), Unknown.of(own.values)) for _ in range(count)])

    def guarded(self, body: Callable[[Any], Any], part: str = "keys") -> Callable[[Any], Any]:
        """The body of a loop over the `elements`, which must not go on after a change of them."""

        def iteration(element: Any) -> Any:
            state = self.state
            if part != "values":
                key = element[0] if part == "items" else element
                RUN.answers[state.identity, ("has", identity(key))] = True
            signal = body(element)
            if signal is None and self.state is not state:
                RUN.refuse("a change of a container within a loop over it", "Loop over a copy.")
            return signal

        return iteration

    def converted(self, kind: type) -> UnknownContainer:
        """A new container of its elements; of a dict, a new dict."""
        own = self._opaque
        if kind in _DICTS:
            if not self._is_dict:
                refuse()
            return container(replace(own, kind=kind, default=None))
        values = own.keys if self._is_dict else own.values
        if kind in _SETS and not values.is_typed and not self._is_dict:
            refuse()
        result = container(Opaque(kind, values=values))
        if kind not in _SETS:
            RUN.answers[result.state.identity, "length"] = self.size()
        return result

    # --- changing --------------------------------------------------------------------------------

    def _set_member(self, key: Any, is_there: bool, old: Unknown) -> None:
        """Keep the answers of an earlier state that the addition or removal of a key has left."""
        new = self.state.identity
        for (owner, *question), answer in [*RUN.answers.items()]:
            is_of_member = owner is old.identity and type(question[0]) is tuple
            if is_of_member and question[0][0] == "has" and answer is is_there:
                RUN.answers[new, *question] = answer
        RUN.answers[new, ("has", identity(key))] = is_there
        note_least_length(self.state, int(is_there))

    def __setitem__(self, key: Any, value: Any) -> None:
        if not self._is_dict:
            self._require(list, deque)
            if type(key) is slice:
                self._require_slice(key)
                self._extend(value)
            else:
                self._position(key)
                self._change(_domain(value))
            return
        own = _key(key)
        self._set_member(own, True, self._change(_domain(value), _domain(key)))
        if _domain(value).is_typed:
            RUN.answers[self.state.identity, ("value", identity(own))] = value

    def __delitem__(self, key: Any) -> None:
        if self._is_dict:
            if self._kind is not Counter and key not in self:
                raise deliberate(KeyError(key))
            self._discard(key)
        elif type(key) is slice:
            self._require(list)
            self._require_slice(key)
            self._change()
        else:
            self._require(list, deque)
            self._position(key)
            self._change()

    def _require(self, *kinds: type) -> None:
        if self._kind not in kinds:
            refuse()

    def __iadd__(self, other: Any) -> Any:
        if self._kind is tuple:
            return self + other
        self._require(list, deque)
        self._extend(other)
        return self

    def __add__(self, other: Any) -> Any:
        self._require(list, tuple)
        if other.__class__ is not self._kind:
            refuse()
        values = self._opaque.values | opaque_content(other).values
        return container(Opaque(self._kind, values=values))

    # --- methods, each by the name of the real one -----------------------------------------------

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        real_call(getattr, self._kind, name)
        if name not in _METHODS:
            refuse()
        return partial(_METHODS[name], self)

    def _copy(self) -> UnknownContainer:
        return container(self._opaque)

    def _clear(self) -> None:
        self._change()
        RUN.answers[self.state.identity, "length"] = 0

    def _append(self, value: object, /) -> None:
        self._change(_domain(value))
        note_least_length(self.state, 1)

    def _extend(self, values: Any, /) -> None:
        self._change(opaque_content(RUN.models.to_list(values)).values)

    def _add(self, value: object, /) -> None:
        key = _key(value)
        self._set_member(key, True, self._change(_domain(value)))

    def _discard(self, value: object, /) -> None:
        key = _key(value)
        self._set_member(key, False, self._change())

    def _remove(self, value: object, /) -> None:
        if value not in self:
            raise deliberate((KeyError if self._kind is set else ValueError)(value))
        if self._kind is set:
            self._discard(value)
        else:
            self._change()

    def _get(self, key: object, default: object = None, /) -> Any:
        is_asked = (self.state.identity, ("has", identity(_key(key)))) in RUN.answers
        if not is_asked and default is not None and self._is_like_a_value(default):
            return Unknown.of(self._opaque.values | _domain(default))  # as for a count: no path
        return self._value(identity(_key(key))) if key in self else default

    def _is_like_a_value(self, value: object) -> bool:
        own = self._opaque.values
        return own.is_typed and _domain(value).kinds <= own.kinds

    def _setdefault(self, key: object, default: object = None, /) -> Any:
        if key in self:
            return self[key]
        self[key] = default
        return default

    def _pop(self, *arguments: Any) -> Any:
        if self._is_dict:
            return self._pop_key(*arguments)
        if len(arguments) > (self._kind is list):
            refuse()
        if self._kind is set and not self:
            raise deliberate(KeyError("pop from an empty set"))
        value = Unknown.of(self._opaque.values) if self._kind is set else self[(*arguments, -1)[0]]
        self._change()
        return value

    def _pop_key(self, key: object, default: Any = _NO_DEFAULT, /) -> Any:
        is_asked = (self.state.identity, ("has", identity(_key(key)))) in RUN.answers
        own = self._opaque.values
        is_scalar_default = default is not _NO_DEFAULT and _domain(default).is_typed
        if not is_asked and is_scalar_default and own.kinds and own.is_typed:
            value = Unknown.of(own | _domain(default))  # mostly unused, so it needs no path yet
        elif key in self:
            value = self[key]
        elif default is _NO_DEFAULT:
            raise deliberate(KeyError(key))
        else:
            value = default
        self._discard(key)
        return value

    def _popleft(self) -> Any:
        value = self[0]
        self._change()
        return value

    def _update(self, other: object, /) -> None:
        self._require(dict, defaultdict, OrderedDict)
        new = opaque_content(other)
        if new.kind not in _DICTS:
            refuse()
        self._change(new.values, new.keys)

    def __eq__(self, other: object) -> bool:
        return other.__class__ not in SCALARS and _may_equal(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = StandIn.__hash__


def _may_equal(own: UnknownContainer, other: Any) -> bool:
    if other.__class__ is own._kind and own._kind is not Counter and not other:
        return not own
    require_plain_data(own, other)
    return own is other or RUN.guess()


def container(description: Opaque) -> UnknownContainer:
    """A new container with this description."""
    return UnknownContainer(Unknown.described_by(replace(description, is_frozen=False)))


class View(StandIn):
    """The keys, the values or the items of a dict whose content is not followed."""

    __slots__ = ("owner", "part")

    def __init__(self, owner: UnknownContainer, part: str) -> None:
        self.owner = owner
        self.part = part

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return type(getattr(self.owner.__class__(), self.part)())

    def description(self) -> NoReturn:
        """Refuse to be kept: it would not show later changes."""
        refuse()

    def __bool__(self) -> bool:
        return bool(self.owner)

    def __contains__(self, key: object) -> bool:
        return key in self.owner if self.part == "keys" else refuse()


_METHODS: dict[str, Callable[..., Any]] = {
    "add": UnknownContainer._add,
    "append": UnknownContainer._append,
    "appendleft": UnknownContainer._append,
    "clear": UnknownContainer._clear,
    "copy": UnknownContainer._copy,
    "discard": UnknownContainer._discard,
    "extend": UnknownContainer._extend,
    "get": UnknownContainer._get,
    "pop": UnknownContainer._pop,
    "popleft": UnknownContainer._popleft,
    "remove": UnknownContainer._remove,
    "setdefault": UnknownContainer._setdefault,
    "update": UnknownContainer._update,
    **{part: partial(View, part=part) for part in ("keys", "values", "items")},
}

_REFUSED = (
    *(*ORDERINGS, "iter", "len", "reversed", "or", "and", "sub", "xor", "mul"),
    *("radd", "ror", "rand", "rsub", "rxor", "rmul"),
)
define(UnknownContainer, _REFUSED, lambda _: refuse)
define(View, (*_REFUSED, "eq", "ne", "getattr"), lambda _: refuse)
