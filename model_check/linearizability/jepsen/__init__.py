"""Reads the histories that Jepsen, Maelstrom, Knossos and Porcupine write.

They record *events*: an invocation, and later its completion. `edn` parses Clojure's notation.
`events` finds the events in each kind of file, `calls` pairs them, and `operations` says what each
pair means, with `keys`. `edn_values` gives the values EDN's equality, and `lost_answers` refuses a
history in which a skipped line may be an answer. See ``spec/formats/history_format.md``.
"""
