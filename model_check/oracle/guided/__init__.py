"""The servers behind an `adapter`, for the runs of `model_check.drive`.

`shortcuts` return them to an earlier state.
"""
