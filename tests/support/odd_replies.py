"""An adapter that changes the replies of another: ``odd_replies.py HOW COMMAND...``.

HOW is ``text``, ``dies``, ``nested``, or ``FIELD=NUMBER@N``: from the Nth reply on, every field of
that name has that number.
"""

import json
import subprocess
import sys

TEXT = "<script>1</script>\"\"\"''' [bold]b[/x] ]]> %%{0}%%\x1b[2J\x00\n::error::x\n##[error]y\\"


def with_number(value, name, number):
    if isinstance(value, list):
        return [with_number(each, name, number) for each in value]
    if not isinstance(value, dict):
        return value
    return {k: number if k == name else with_number(v, name, number) for k, v in value.items()}


def with_text(reply):
    if "name" in reply:
        reply["name"] = TEXT
    if reply["type"] == "error":
        reply["text"] = TEXT
    if reply["type"] == "election_timeout_ok" and reply["messages"]:
        odd = {"kind": TEXT, "fields": {TEXT: TEXT}, "payload": "gossip"}
        reply["messages"].append(reply["messages"][0] | odd)
    return reply


def main(how, *command):
    pipe = subprocess.PIPE
    inner = subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True)  # noqa: S603
    for count, line in enumerate(sys.stdin):
        request = asked = json.loads(line)
        if request.get("payload") == "gossip":
            asked = {"type": "heartbeat_timeout"} | {k: request[k] for k in ("msg_id", "node")}
        print(json.dumps(asked), file=inner.stdin, flush=True)
        reply = json.loads(inner.stdout.readline())
        if asked is not request:
            reply["type"] = "deliver_ok"
        if "=" in how:
            name, number, first = how.replace("@", "=").split("=")
            reply = with_number(reply, name, int(number)) if count >= int(first) else reply
        elif how == "text":
            reply = with_text(reply)
        elif request["type"] == "election_timeout" and how == "dies":
            sys.exit(TEXT)
        elif request["type"] == "election_timeout":
            reply["messages"][0] |= {
                "kind": "Hi",
                "fields": {"a": json.loads("[" * 500 + "]" * 500)},
            }
        print("\ufeff" * (count == 0) + json.dumps(reply), end="\r\n", flush=True)


if __name__ == "__main__":
    sys.stdout.reconfigure(encoding="utf-8")
    main(*sys.argv[1:])
