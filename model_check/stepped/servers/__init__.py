"""The servers behind an `adapter`, for the runs of `model_check.simulator`.

`shortcuts` return them to an earlier state, and `caching` saves the steps that runs share.
`settings` draws the settings of a run, and `simplest` reduces those of a saved run. `confirmation`
repeats a violation, and `against` tries it on another build. `process` is the adapter process that
the runs share, and `prefetch` has the steps that it takes ahead of a run.
"""
