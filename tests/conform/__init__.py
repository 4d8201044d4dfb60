"""Tests of `model_check.conform`."""
