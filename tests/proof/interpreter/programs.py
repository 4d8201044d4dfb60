"""A grammar of small programs, mostly within the interpreter's subset.

Each has random classes, and a function ``main(n, xs, ids)``. Sets and dicts are iterated only in
sorted order, since the interpreter leaves their order open.
"""

import re
from textwrap import indent

HEADER = """\
from bisect import bisect_left, bisect_right
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import partial
from itertools import chain, pairwise
from typing import NamedTuple

class Colour(Enum):
    RED = 1
    BLUE = 2

class Late(ValueError):
    pass

TABLE = {0: 3, 2: None, Colour.RED: 1, (1, 2): 0}

def frozen(value):
    if isinstance(value, list):
        return "list", tuple(value)
    return ("set", frozenset(value)) if isinstance(value, set) else value
"""
START = """\
a, b, c, t, s, o, p = n, 1, None, xs, ids, Box(n), Pair(n)
own, seen, d = [], {1}, {0: n}
"""

# In a production, <x> is another symbol. The first productions of each symbol end the recursion.
GRAMMAR = {
    "small": ["0", "1", "2", "3", "-1"],
    "int": """n ; a ; b ; <small> ; o.x ; p.x ; len(t) ; (<int> + <int>) ; (<int> - <int>)
        ; (<int> * <small>) ; (<int> // 2) ; (<int> % 3) ; (<int> & 3) ; (<int> >> 1) ; (-<int>)
        ; (~<int>) ; abs(<int>) ; int(<bool>) ; (<bool> + <int>) ; <bool> ; len(<sized>)
        ; (<int> if <bool> else <int>) ; (<maybe> or <int>) ; (<int> and <int>) ; <maybe>
        ; min(<int>, <int>) ; max(<int>, <int>, <int>) ; max(<items>, default=<int>)
        ; min(<items>) ; max(<tuple>, key=lambda b: <int>, default=0) ; sum(<items>)
        ; <tuple>[<int>] ; <tuple>[-1] ; next(<iterator>, <int>) ; <box>.x ; <box>.size
        ; <box>.plus(<int>) ; <pair>[<small>] ; <pair>.y ; (lambda b, a=<int>: <int>)(<int>)
        ; helper(<int>) ; helper(b=<int>, a=<int>) ; partial(helper, b=<int>)(<int>)
        ; d.get(<key>, <int>) ; d[<key>] ; bisect_left(<tuple>, <int>) ; Box.LIMIT
        ; bisect_right(<tuple>, <int>, key=lambda b: <int>) ; <colour>.value
        ; getattr(<object>, "y", <int>) ; sum(<bool> for b in <items>)""",
    "key": ["0", "1", "(<int> % 4)"],
    "maybe": """c ; None ; a ; (None if <bool> else <int>) ; d.get(<key>) ; TABLE.get(<any>)
        ; next(<iterator>, None) ; min(<items>, default=None)""",
    "order": ["<", "<=", ">", ">=", "==", "!="],
    "equals": ["==", "!="],
    "bool": """(a < b) ; (n > 0) ; True ; False ; (<int> <order> <int>) ; (not <any>)
        ; (<int> <order> <int> <order> <int>) ; (<bool> and <bool>) ; (<bool> or <bool>)
        ; (<bool> ^ <bool>) ; (<bool> & <bool>) ; bool(<any>) ; (<maybe> is None)
        ; (<any> is <bool>) ; (<any> <equals> <any>) ; (<box> <order> <box>)
        ; (<object> <order> <any>) ; (<maybe> <order> <object>) ; (<pair> <order> (<int>, <int>))
        ; ((<int>, <maybe>) <order> (<int>, <int>)) ; (<set> <order> <set>)
        ; (<tuple> <equals> <tuple>) ; (<maybe> in <sized>) ; (<int> not in <items>)
        ; (<box> in (<box>, <any>)) ; (<any> in TABLE) ; (<any> in d.keys())
        ; any(<bool> for b in <items>) ; all(<items>) ; isinstance(<any>, <class>)
        ; (type(<any>) is <class>) ; <set>.isdisjoint(<set>) ; <set>.issubset(<set>)
        ; hasattr(<object>, "size") ; (<colour> is Colour.RED)""",
    "class": ["int", "bool", "Box", "Heir", "tuple", "(Pair | None)", "(list, Colour)"],
    "colour": ["Colour.RED", "Colour.BLUE", "(Colour.RED if <bool> else Colour.BLUE)"],
    "tuple": """t ; xs ; () ; (a, b) ; (<int>,) ; (<int>, *<items>) ; (*<items>, <int>)
        ; (<tuple> + <tuple>) ; <tuple>[<maybe>:<maybe>] ; <tuple>[1:] ; <tuple>[::-1]
        ; tuple(<items>) ; (<tuple> if <bool> else <tuple>) ; (<tuple> or <tuple>)""",
    "iterator": """(b for b in xs) ; reversed(t) ; produce(a, xs) ; produce(<int>, <tuple>)
        ; (<int> for b in <items>) ; (<int> for a in <items> if <bool>) ; reversed(<tuple>)
        ; (<int> for a in (<int>, <int>) for b in <items>) ; map(lambda b: <int>, <items>)
        ; filter(None, <items>) ; filter(lambda a: <bool>, <items>) ; chain(<items>, <items>)
        ; chain(<items>, <any>) ; (<int> for a, b in enumerate(<tuple>, <int>))
        ; (<int> for a, b in zip(<items>, <tuple>)) ; (<int> for a, b in pairwise(<items>))""",
    "items": """xs ; t ; own ; range(n) ; <tuple> ; <iterator> ; <pair> ; <box> ; sorted(<set>)
        ; sorted(<tuple>, reverse=True) ; range(<int> % 4, <int> % 6) ; range(<int> % 5, 0, -1)
        ; [<int> for b in <items> if <bool>] ; dict.fromkeys(<tuple>) ; sorted(d)""",
    "set": """s ; ids ; seen ; frozenset() ; {<key>, <key>} ; (<set> | <set>) ; (<set> & <set>)
        ; (<set> - <set>) ; (<set> ^ <set>) ; {b for b in ids if <bool>}
        ; frozenset(b % 4 for b in <items>) ; <set>.union(<set>)""",
    "sized": "xs ; own ; d ; s ; <tuple> ; <set> ; <box> ; <pair> ; range(<int> % 5)",
    "box": """o ; Box(a) ; Box(1, 1) ; Box(<int>) ; Box(<int>, y=<int>) ; Heir(<int>)
        ; replace(<box>, y=<int>) ; (<box> if <bool> else <box>) ; Box.of(<int>)""",
    "pair": "p ; Pair(b) ; Pair(0, 1) ; Pair(<int>, <int>) ; Pair(y=<int>, x=<int>)",
    "object": ["<box>", "<pair>"],
    "any": "a ; c ; o ; own ; <int> ; <bool> ; <maybe> ; <tuple> ; <object> ; <set> ; <colour>",
    "pattern": """_ ; b ; 0 ; None ; True ; (1 | 2) ; int(b) ; bool() ; [] ; [a] ; [<pattern>, *_]
        ; [*_, <pattern>] ; [0, 1 as b] ; Box(<pattern>) ; Box(y=<pattern>) ; Heir()
        ; Pair(<pattern>, 1) ; Colour.RED""",
    "error": """ValueError ; Late ; IndexError ; TypeError ; LookupError ; Exception
        ; (KeyError, TypeError)""",
    "simple": """a = <int> ; b = <int> ; a += <int> ; b -= 1 ; a, b = <int>, <int> ; c = <maybe>
        ; t = <tuple> ; t += (<int>,) ; s = frozenset(<set>) ; o = <box> ; p = <pair>
        ; own.append(<int>) ; own += <items> ; own.insert(<int>, <int>) ; own = [*<items>]
        ; seen.add(<key>) ; seen.discard(<key>) ; seen |= <set> ; d[<key>] = <int>
        ; d = {**d, <key>: <int>} ; d.update({b: <int> for b in ids}) ; a, b = <tuple>
        ; a, *own = <items> ; c = (a := <int>) + a ; (own if <bool> else []).append(<int>)""",
    "exit": ["return frozen(<any>)", "return a, b", "raise Late(a)", "assert <bool>"],
    "jump": ["break", "continue", "<exit>"],
    "statement": [
        *["<simple>"] * 6,
        "if <any>:\n<block>",
        "if <bool>:\n<block>\nelse:\n<block>",
        "if <bool>:\n    <exit>",
        "for e in <items>:\n    b = e\n<block>",
        "for e in <items>:\n    a += e\n    if <bool>:\n        <jump>\n<block>",
        "for e in <items>:\n    if e <order> <int>:\n        <jump>\nelse:\n<block>",
        "k = <int> % 4\nwhile k > 0:\n    k -= 1\n    if <bool>:\n        <jump>\n    <simple>",
        "try:\n<block>\nexcept <error>:\n<block>",
        "try:\n<block>\nexcept <error> as error:\n<block>\nelse:\n<block>",
        "match <any>:\n    case <pattern> if <bool>:\n        <simple>\n    case <pattern>:\n"
        "        <simple>",
        "def inner(b=<int>):\n    return <int>\n<simple>\na = inner()",
        "later = <iterator>\n<simple>\nt = tuple(later)",
    ],
    "options": ["", ", order=True", ", slots=True", ", eq=False"],
    "default": ["1", "field(default=1, compare=False)", "field(default_factory=int)"],
    "own": ["self.x", "self.y", "1", "(<own> + <own>)", "(<own> % 2)", "(-<own>)"],
    "special": [
        "pass",
        "def __bool__(self):\n        return <own> <order> <own>",
        "def __len__(self):\n        return <own>",
        "def __eq__(self, other):\n        return <own> <order> other.x",
        "def __ne__(self, other):\n        return <own> <order> other.y",
        "def __ge__(self, other):\n        return other is None or <own> > 0",
        "def __contains__(self, item):\n        return item == <own> and <own>",
        "def __iter__(self):\n        yield <own>\n        yield from range(<own> % 3)",
        "def __post_init__(self):\n        if <own> == 4:\n            raise Late",
        "def __getitem__(self, index):\n        return (<own>, <own>)[index]",
    ],
}
PROGRAM = """
@dataclass(frozen=True<options>)
class Box:
    x: int
    y: int = <default>
    LIMIT = <small>

    @property
    def size(self):
        return <own>

    def plus(self, more):
        return <own> + more

    @classmethod
    def of(cls, x):
        return cls(x, cls.LIMIT)

    <special>

    <special>

@dataclass(frozen=True<options>)
class Heir(Box):
    z: int = 0

    def plus(self, more):
        return <own> - more

class Pair(NamedTuple):
    x: int
    y: int = <small>

def helper(a, b=<small>):
    return a if a <order> b else b + <small>

def produce(a, xs):
    for x in xs:
        if x <order> a:
            yield x + <small>
    yield a
"""
_SYMBOL = re.compile(r"<([a-z]+)>")
_ENDS = 3


def _expanded(text, chance, depth):
    def choice(found):
        if found[1] == "block":
            return indent(_block(chance, depth - 1, chance.randint(1, 2)), "    ")
        rules = GRAMMAR[found[1]]
        rules = [it.strip() for it in rules.split(";")] if isinstance(rules, str) else rules
        is_last = depth <= 0 and any(_SYMBOL.search(each) for each in rules)
        return _expanded(chance.choice(rules[:_ENDS] if is_last else rules), chance, depth - 1)

    return _SYMBOL.sub(choice, text)


def _block(chance, depth, size):
    """Statements whose blocks are less deep, while their expressions keep their depth."""
    kinds = GRAMMAR["statement"] if depth > 0 else ["<simple>"]
    lines = (it for _ in range(size) for it in chance.choice(kinds).split("\n"))
    return "\n".join(_expanded(it, chance, depth if it == "<block>" else 3) for it in lines)


def program(chance):
    """The source of a module."""
    body = _block(chance, 2, chance.randint(1, 3))
    variables = "a, b, c, t, s, o.x, p, frozen(own), frozen(seen), d.get(1)"
    result = _expanded(f"return frozen(<any>), {variables}", chance, 3)
    main = indent(f"{START}{body}\n{result}\n", "    ")
    return f"{HEADER}{_expanded(PROGRAM, chance, 2)}\ndef main(n, xs, ids):\n{main}"
