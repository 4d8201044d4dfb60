"""Everything for a browser: results as `pages`, and the interactive `explorer`."""
