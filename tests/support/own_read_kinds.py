"""The adapter of the core, with kinds of its own for the messages of reads at followers."""

import sys

from model_check.stepped.protocol.core import CoreHost

OWN = {'"raft.ReadIndex"': '"MsgReadIndex"', '"raft.ReadIndexReply"': '"MsgReadIndexResp"'}
HOST = CoreHost()


def main() -> None:
    """Pass each request on, and rename the kinds in its reply."""
    for request in sys.stdin:
        reply = HOST.reply(request).decode()
        for known, own in OWN.items():
            reply = reply.replace(known, own)
        print(reply, flush=True)


if __name__ == "__main__":
    main()
