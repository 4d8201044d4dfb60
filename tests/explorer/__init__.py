"""Tests of `model_check.explorer`."""
