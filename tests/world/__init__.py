"""Tests of Rafts that run freely in the simulated world, and of `lab` and `maelstrom`."""
