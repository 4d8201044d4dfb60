// This file parses the options of the adapter, the program through which the checker raft-ref drives
// etcd's Raft library one event at a time. settings.go and library.toml list them.

package main

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3"
)

// A setting is a short form of a Setting. Its lists of values are separated by spaces.
type setting struct {
	// name is a field of raft.Config. A choice of the application has a phrase about it instead.
	option, name, about string
	// standard is the default, if that is neither false nor 0.
	standard, draw, etcd, fixed string
	// isShared is whether all servers need the same value, and isMissing whether this version of the
	// library allows only the default.
	isShared, isMissing bool
}

func (s setting) declaration() Setting {
	declared := Setting{Option: s.option, Name: s.name, About: s.about, Default: s.standard,
		Draw: strings.Fields(s.draw), Fixed: strings.Fields(s.fixed), PerServer: !s.isShared}
	if s.etcd != "" {
		declared.Presets = map[string]string{"etcd": strings.TrimSpace(s.etcd)}
	}
	return declared
}

// options reads the given options for one server.
type options struct {
	id      uint64
	cluster Cluster
	// config gets the value of each setting that has a name.
	config   *raft.Config
	known    []string
	declared []Setting
	err      error
}

// flag returns the value of an option that is not a setting.
func (o *options) flag(name string, standard bool) bool {
	text, isGiven := o.cluster.Options[name]
	if !isGiven {
		text = strconv.FormatBool(standard)
	}
	return parse(o, name, text, "true or false", strconv.ParseBool)
}

// alias lets a flag, if it is given, stand for one of two values of a setting.
func (o *options) alias(flag, option, ifTrue, ifFalse string) {
	value := choose(o.flag(flag, false), ifTrue, ifFalse)
	if _, isGiven := o.cluster.Options[flag]; isGiven {
		o.cluster.Options[option] = value
	}
}

func (o *options) isOn(s setting) bool {
	s.standard = "false"
	return read(o, s, "true or false", strconv.ParseBool)
}

func (o *options) number(s setting) uint64 {
	s.standard = cmp.Or(s.standard, "0")
	return read(o, s, "a number from 0 to 2^63-1", parseNumber)
}

// read declares a setting, and returns its value at this server.
func read[T comparable](o *options, s setting, expected string, parser func(string) (T, error)) T {
	var zero T
	// This version of the library lacks the setting. It is not declared, and must be left off.
	if s.isMissing || s.name != "" && !setField(o.config, s.name, zero) {
		text := o.cluster.Value(Setting{Option: s.option, Default: s.standard}, o.id)
		if parse(o, s.option, text, expected, parser) != zero {
			o.err = fmt.Errorf("the option %s needs a later version of the library", s.option)
		}
		return zero
	}
	declared := s.declaration()
	o.declared = append(o.declared, declared)
	text := o.cluster.Value(declared, o.id)
	if s.isShared && text != o.cluster.Value(declared, 1) {
		o.err = fmt.Errorf("the option %s must have one value for all servers", s.option)
	}
	value := parse(o, s.option, text, expected, parser)
	if s.name != "" && value != zero {
		setField(o.config, s.name, value)
	}
	return value
}

// parse returns the value of an option. It leaves an error in o.err.
func parse[T any](o *options, name, text, expected string, parser func(string) (T, error)) T {
	o.known = append(o.known, name)
	value, err := parser(text)
	if err != nil {
		o.err = fmt.Errorf("the option %s must be %s, not %q", name, expected, text)
	}
	return value
}

func parseNumber(text string) (uint64, error) { return strconv.ParseUint(text, 10, 63) }

func parseReadOnlyOption(text string) (raft.ReadOnlyOption, error) {
	switch text {
	case "ReadOnlySafe":
		return raft.ReadOnlySafe, nil
	case "ReadOnlyLeaseBased":
		return raft.ReadOnlyLeaseBased, nil
	}
	return 0, strconv.ErrSyntax
}

// setField sets a field of a Config, and reports whether this version of the library has it.
func setField(config *raft.Config, name string, value any) bool {
	field := reflect.ValueOf(config).Elem().FieldByName(name)
	if field.IsValid() && value == nil {
		field.SetZero()
	} else if field.IsValid() {
		field.Set(reflect.ValueOf(value).Convert(field.Type()))
	}
	return field.IsValid()
}

// finish returns an error if an option is unknown or has an invalid value.
func (o *options) finish() error {
	for _, name := range slices.Sorted(maps.Keys(o.cluster.Options)) {
		if name != "settings" && !slices.Contains(o.known, name) {
			return fmt.Errorf("no option %s; there are %s", name, strings.Join(o.known, ", "))
		}
	}
	return o.err
}
