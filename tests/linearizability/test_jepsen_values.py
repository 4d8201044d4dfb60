"""Jepsen's values compare as in EDN, and keys are found or called ambiguous."""

import json
from itertools import combinations

import pytest

from model_check.linearizability.files import find_runs, read_history
from model_check.linearizability.jepsen.edn import NotEdn, first_form
from model_check.linearizability.judging import judge_history, verdict_of
from raft_ref.support.errors import InputError
from tests.cli.test_linearizable_files import columns, maps

CLASSES = r"""
1 = +1 = 1N = 2/2 = 0x1 | 1.0 = 1e0 = 10E-1 | 1M = 1.00M | "1" | "1.0" | "1M" | 0 = -0 | 0.0 = -0.0
0.5 | 1/2 = 2/4 | 0.5M = 5e-1M | "0.5" | "1/2" | 10 | 1_0 | 8 = 010 | ##Inf = 1e999 | "##Inf"
0.1000000000000000000000000000000001M | 0.1000000000000000000000000000000002M | ##-Inf | ##NaN
a | "a" = "\u0061" = "\141" | \a = \u0061 | :a | ":a" | "\\a" | "'a" | "\":a\"" | \space = \u0020
true | "true" | nil | "nil" | [] = () | {} | #{} | "[]" | "#{}" | ["a" "b"] | ["a\" \"b"] | \,
[1] = (1) = [#_ 2 1] = [#_ #a/b 2 1] = ^{:m 1} [1] = [^:m 1] | {1 2} | {"1" 2} | {a 1} | {"a" 1}
#:a{:x 1, :_/y 2, :b/z 3, s 4} = {:y 2, :a/x 1, :b/z 3, a/s 4} | #:b{:x 1} | {:x 1} | #a.R{:x 1}
#a/b 1 = #a/b #_ 2 1 | #a/c 1 | #"\d" | #"d" | "d" | #{1 :a} = #{:a 1} | #{1 ":a"}
#inst "2020-01-01T01:00:00.000+01:00" = #inst "2020-01-01T00:00:00Z" = #inst "2020" | "2020"
#inst "2020-01-01T00:00:00.000000001-00:00" | #uuid "1E-AB" = #uuid "1e-ab" | "1e-ab"
35 = 36rZ = 2r100011 = 70/02 | -35 = -36rz | 2r2 | [4] = #^:m [4] = #^{:m 1} [4]
[3] = [3#_2] = [3#_#{2}] | [b] | [b#_2] | [b c] = [b^:m c] | :b~c | :b~d | :b | b~c
#inst "2016-12-31T23:59:60Z" = #inst "2017-01-01T00:59:60+01:00" | #inst "2016-12-31T23:59:59Z"
""".replace("~", "\N{NO-BREAK SPACE}")
VALUES = [
    (number, text)
    for number, group in enumerate(CLASSES.strip().replace("\n", " | ").split(" | "))
    for text in group.split(" = ")
]


@pytest.fixture
def read(tmp_path):
    def history(text, independent=None):
        (tmp_path / "history").write_text(text)
        return read_history(find_runs([tmp_path / "history"])[0], independent)

    return history


@pytest.mark.expensive
@pytest.mark.parametrize("form", [str, maps])
@pytest.mark.parametrize("shape", ["%s", "[%s]", "#{%s}", "{%s 0}", "{0 %s}"])
def test_only_equal_values_and_keys_are_equal(read, form, shape):
    calls = (f"write [{shape % text} {shape % text}]" for _, text in VALUES)
    keyed = read(form(columns(*calls)), True).lines()
    plain = read(form(columns(*(f"write {shape % text}" for _, text in VALUES))), False).lines()
    assert [each.value for each in keyed] == [each.value for each in plain]
    for (one, first), (other, second) in combinations(zip(VALUES, keyed, strict=True), 2):
        found = {first.key == second.key, first.value == second.value}
        assert found == {one[0] == other[0]}, (one, other)


@pytest.mark.parametrize("text", ["a, \n\n  \n b", "a\rb", "a\r\n\r \nb\r"])
def test_a_string_keeps_its_lines(read, text):
    assert read(maps(columns("write X")).replace("X", f'"{text}"')).lines()[0].value == text


def test_integers_with_more_digits_than_python_converts_are_compared(read):
    digits = "7" * 5000
    texts = digits, f"+{digits}N", f"{digits[:-1]}8", f"-{digits}", f'"{digits}"'
    history = read(maps(columns(*(f"write {text}" for text in texts))))
    values = [each.value for each in history.lines()]
    assert [*map(values.index, values)] == [0, 0, 2, 3, 4]


def test_values_in_json_keep_their_types(read):
    values = [[1], [1.0], "[1]", True, "true", {"a": 1}, {":a": 1}]
    events = (
        {"process": n, "type": "invoke", "f": ":write", "value": e} for n, e in enumerate(values)
    )
    first, *others = (each.value for each in read("\n".join(map(json.dumps, events))).lines())
    assert (first, len(set(others))) == (others[0], 6)


@pytest.mark.parametrize("text", ["{:a 1 :a 2}", "[1 #_]", "[#a/b]", "#:a{:x 1 :a/x 2}"])
def test_invalid_edn_is_refused(text):
    with pytest.raises(NotEdn, match="not valid EDN"):
        first_form(text)


def test_appended_texts_are_joined_and_their_keys_stay_apart(read):
    calls = 'append [1 ":"]', 'append ["1" "b"]', 'append [1 "a"]', 'get [1 nil] -> ok [1 ":a"]'
    assert verdict_of(judge_history(read(columns(*calls)))) == "linearizable"


def two_keys(shape, asked, value=5):
    writes = (f"write {shape % each}" for each in ((1, 5), (2, 6)))
    return columns(*writes, f"read {asked} -> ok {shape % (1, value)}")


@pytest.mark.parametrize(
    ("shape", "asked"),
    [
        *(("[%d %d]", "1"), ("[%d %d]", "[1]"), ("{%d %d}", "{1 nil}")),
        *(("{:key %d :value %d}", "1"), ("{:id %d :v %d}", "{:id 1 :v nil}")),
        *(("{%d %d}", "1"), ('{"k%d" %d}', '"k1"')),
    ],
)
def test_a_read_shows_where_the_key_is(read, shape, asked):
    found = [verdict_of(judge_history(read(two_keys(shape, asked, each)))) for each in (5, 6)]
    assert found == ["linearizable", "not-linearizable"]


@pytest.mark.parametrize(
    ("shape", "asked"),
    [
        ("[%d %d]", "nil"),
        ("[%d %d]", "[1 5]"),
        ("{:k %d :v %d}", "nil"),
        ("[:t %d %d]", "[:t 1]"),
        ("{:key %d :value %d :time 0}", "nil"),
        ("#a.Tuple{:key %d :value %d}", "1"),
    ],
)
def test_ambiguous_keys_name_the_option(read, shape, asked):
    with pytest.raises(InputError, match=r"keys are ambiguous.*--no-independent"):
        judge_history(read(two_keys(shape, asked)))
    assert verdict_of(judge_history(read(two_keys(shape, asked), False))) == "not-linearizable"


@pytest.mark.parametrize("asked", ["nil", "{1 5}"])
def test_maps_of_one_entry_may_hold_keys(read, asked):
    text = two_keys("{%d %d}", asked)
    with pytest.raises(InputError, match="keys are ambiguous"):
        judge_history(read(text))
    found = [verdict_of(judge_history(read(text, each))) for each in (True, False)]
    assert found == ["linearizable", "not-linearizable"]


@pytest.mark.parametrize(
    ("update", "right"),
    [
        ("cas [1 [nil 5]]", "5"),
        ("cas {:key 1 :from nil :to 5}", "5"),
        ('append [1 "a"]', '"a"'),
        ("write [1 6] -> fail [1 6]", "[1 nil]"),
        ("write {1 1}", "{1 1}"),
    ],
)
def test_any_update_shows_how_keys_are_written(read, update, right):
    texts = (columns(update, f"read 1 -> ok {each}") for each in (right, 6))
    assert [verdict_of(judge_history(read(each))) for each in texts] == [
        "linearizable",
        "not-linearizable",
    ]


@pytest.mark.parametrize("key", ["x", "a b", 1])
def test_a_bare_key_in_json_names_a_field(read, key):
    calls = [("write", {key: 5}, None), ("write", {"y": 6}, None), ("read", key, 5)]
    events = (
        json.dumps({"process": 0, "type": kind, "f": f, "value": value})
        for f, *values in calls
        for kind, value in zip(("invoke", "ok"), values, strict=True)
    )
    assert verdict_of(judge_history(read("\n".join(events)))) == "linearizable"


@pytest.mark.parametrize(
    ("calls", "passes_with_keys"),
    [
        (("acquire :a", "acquire :b"), True),
        (("acquire :a", "release :b", "acquire :a"), False),
        (("cas [nil [1 2]]", "read nil -> ok [1 2]"), False),
    ],
)
def test_the_name_of_a_lock_or_a_nil_may_be_a_key(read, calls, passes_with_keys):
    text = columns(*calls)
    with pytest.raises(InputError, match="keys are ambiguous"):
        judge_history(read(text))
    assert verdict_of(judge_history(read(text, passes_with_keys))) == "linearizable"
    assert verdict_of(judge_history(read(text, not passes_with_keys))) == "not-linearizable"


def test_locks_with_names_have_a_verdict_if_both_readings_agree(read):
    texts = (columns("acquire :a", each, "acquire :b") for each in ("release :a", "acquire :a"))
    assert [verdict_of(judge_history(read(each))) for each in texts] == [
        "linearizable",
        "not-linearizable",
    ]


@pytest.mark.parametrize(("text", "value"), [("\x1b[31ma", "\x1b[31ma"), (r"a\u0000b", "a\0b")])
def test_colours_and_escaped_zeros_in_a_string_are_data(read, text, value):
    log = columns(*["write 1"] * 9, f'write "{text}"')
    assert read(log).lines()[-1].value == value


def test_the_colours_of_a_highlighter_are_no_data(read):
    log = columns(*["write 1"] * 9, 'write \x1b[1m"\x1b[31ma"\x1b[0m')
    assert read(log).lines()[-1].value == "a"


def test_a_lost_item_is_not_taken_for_another_key(read):
    with pytest.raises(InputError, match="keys are ambiguous"):
        judge_history(read(columns("append {:id 1}", "read :log -> ok nil")))


@pytest.mark.parametrize(
    ("shape", "asked"), [("[%d %d]", "1"), ("{%d %d}", "{1 nil}"), ("{:key %d :v %d}", "{:key 1}")]
)
def test_a_read_that_gets_another_key_does_not_pass(read, shape, asked):
    one, two = shape % (1, 5), shape % (2, 6)
    with pytest.raises(InputError, match="--no-independent"):
        judge_history(read(columns(f"write {one}", f"write {two}", f"read {asked} -> ok {two}")))


@pytest.mark.parametrize("shape", ["[%d %d]", "{:key %d :value %d}"])
def test_a_read_of_nothing_leaves_the_keys_ambiguous(read, shape):
    with pytest.raises(InputError, match="keys are ambiguous"):
        judge_history(read(columns("read nil -> ok nil") + two_keys(shape, "nil")))


@pytest.mark.parametrize("prefix", ["#jepsen/op ", "#my-app.Op", "#a/op? ", "^{:line 1} ", "^:a "])
@pytest.mark.parametrize("dropping", ["; ", "#_"])
def test_dropped_events_stay_dropped_after_any_tag(read, prefix, dropping):
    event = prefix + "{:process %d, :type :invoke, :f :write, :value 1}\n"
    assert len(read(event % 0 + dropping + event % 1).lines()) == 1


def test_a_comment_may_begin_the_first_event(read):
    text = maps(columns("write 1", "read nil -> ok 1")).replace("{", "{ ; first\n", 1)
    assert verdict_of(judge_history(read(text))) == "linearizable"


def test_a_read_may_name_one_register_of_pairs(read):
    text = columns("write [1 5]", "write [2 6]", "read :x -> ok [2 6]")
    assert verdict_of(judge_history(read(text))) == "linearizable"
    with pytest.raises(InputError, match="--no-independent"):
        read(columns("write [1 5]", "read 1 -> ok [1 5]", "read 2 -> ok [1 5]"))


@pytest.mark.parametrize(
    "calls",
    [
        ("write {:id 1 :v 5}", "read {:id 2 :v nil} -> ok {:id 2 :v nil}"),
        ("write [[1 2] 5]", "write [2 6]", "read nil -> ok [[1 2] 5]"),
        ("write [[1 2] 5]", "write [[1 3] 6]", "read [1 2] -> ok [[1 2] 5]"),
    ],
)
def test_an_unwritten_key_or_a_key_that_is_a_pair_is_ambiguous(read, calls):
    with pytest.raises(InputError, match="keys are ambiguous"):
        judge_history(read(columns(*calls)))


def test_a_tab_of_rsyslog_is_data_in_a_string(read):
    log = columns('write "a#011"').replace("\t", "#011")
    assert read(log).lines()[0].value == "a#011"


JSON_EVENTS = """{"process": 0, "type": "invoke", "f": "write", "value": %s}
{"process": 0, "type": "ok", "f": "write"}
{"process": 0, "type": "invoke", "f": "read"}
{"process": 0, "type": "ok", "f": "read", "value": %s}"""
OPERATIONS = """
{"operation":"set","client":0,"key":0,"value":%s,"invoked":0,"responded":1,"result":"OK"}
{"operation":"get","client":0,"key":0,"invoked":1.5000000000000000001,"responded":2,"result":%s}"""


@pytest.mark.parametrize(
    "form",
    [JSON_EVENTS, "[" + JSON_EVENTS.replace("\n", ",") + "]", OPERATIONS],
    ids=["lines", "array", "operations"],
)
@pytest.mark.parametrize(
    ("written", "same", "other"),
    [
        ("0.100000000000000001", "1.000000000000000010e-1", "0.1"),
        ("9007199254740993.0", "9007199254740993", "9007199254740992"),
        ("1e-400", "10e-401", "0"),
        ("1e4000", "10e3999", "2e4000"),
    ],
)
def test_all_digits_of_a_number_in_json_count(read, form, written, same, other):
    found = [verdict_of(judge_history(read(form % (written, each)))) for each in (same, other)]
    assert found == ["linearizable", "not-linearizable"]


@pytest.mark.parametrize(
    ("updates", "other_key"),
    [
        (["write [1 [1 5]]"], ["write [2 [3 4]]", "read 2 -> ok [3 4]"]),
        (["append [1 1]", "append [1 5]"], ["append [2 3]", "read 2 -> ok [3]"]),
    ],
)
def test_an_answer_that_begins_with_its_key_may_be_the_value(read, updates, other_key):
    calls = [*updates, "read 1 -> ok [1 5]"]
    with pytest.raises(InputError, match="may be a value, or the key with a value"):
        read(columns(*calls))
    assert verdict_of(judge_history(read(columns(*calls, *other_key)))) == "linearizable"


def test_a_stale_bare_answer_does_not_pass_as_the_key_with_a_value(read):
    calls = "write [1 [1 5]]", "write [1 5]", "read 1 -> ok 5", "read 1 -> ok [1 5]"
    assert verdict_of(judge_history(read(columns(*calls)))) == "not-linearizable"


def test_only_usual_names_of_the_value_field_may_vary(read):
    text = columns("write {:key 1 :value 5}", "read {:key 1} -> ok {:key 1 :result 5}")
    assert verdict_of(judge_history(read(text))) == "linearizable"
    with pytest.raises(InputError, match="their fields are :error and :value"):
        read(text.replace(":result", ":error"))
