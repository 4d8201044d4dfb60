"""Tests of `model_check.ladder`."""
