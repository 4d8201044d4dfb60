"""Encodes the core's values, messages and events as JSON, for all file formats and for adapters.

A *part* is a `msgspec` type for one piece of a format. `parts` derives such types from the core's
declarations; `values`, `entries`, `messages` and `events` have those that several formats share.
`decoding` checks a text against a type, and `spelling` repairs common variations. `cache` avoids
translating the same text twice. `number_sets` decodes sets of numbers that are written as ranges.
"""
