"""Writes the bytes that etcd's members send."""

import json

TYPES = {"MsgProp": 2, "MsgApp": 3, "MsgAppResp": 4, "MsgVote": 5, "MsgVoteResp": 6, "MsgSnap": 7}
TYPES |= {"MsgHeartbeat": 8}
NUMBERS = {"type": 1, "to": 2, "sender": 3, "term": 4, "log_term": 5, "index": 6, "entries": 7}
NUMBERS |= {"commit": 8, "snapshot": 9, "reject": 10, "reject_hint": 11, "context": 12}
STREAM_OPENS = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
NO_CONTENT = b"HTTP/1.1 204 No Content\r\n\r\n"


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def protobuf(fields: dict[int, int | bytes | list]) -> bytes:
    def encoded(number: int, value: int | bytes | list) -> bytes:
        if isinstance(value, list):
            return b"".join(encoded(number, each) for each in value)
        if isinstance(value, int):
            return varint(number << 3) + varint(value)
        return varint(number << 3 | 2) + varint(len(value)) + value

    return b"".join(map(encoded, fields, fields.values(), strict=True))


def message(kind: str, **fields: int | bytes | list) -> bytes:
    return protobuf({1: TYPES[kind]} | {NUMBERS[name]: each for name, each in fields.items()})


def entry(term: int, index: int, data: bytes = b"", kind: int = 0) -> bytes:
    return protobuf({1: kind, 2: term, 3: index, 4: data})


def conf_change(term: int, index: int, change: int, node: int, url: str) -> bytes:
    context = json.dumps({"id": node, "peerURLs": [url]}).encode()
    return entry(term, index, protobuf({2: change, 3: node, 4: context}), kind=1)


def snapshot(index: int, term: int, voters: list[int], learners: list[int], data: bytes) -> bytes:
    return protobuf(
        {1: data, 2: protobuf({1: protobuf({1: voters, 2: learners}), 2: index, 3: term})}
    )


def frame(content: bytes) -> bytes:
    return len(content).to_bytes(8, "big") + content


def continuation(entries: list[bytes], commit: int) -> bytes:
    count, end = (number.to_bytes(8, "big") for number in (len(entries), commit))
    return b"\1" + count + b"".join(map(frame, entries)) + end


def chunk(content: bytes) -> bytes:
    return b"%x\r\n%s\r\n" % (len(content), content)


def head(line: str, caller: int, url: str, *more: str, cluster: str = "c1") -> bytes:
    headers = [f"X-Server-From: {caller:x}", f"X-PeerURLs: {url}", f"X-Etcd-Cluster-ID: {cluster}"]
    return "\r\n".join([f"{line} HTTP/1.1", "Host: peer", *headers, *more, "", ""]).encode()


def post(content: bytes, caller: int, url: str, cluster: str = "c1") -> bytes:
    length = f"Content-Length: {len(content)}"
    return head("POST /raft", caller, url, length, cluster=cluster) + content


def snapshot_head(caller: int, url: str) -> bytes:
    return head("POST /raft/snapshot", caller, url, "Transfer-Encoding: chunked")


def stream_request(kind: str, caller: int, callee: int, url: str) -> bytes:
    return head(f"GET /raft/stream/{kind}/{caller:x}", caller, url, f"X-Raft-To: {callee:x}")
