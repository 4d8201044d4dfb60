// This file lets an adapter declare the configurations in which its Raft library is to be tested.
//
// A setting is a field of the library's configuration, or a choice of the application. The checker
// raft-ref draws its value anew for each run, and names it in its findings. The user can pin one
// with --option.

package kit

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"raftref/kit/protocol"
)

// Settings has a server's id and the values of its settings.
type Settings struct {
	ID      uint64
	cluster *protocol.Cluster
	values  map[*declaredSetting]any
}

func (s Settings) settings() Settings { return s }

// Servers returns all servers, including those that may join later.
func (s Settings) Servers() []uint64 { return slices.Clone(s.cluster.Nodes) }

// Setting is a field of the library's configuration, or a choice of the application.
type Setting[T any] struct{ declared *declaredSetting }

type declaredSetting struct {
	protocol.Setting
	// known has the declared values by their texts.
	known     map[string]any
	valueType reflect.Type
	wide      []string
}

// wideLimits is the option of runs with bursts.
const wideLimits = "wide_limits"

// under returns the declaration for a cluster with these options.
func (s *declaredSetting) under(cluster *protocol.Cluster) protocol.Setting {
	declaration := s.Setting
	// Draw has the values for runs that draw their settings, and Fixed those for all others.
	if s.wide != nil && cluster.Options[wideLimits] == "true" {
		declaration.Fixed = s.wide
		declaration.Draw = []string{s.wide[0], s.Default}
	}
	return declaration
}

// declaredSettings has the settings of the adapter.
var declaredSettings []*declaredSetting

// NewSetting declares a setting, as a variable of your package. Give the library's default, and
// then other valid values, above all limits that one or two entries reach. A repeated value is
// drawn more often. T is a bool, a number or a string, and each server may get its own value.
func NewSetting[T any](name string, standard T, others ...T) Setting[T] {
	s := newSetting(name, standard, others...)
	s.declared.Name = name
	declaredSettings = append(declaredSettings, s.declared)
	return s
}

func newSetting[T any](option string, standard T, others ...T) Setting[T] {
	s := Setting[T]{&declaredSetting{known: map[string]any{}, valueType: reflect.TypeFor[T]()}}
	texts := s.texts(append(slices.Clone(others), standard))
	s.declared.Setting = protocol.Setting{Option: option, Default: texts[len(others)], Draw: texts, Fixed: texts, PerServer: true}
	return s
}

func (s Setting[T]) texts(values []T) (texts []string) {
	for _, value := range values {
		text := fmt.Sprint(value)
		texts = append(texts, text)
		s.declared.known[text] = value
	}
	return texts
}

// Shared gives all servers of a cluster the same value.
func (s Setting[T]) Shared() Setting[T] {
	s.declared.PerServer = false
	s.declared.Fixed = s.declared.Fixed[:1]
	return s
}

// Fixed sets the value for the searches that draw no settings, and for runs that they have saved.
// Without it, the servers there take the values after the default in turn.
func (s Setting[T]) Fixed(value T) Setting[T] {
	s.declared.Fixed = s.texts([]T{value})
	return s
}

// Wide gives a limit a value for thousands of entries, which runs with large bursts then use. Set
// it for all limits on batches and windows, or for none.
func (s Setting[T]) Wide(value T) Setting[T] {
	s.declared.wide = s.texts([]T{value})
	return s
}

// At returns the value at a server, given its Host or its Settings.
func (s Setting[T]) At(server interface{ settings() Settings }) T {
	value, isDeclared := server.settings().values[s.declared].(T)
	if !isDeclared {
		panic(protocol.AdapterError("the setting " + s.declared.Option + " is declared too late: make it a variable of the package"))
	}
	return value
}

// faultSetting returns a setting that is true in as large a share of the runs as true has among
// others and the default, false.
func faultSetting(option, about string, others ...bool) Setting[bool] {
	s := newSetting(option, false, others...)
	s.declared.About = about
	return s
}

// The kit's own settings. They are off by default, so that a finding names those that it needs.
var (
	slowDisk      = faultSetting("slow_disk", "a crash can come before a write", true, true, true, true).Shared()
	splitWrites   = faultSetting("split_writes", "a crash can come between two writes of one event", false, false, true).Shared()
	slowApply     = faultSetting("slow_apply", "the apply thread lags", true, true).Shared()
	slowCallbacks = faultSetting("slow_callbacks", "even an idle disk calls back late", true).Fixed(false)
	lateFlush     = faultSetting("late_flush", "the work of several events gathers in one write", false, false, true)
)

// readSettings returns the settings of a server, or an error for an unknown or invalid option.
func readSettings(cluster *protocol.Cluster, id uint64, declared []*declaredSetting) (Settings, error) {
	settings := Settings{id, cluster, map[*declaredSetting]any{}}
	options := []string{}
	for _, each := range declared {
		text := cluster.Value(each.under(cluster), id)
		value, isValid := each.parse(text)
		if !isValid {
			return settings, fmt.Errorf("the option %s must be a value such as %s, not %q", each.Option, each.Default, text)
		}
		if !each.PerServer && text != cluster.Value(each.under(cluster), 1) {
			return settings, fmt.Errorf("the option %s must have one value for all servers", each.Option)
		}
		settings.values[each] = value
		options = append(options, each.Option)
	}
	for option := range cluster.Options {
		if option != "settings" && option != wideLimits && !slices.Contains(options, option) {
			return settings, fmt.Errorf("no option %s; there are %s", option, strings.Join(options, ", "))
		}
	}
	return settings, nil
}

// parse returns a declared value, or any bool or number in its usual spelling.
func (s *declaredSetting) parse(text string) (value any, isValid bool) {
	value, isValid = s.known[text]
	if isValid || s.valueType.Kind() == reflect.String {
		return value, isValid
	}
	target := reflect.New(s.valueType)
	_, err := fmt.Sscan(text, target.Interface())
	value = target.Elem().Interface()
	return value, err == nil && fmt.Sprint(value) == text
}
