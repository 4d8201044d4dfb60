"""Checks that a healthy, connected majority makes progress while a fault lasts.

`phase` lets time pass by the servers' `clocks`. If the cluster stalls, `mechanisms` says how, and
`guarantees` whether that is a violation or only a limit of availability.
"""
