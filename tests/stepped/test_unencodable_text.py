"""Text of a server that is not Unicode, such as a Latin-1 file name, is no fault of the adapter."""

import json

import pytest

from model_check.cli.main import run
from model_check.encoding.decoding import AdapterProtocolError
from model_check.stepped.protocol.replies import looks_like_reply
from model_check.stepped.protocol.requests import decode_reply
from tests.stepped.test_adapter_protocol import DELIVER, MESSAGE, REPLY


@pytest.mark.parametrize(
    ("written", "read"),
    [(rb"caf\udce9", r"caf\udce9"), (b"caf\xe9", r"caf\udce9"), (rb"\ud83d \u00e9", "\\ud83d é")],
)
def test_a_crash_keeps_its_text(written, read):
    line = b'{"type":"error","in_reply_to":%d,"code":13,"text":"%s"}' % (DELIVER.msg_id, written)
    assert looks_like_reply(line)
    assert decode_reply(line, DELIVER).text == read


def test_a_payload_is_never_changed():
    line = json.dumps(REPLY | {"messages": [MESSAGE | {"payload": "\udce9"}]}).encode()
    with pytest.raises(AdapterProtocolError, match="surrogate"):
        decode_reply(line, DELIVER)


def test_such_an_option_is_a_usage_error(capsys):
    assert run(["conform", "--option", "name=caf\udce9", "--", "adapter"]) == 2
    assert "no UTF-8" in capsys.readouterr().err
