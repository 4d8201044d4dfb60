"""Schedules as text, which people read and write; see ``spec/formats/schedule_format.md``.

A line describes a message instead of containing it, so one schedule fits many implementations. In
reading order: `steps` has the lines as types, `parser` reads them, `mailbox` finds the message that
a line describes, `interpreter` plays a schedule, and `writer` turns a run into one. `healing` adds
the moves of a healing phase. `limits` records a limit of availability with its schedule.
"""
