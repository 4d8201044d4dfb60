"""Tests of the check of traces."""
