package raft

import (
	"slices"
	"strings"
)

// StyleOf returns the style with these fields of cells.py's Style, joined by commas.
func StyleOf(traits string) Style {
	has := func(trait string) bool { return slices.Contains(strings.Split(traits, ","), trait) }
	return Style{has("has_no_op"), has("has_pre_vote"), has("stores_commit"), has("sends_in_parallel")}
}
