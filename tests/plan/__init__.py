"""Tests of `model_check.plan`."""
