"""The files of earlier releases.

=================  ==========================================================================
`baselines`        gives keys to the entries of baselines
`check_reports`    reads the reports of ``check``, to replay them
`report_fields`    writes the fields that reports had, for the scripts that read them
`traces`           reads the first lines of traces
`vectors`          checks suites of vectors
=================  ==========================================================================

Schedules, histories, profile locks and the adapter protocol have only grown, and need nothing.
"""
