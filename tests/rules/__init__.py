"""Tests of `model_check.rules`."""
