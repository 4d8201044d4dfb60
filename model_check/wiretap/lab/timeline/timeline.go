// Package porcupine stands in for the module with which the newer testers draw a timeline, where
// that cannot be downloaded. It draws nothing, and no test of the Raft lab uses more of it.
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
