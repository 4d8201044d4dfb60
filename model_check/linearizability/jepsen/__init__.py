"""Reads the histories that Jepsen, Maelstrom, Knossos and Porcupine write.

They record *events*: an invocation, and later its completion. `edn` parses Clojure's notation.
`events` finds the events in each kind of file, `calls` pairs them, and `operations` says what each
pair means, with `keys`. See ``spec/formats/history_format.md``.
"""
