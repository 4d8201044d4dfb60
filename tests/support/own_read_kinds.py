"""The adapter of the core, with kinds of its own for the messages of reads at followers."""

from __future__ import annotations

import subprocess
import sys

from model_check.oracle.adapter.core import COMMAND

OWN = {b'"raft.ReadIndex"': b'"MsgReadIndex"', b'"raft.ReadIndexReply"': b'"MsgReadIndexResp"'}


def main() -> None:
    """Pass each request on, and rename the kinds in its reply."""
    with subprocess.Popen(COMMAND, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as core:  # noqa: S603 - our own adapter
        assert core.stdin is not None
        assert core.stdout is not None
        for request in sys.stdin.buffer:
            core.stdin.write(request)
            core.stdin.flush()
            reply = core.stdout.readline()
            for known, own in OWN.items():
                reply = reply.replace(known, own)
            sys.stdout.buffer.write(reply)
            sys.stdout.buffer.flush()


if __name__ == "__main__":
    main()
