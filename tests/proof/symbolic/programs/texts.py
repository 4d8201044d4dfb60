"""Strings, and the encodings of messages."""

import ast
import base64
import json
import logging
import pickle
from dataclasses import asdict

from tests.proof.symbolic.programs.records import Log, Record, Role

# ruff: noqa: S301, S307 - they decode what was just encoded

LOGGER = logging.getLogger(__name__)


def comparisons(log: Log, text: str) -> object:
    return text == "x", text in ("y", "12"), bool(text), text != log[0].command


def lookup(text: str) -> object:
    return {"x": 1, "leader": 2}[text]


def match_on_a_string(text: str) -> object:
    match text:
        case "x" | "y":
            return 1
        case str():
            return text


def methods(text: str) -> object:
    return bool(text.startswith("x")), text.upper() == "X", "e" in text, len(text)


def parsing(text: str) -> object:
    try:
        return int(text)
    except ValueError:
        return None


def formatted_numbers(a: int) -> object:
    return f"term {a}" == "term 1", "%d" % a == "2", "{:02}".format(a) == "03"  # noqa: UP031, UP032


def formatted_choices(role: Role, vote: int | None) -> object:
    return f"{role.value} for {vote!r:>4}", str(vote), "-".join([role.name, "x"])


def number_as_text(a: int, b: int) -> object:
    return str(a), int(f"{a}"), str(a) == str(b)


def logging_changes_nothing(a: int, log: Log) -> object:
    LOGGER.debug("term %d, log %r", a, log)
    return a


def json_round_trip(a: int, log: Log, vote: int | None) -> object:
    message = {"term": a, "vote": vote, "log": [asdict(each) for each in log]}
    return json.loads(json.dumps(message).encode())


def json_changes_keys_and_tuples(a: int, text: str) -> object:
    return json.loads(json.dumps({2: (a, text), 1: {None: True}}, sort_keys=True))


def json_with_hooks(log: Log) -> object:
    return json.loads(json.dumps(log, default=asdict), object_hook=lambda it: Record(**it))


def json_lacks_sets(a: int) -> object:
    return json.dumps([a, {1}])


def json_is_a_snapshot(a: int, log: Log) -> object:
    terms = [each.term for each in log]
    stored = json.dumps(terms)
    del terms[a:]
    return stored, stored == json.dumps(terms)


def pickle_round_trip(log: Log, role: Role) -> object:
    payload = base64.b64encode(pickle.dumps((role, log))).decode()
    return pickle.loads(base64.b64decode(payload))


def pickle_as_hex(a: int) -> object:
    return pickle.loads(bytes.fromhex(pickle.dumps({"term": a}).hex()))


def repr_round_trip(a: int, log: Log, text: str) -> object:
    return repr(log), eval(repr((a, log))), ast.literal_eval(repr([a, text]))


def text_plus_number(a: int) -> object:
    return "term " + a  # type: ignore[operator]


def joined_numbers(log: Log) -> object:
    return ",".join(each.term for each in log)  # type: ignore[misc]


def missing_argument_of_a_format(a: int) -> object:
    return "%d %d" % (a,)  # noqa: F507, UP031


def format_that_some_values_lack(a: int, vote: int | None) -> object:
    return f"{a}: {vote:d}"


def equal_texts_of_lists_that_are_split(a: int, log: Log) -> object:
    terms = [each.term for each in log]
    return json.dumps(terms[:a] + terms[a:]) == json.dumps(terms[:1] + terms[1:])


def equal_texts_of_unfollowed_data(a: int, log: Log) -> object:
    lines = [f"term {each.term}" for each in log]
    return json.dumps(lines) == json.dumps(lines), str(a) == f"term {a}".split()[1]


def json_lacks_tuples_as_keys(a: int) -> object:
    return json.dumps({(1, 2): a})


def equal_texts_after_a_change(a: int, log: Log, vote: int | None) -> object:
    terms = [each.term for each in log]
    return json.dumps([vote, terms]) == json.dumps([a, [*terms[:-1], a]])


def patterns_on_a_command(text: str) -> object:
    match text.split("e"):
        case ["x"]:
            return 1
        case [_, second, *rest]:
            return second, rest
    return None


def words_of_a_command(text: str) -> object:
    operation, *arguments = text.split("e")
    return operation == "x", arguments


def size_of_stored_data(a: int) -> object:
    data = bytes(pickle.dumps(a))
    return pickle.loads(data) if len(data) > 0 else None


def bytes_of_a_text(a: int, text: str) -> object:
    return json.loads(bytes(json.dumps(a), "utf-8")), bytes(text, encoding="utf-8").decode()


def filled_beyond_ascii(text: str) -> object:
    return f"{text!a:\xb7<3}" == "''\xb7", "{!a:\xb7<3}".format(text) == "''\xb7"  # noqa: UP032
