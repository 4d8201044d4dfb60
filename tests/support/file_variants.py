"""The ways in which editors, loggers and container runtimes write the same lines."""

import gzip
import io
import json
import zipfile
from compression import zstd

TIME = "2026-01-05T10:00:00.000Z"

ENCODINGS = {
    "clean": str.encode,
    "bom": lambda text: text.encode("utf-8-sig"),
    "crlf": lambda text: text.replace("\n", "\r\n").encode(),
    "cr": lambda text: text.replace("\n", "\r").encode(),
    "blank-lines": lambda text: ("\n \n" + text.replace("\n", "\n\t\n\n")).encode(),
    "no-last-end": lambda text: text.rstrip("\n").encode(),
    "gzip": lambda text: gzip.compress(text.encode()),
    "gzip-members": lambda text: b"".join(gzip.compress(b.encode()) for b in (text[:9], text[9:])),
    "zstd": lambda text: zstd.compress(text.encode("utf-8-sig")),
}
"""From a text to the bytes of a file."""


def _zipped(text):
    with zipfile.ZipFile(data := io.BytesIO(), "w") as archive:
        archive.writestr("log", text)
    return data.getvalue()


REFUSED_ENCODINGS = {
    "utf-16": (lambda text: text.replace("\n", "\r\n").encode("utf-16"), "iconv -f UTF-16"),
    "utf-16-le": (lambda text: text.encode("utf-16-le"), "iconv"),
    "utf-32": (lambda text: text.encode("utf-32"), "iconv"),
    "windows-1252": (lambda text: text.replace('"', '"ä', 1).encode("cp1252"), "WINDOWS-1252"),
    "after-a-hole": (lambda text: bytes(5000) + text.encode(), "tr -d"),
    "zip": (_zipped, "unpack it"),
}
"""The same for files that are not read, with the remedy that the error names."""


def _each(form, other=None):
    """Every line in a form, with a line for people before it."""
    other = other or form("listening on {addr} [ok]")
    return lambda lines: [each for line in lines for each in (other, form(line))]


def _merged(fields):
    """A logger that adds its fields to the object."""
    other = json.dumps(fields | {"level": "info", "event": "started", "server": 1})
    return _each(lambda line: json.dumps(fields | json.loads(line)), other)


def _split(lines, form, size):
    """A runtime that splits long lines, while the program also writes to another stream."""
    for line in lines:
        pieces = [line[start : start + size] for start in range(0, len(line), size)]
        for number, piece in enumerate(pieces, start=1):
            yield form("stdout", piece, number == len(pieces))
            yield form("stderr", "retrying", True)


def _docker(stream, text, is_last):
    return json.dumps({"log": text + "\n" * is_last, "stream": stream, "time": TIME})


def _cri(stream, text, is_last):
    return f"{TIME} {stream} {'F' if is_last else 'P'} {text}"


def _journal(stream, text, is_last):
    split = {} if is_last else {"_LINE_BREAK": "line-max"}
    return json.dumps(
        {"__CURSOR": "s=1", "_PID": "1" if stream == "stdout" else "2", "MESSAGE": text} | split
    )


def _slog_text(line):
    return f"time={TIME} level=INFO msg={json.dumps(line)} node=a"


def _coloured(line):
    return f"\x1b[2m{TIME}\x1b[0m \x1b[32m INFO\x1b[0m \x1b[1m{line}\x1b[0m"


def _indented(lines, form):
    texts = (f"{TIME} INFO {json.dumps(json.loads(line), indent=2)}" for line in lines)
    return [form(each) for text in texts for each in text.split("\n")]


LOGGERS = {
    "go-log": _each(lambda line: f"2026/01/05 10:00:00 {line}"),
    "zap-console": _each(lambda line: f'{TIME}\tINFO\traft/node.go:12\t{line}\t{{"node": "a"}}'),
    "zap-json": _merged({"level": "info", "ts": 1.5, "caller": "n.go:1", "msg": "t", "zone": "b"}),
    "zap-json-field": _each(
        lambda line: f'{{"level":"debug","ts":1.5,"msg":"trace","line":{line}}}',
        '{"level":"info","ts":1.5,"msg":"became leader","server":1,"term":2}',
    ),
    "zap-json-text": _each(lambda line: json.dumps({"level": "info", "ts": 1.5, "msg": line})),
    "slog-json": _merged({"time": TIME, "level": "INFO", "source": {"file": "n.go"}, "msg": "t"}),
    "slog-text": _each(_slog_text),
    "log4j": _each(
        lambda line: f"2026-01-05 10:00:00,000 [main] INFO  o.e.Raft {{id=1}} - {line}",
        "\tat org.example.Raft.run(Raft.java:12)",
    ),
    "logstash": _merged({"@timestamp": TIME, "@version": "1", "logger_name": "o.e.Raft"}),
    "python": _each(lambda line: f"INFO:raft.trace:{line}", "INFO:raft:peers {'a': 1}"),
    "docker": _each(lambda line: _docker("stdout", line, True)),
    "docker-slog": _each(lambda line: _docker("stdout", _slog_text(line), True)),
    "fluentd": _each(lambda line: _docker("stdout", line, False)),
    "cri": _each(lambda line: _cri("stdout", line, True)),
    "journal-json": _each(lambda line: _journal("stdout", line, True)),
    "journal-bytes": _each(lambda line: _journal("stdout", [*_coloured(line).encode()], True)),
    "kubectl": _each(lambda line: f"[pod/raft-0/raft] {TIME} {line}"),
    "compose": _each(lambda line: f"\x1b[36mraft-1  |\x1b[0m {line}"),
    "journal-short": _each(lambda line: f"Jan 05 10:00:00 host raft[12]: {line}", "-- Boot 1 --"),
    "colours": _each(_coloured),
    "array": lambda lines: [f"[{','.join(lines)}]"],
    "array-by-line": lambda lines: ["[", ",\n".join(lines), "]"],
    "between-dumps": _each("INFO {}".format, "DEBUG Raft {\n    term: 1,\n}\nDEBUG begin {"),
    "zap-console-fields": _each(lambda line: f'{TIME}\tINFO\tt\t{{"zone": 1, {line[1:]}', "INFO"),
    "without-line-ends": lambda lines: ["".join(lines)],
}
"""From JSON objects to the lines of a file."""

SPLITTERS = {
    "docker-split": lambda lines: _split((f"{TIME} {each}" for each in lines), _docker, 60),
    "docker-slog-split": lambda lines: _split(map(_slog_text, lines), _docker, 90),
    "cri": lambda lines: _split(lines, _cri, 50),
    "journal-json": lambda lines: _split(lines, _journal, 70),
    "array-indented": lambda lines: [json.dumps([*map(json.loads, lines)], indent=2)],
    "array-in-object": lambda lines: [json.dumps({"lines": [*map(json.loads, lines)]}, indent=1)],
    "indented": lambda lines: [json.dumps(json.loads(line), indent=2) for line in lines],
    "indented-after-prefix": lambda lines: _indented(lines, str),
    "indented-in-journal": lambda lines: _indented(lines, "Jan 05 10:00:00 h raft[12]: ".__add__),
    "indented-in-docker": lambda lines: _indented(lines, lambda it: _docker("stdout", it, True)),
}
"""The same for forms that spread an object over several lines, and so are not read."""


def text_of(lines):
    return "".join(f"{line}\n" for line in lines)
