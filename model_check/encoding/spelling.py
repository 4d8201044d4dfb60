"""Repairs JSON whose names or values are spelt differently than its format demands.

This is the slow path, for values that a strict decoder has refused. The format's types guide the
repair. A value that cannot be repaired is left as it is, so that the decoder reports it.
"""

import re
from collections.abc import Collection, Mapping
from functools import cache, lru_cache
from typing import Any

from msgspec import inspect

from model_check.inputs.loggers import plain
from raft_ref.support.text import listed, shortened

_NUMBER = re.compile(r"-?[0-9]{1,20}")
# A message's name in lower case without separators: the kind, and whether it is a reply.
_KIND = re.compile(
    r"(?:msg|message|rpc)?(?:(?P<pre>(?:request)?prevote|prerequestvote)|(?P<vote>(?:request)?vote)"
    r"|(?P<snapshot>(?:install)?snap(?:shot)?)|(?P<now>timeoutnow)|app(?:end(?:entries|entry)?)?)"
    r"(?:rpc)?(?:request|req|args)?(?P<reply>reply|response|resp|res|rsp|result)?"
    r"(?:msg|message|rpc)?"
)
_KINDS = {
    "pre": "PreVote",
    "vote": "RequestVote",
    "snapshot": "InstallSnapshot",
    "now": "TimeoutNow",
}


class UnknownWord(ValueError):
    """A field has a value that is not among its allowed words."""


def word_among(text: str, words: Collection[str]) -> str | None:
    """The word among ``words`` that ``text`` stands for in another spelling; None if none does.

    >>> [word_among(each, ["pre_candidate"]) for each in ("StatePreCandidate", "PRE-CANDIDATE")]
    ['pre_candidate', 'pre_candidate']
    """
    return text if text in words else _by_stem(tuple(words)).get(_stem(text[:100]))


@cache
def _by_stem(words: tuple[str, ...]) -> Mapping[str, str]:
    return {_stem(word): word for word in words}


@lru_cache(maxsize=1024)
def _stem(text: str) -> str:
    """Return ``text`` without its qualifier, case and a word such as "State" around it."""
    name = plain(re.split(r"\.|::", text)[-1])
    return re.sub("^(?:raft)?(?:state|role)(?=.)|(?<=.)(?:state|role)$", "", name)


@lru_cache(maxsize=1024)
def kind_spelt(text: str) -> str | None:
    """The kind of message that ``text`` spells, by the paper's name.

    >>> [kind_spelt(each) for each in ("RequestVoteResponse", "append_entries", "MsgAppResp", "Hi")]
    ['RequestVoteReply', 'AppendEntries', 'AppendEntriesReply', None]
    """
    found = _KIND.fullmatch(plain(re.split(r"\.|::", text[:100])[-1]))
    if found is None:
        return None
    request = next((kind for group, kind in _KINDS.items() if found[group]), "AppendEntries")
    return f"{request}Reply" if found["reply"] else request


@cache
def shape_of(annotation: Any) -> inspect.Type:
    """Return the description of a type that `respelt` takes as ``shape``."""
    return inspect.type_info(annotation)


def respelt(value: Any, shape: inspect.Type, name: str = "") -> Any:
    """Return ``value`` with its field names, enumerated words and scalars fitted to ``shape``.

    Raises:
        UnknownWord: if the value of the field ``name``, or of one within it, is no valid word.
    """
    match shape, value:
        case inspect.Metadata(type=inner), _:
            return respelt(value, inner, name)
        case inspect.UnionType(), _:
            return _respelt_member(value, shape, name)
        case inspect.StructType(), dict():
            return _respelt_fields(value, shape)
        case inspect.CollectionType(item_type=item), list() | None:  # Go writes null for []
            return [respelt(each, item, name) for each in value or ()]
        case inspect.DictType(value_type=item), dict():
            return {key: respelt(each, item, name) for key, each in value.items()}
        case inspect.LiteralType(values=[str(), *_]), str():
            return required_word(value, [str(each) for each in shape.values], name)
        case _:
            return _respelt_scalar(value, shape)


def required_word(text: str, words: Collection[str], name: str) -> str:
    """Return the word among ``words`` that ``text``, the value of the field ``name``, stands for.

    Raises:
        UnknownWord: if there is none.
    """
    word = word_among(text, words)
    if word is None:
        valid = listed(words, len(words))
        raise UnknownWord(f"'{shortened(text, 40)}' is not known as {name}; write one of {valid}")
    return word


def _respelt_member(value: Any, union: inspect.UnionType, name: str) -> Any:
    members = [each for each in union.types if not isinstance(each, inspect.NoneType)]
    if value is None and len(members) < len(union.types):
        return None
    if isinstance(value, str) and any(isinstance(each, inspect.StrType) for each in members):
        return value
    if isinstance(value, dict):
        members.sort(key=lambda each: not isinstance(each, inspect.DictType | inspect.StructType))
    return respelt(value, members[0], name)


def _respelt_scalar(value: Any, shape: inspect.Type) -> Any:
    match shape, value:
        case inspect.IntType() | inspect.LiteralType(), str() if _NUMBER.fullmatch(value):
            return int(value)  # the JSON of protocol buffers quotes 64-bit numbers
        case inspect.IntType() | inspect.LiteralType(), float() if value.is_integer():
            return int(value)
        case inspect.StrType(), int() if not isinstance(value, bool):
            return str(value)
        case inspect.BoolType(), str() if value.lower() in ("true", "false"):
            return value.lower() == "true"
        case inspect.BoolType(), 0 | 1:
            return bool(value)
        case _:
            return value


def _respelt_fields(value: dict[str, Any], shape: inspect.StructType) -> dict[str, Any]:
    fields = _fields(shape)
    result = {}
    for key, each in value.items():
        field = fields.get(key) or fields.get(plain(key))
        # An unknown key stays for the decoder to report, as does a second spelling of a field.
        if field is None or (field.encode_name != key and field.encode_name in value):
            result[key] = each
        else:
            result[field.encode_name] = respelt(each, field.type, field.encode_name)
    return result


_FIELDS: dict[type, dict[str, inspect.Field]] = {}


def _fields(shape: inspect.StructType) -> Mapping[str, inspect.Field]:
    """The fields of an object by their names, as they are and `plain`."""
    if shape.cls not in _FIELDS:
        _FIELDS[shape.cls] = {
            key: each
            for each in shape.fields
            for key in (each.encode_name, plain(each.encode_name))
        }
    return _FIELDS[shape.cls]
