// Package porcupine is an empty stand-in for the linearizability checker of that name, with which
// newer testers of the MIT 6.5840 Raft lab draw a timeline. raft-ref lab builds a solution with it
// where the real module cannot be downloaded. It declares only what those testers need to compile,
// and draws nothing.
package porcupine

import "io"

type value = interface{}

type Annotation struct {
	ClientId                                              int
	Start, End                                            int64
	Tag, Description, Details, TextColor, BackgroundColor string
}

type Operation struct{ Input, Output value }

type Model struct{ Partition, Init, Step, Equal, DescribeOperation, DescribeState value }

type LinearizationInfo struct{}

func (*LinearizationInfo) AddAnnotations([]Annotation) {}

func Visualize(Model, LinearizationInfo, io.Writer) error { return nil }
