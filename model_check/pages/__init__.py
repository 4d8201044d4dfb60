"""Results as HTML pages, which need neither a network nor scripts."""
