// The Raft's types are unknown, so this goes by the names of methods and fields. For example, a call
// of Raft.RequestVote with a field Term is a vote request, and a call of /kv/put is a client's.

package messages

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
)

// This file tells Raft's messages from other traffic. It decides only what is recorded, and under
// which method. What the fields mean is the checker's business (raft_ref/support/field_names.py).

// Kind is the kind of a request of Raft.
type Kind int

const (
	Other    Kind = iota
	Vote          // or a pre-vote
	Append        // or a heartbeat
	Snapshot      // or a chunk of one
)

// A message is a decoded value with the name of its method or type, which may be empty.
type message struct {
	name  string
	value any
}

// A pattern matches names in their plain form. It remembers its answers, since a run has few names.
type pattern struct {
	*regexp.Regexp
	source  string
	answers map[string]bool
}

func named(source string) *pattern { return &pattern{source: source, answers: map[string]bool{}} }

func (p *pattern) matches(name string) bool {
	answer, isKnown := p.answers[name]
	if !isKnown {
		if p.Regexp == nil { // servers link this package too, and must start fast
			p.Regexp = regexp.MustCompile(p.source)
		}
		answer = p.MatchString(plain(name))
		p.answers[name] = answer
	}
	return answer
}

// plain returns a name in lower case, and without separators.
func plain(name string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' {
			return r
		}
		return -1
	}, strings.ToLower(name))
}

var (
	snapshotMethod = named(`snap`)
	voteMethod     = named(`vote|voting|elect|ballot`)
	appendMethod   = named(`append|entr(y|ies)|replicat|log|beat|sync|^msgapp`)
	// No client's request has such a name, whatever its fields.
	surelyRaftMethod = named(`vote|appendentr|installsnap`)
	// A leader's request with such a name may have no field but the term.
	leaderMethod = named(`beat|appendentr`)
	// These bear on the rules, but need no fields.
	signalMethod = named(`timeoutnow|transfer|readindex`)
	replyMethod  = named(`(resp|response|reply|result|res|ack)(msg|message|rpc)?$`)
	// A body under such a path is a client's, if it cannot be decoded.
	clientMethod = named(`^(api)?(v\d)?(kv|keys?|set|put|get|write|read|store|data|command|cmd|client|propose|submit|forward|join|health|ping|status|metrics)`)

	termField      = named(`term$|^term(id|no|num|number)$|epoch$`)
	raftField      = named(`commit|entries|(log|prev|last)(index|idx)`)
	labelField     = named(`(type|kind|method|rpc|op|action|cmd|command)(name)?$`)
	payloadField   = named(`vote|append|heartbeat|snapshot|timeoutnow`)
	entriesField   = named(`entr(ies|ys|y)|logs?$|suffix|records`)
	grantField     = named(`grant`)
	successField   = named(`^(is)?(suc+e.*|ok|accept(ed)?|appended|agreed?|vote[ds]?|result)$|grant`)
	voteField      = named(`candidate|lastlog`)
	appendField    = named(`entries|^prev`)
	snapshotField  = named(`lastinclude`)
	groupField     = named(`^(raft)?(group|shard|partition|region|range)(id|name)?$`)
	statusField    = named(`^(status|result|code)(code)?$`)
	rejectField    = named(`^(is)?reject(ed)?$`)
	failure        = named(`err|fail|reject|den(y|ied)|refus|stale|mismatch|conflict`)
	candidateField = named(`candidate`)
	typeField      = named(`(type|kind)$`)
	etcdField      = named(`^(logterm|rejecthint)$`)
)

func kindOfName(name string) Kind {
	switch name = name[strings.LastIndex(name, ".")+1:]; {
	case snapshotMethod.matches(name):
		return Snapshot
	case voteMethod.matches(name):
		return Vote
	case appendMethod.matches(name):
		return Append
	}
	return Other
}

func (o object) count(p *pattern) (count int) {
	for _, f := range o {
		if p.matches(f.name) {
			count++
		}
	}
	return count
}

func (o object) has(p *pattern) bool { return o.count(p) > 0 }

// hasTerm reports whether it has a term, also in an object such as a header.
func (o object) hasTerm() bool {
	return o.has(termField) || slices.ContainsFunc(o, func(f field) bool {
		inner, _ := f.value.(object)
		return inner.has(termField)
	})
}

// flag returns whether a reply has a flag for success, and whether any such flag is set.
func (o object) flag() (isSet, exists bool) {
	for _, f := range o {
		if value, ok := f.value.(bool); ok && successField.matches(f.name) {
			isSet, exists = isSet || value, true
		}
	}
	return isSet, exists
}

// guessSuccess returns what a reply without a flag for success says by a status or by a flag such as
// Reject. A status that is not known as a failure counts as a success.
func (o object) guessSuccess() (isSuccess, exists bool) {
	if _, hasFlag := o.flag(); hasFlag {
		return false, false
	}
	for _, f := range o {
		if status, ok := f.value.(string); ok && statusField.matches(f.name) {
			return !failure.matches(status), true
		}
		if isSet, ok := f.value.(bool); ok && rejectField.matches(f.name) {
			return !isSet, true
		}
	}
	return false, false
}

// entries returns the position of a non-empty list of objects that may be log entries, or -1.
func (o object) entries() int {
	return slices.IndexFunc(o, func(f field) bool {
		list, _ := f.value.([]any)
		return len(list) > 0 && entriesField.matches(f.name) &&
			!slices.ContainsFunc(list, func(entry any) bool { _, ok := entry.(object); return !ok })
	})
}

// methodOfFields returns the method that the fields of a request show, or "" if they fit none or several.
func (o object) methodOfFields() string {
	switch isVote, isAppend, isSnapshot := o.has(voteField), o.has(appendField), o.has(snapshotField); {
	case isVote && !isAppend && !isSnapshot:
		return "RequestVote"
	case isAppend && !isVote && !isSnapshot && o.has(raftField):
		return "AppendEntries"
	case isSnapshot && !isVote && !isAppend:
		return "InstallSnapshot"
	}
	return ""
}

// asRequest returns whether a message is a request of Raft, and that request under a name that shows its
// kind. If it may be one whose kind is unclear, it says so: a vote that is read as an AppendEntries
// would show a second leader.
// A gap is the reason why the recording may lack messages, and is empty if there is none.
func (m message) asRequest() (request message, isRaft bool, problem gap) {
	o, _ := m.value.(object)
	kind := kindOfName(m.name)
	_, hasFlag := o.flag()
	isNamed := surelyRaftMethod.matches(m.name) || leaderMethod.matches(m.name) || kind == Snapshot
	unclear := gap{reason: "the kind of a message " + strings.TrimSpace(m.name+" is not known"), lacksTypes: o.has(ownTypeField)}
	switch {
	case signalMethod.matches(m.name) || m.isEtcd() && strings.HasPrefix(m.name, "Msg"):
		return m, true, gap{}
	case !o.hasTerm():
		if surelyRaftMethod.matches(m.name) || kind == Snapshot && len(o) > 0 || carriesLog(m.value) {
			problem.reason = "no term is found in a request " + m.name
		}
		return m, false, problem
	case isNamed:
		return m, true, gap{}
	case m.isEtcd() || o.has(appendField) && (hasFlag || o.has(candidateField)): // one struct for all kinds
		return m, false, unclear
	case kind == Other && o.methodOfFields() != "":
		return message{o.methodOfFields(), o.withTag(m.name)}, true, gap{}
	case kind == Vote || o.has(raftField) || o.has(appendField) || carriesLog(o):
		return m, true, gap{}
	case m.name == "" || o.has(typeField):
		return m, false, unclear
	}
	return m, false, gap{} // such as a command that a follower forwards with its term
}

// withTag adds a field for what else has told the receiver the kind of a message. The checker then
// notices if vote requests come in two kinds, of which one may be a pre-vote.
func (o object) withTag(tag any) object {
	if tag == "" {
		return o
	}
	for _, f := range o {
		if f.name == tagField {
			return o
		}
	}
	return append(slices.Clip(o), field{tagField, tag})
}

const tagField = "(kind)"

// isEtcd reports whether it is a message of etcd raft, whose responses the checker reads as requests.
func (m message) isEtcd() bool {
	o, _ := m.value.(object)
	return o.count(etcdField) == 2 || o.has(etcdField) && strings.HasPrefix(m.name, "Msg")
}

// unwrapped returns the message in an envelope, such as {"type": "RequestVote", "data": {...}} or a
// oneof of Protocol Buffers. The envelope's own numbers and flags are kept. Any other message is
// returned as it is.
func (m message) unwrapped() message {
	o := payloadIn(m.value, true)
	if o == nil {
		return m
	}
	hasTerm := o.has(termField)
	name, isLabelled := m.name, false
	var payloads []field
	for _, f := range o {
		text, isString := f.value.(string)
		switch inner := payloadIn(f.value, !hasTerm); {
		case isString && labelField.matches(f.name) && (payloadField.matches(text) || m.isEtcd()) && len(text) < 40:
			name, isLabelled = text, true
		case inner != nil && (payloadField.matches(f.name) || inner.hasTerm()):
			payloads = append(payloads, field{f.name, inner})
		}
	}
	// It is an envelope only with exactly one payload. If it has a term or Raft's fields itself, it
	// may be the message, and the payload an entry. Then only a label or the payload's name can
	// tell.
	if m.isEtcd() || len(payloads) != 1 || hasTerm && (kindOfName(m.name) != Other || !isLabelled && !payloadField.matches(payloads[0].name)) ||
		!hasTerm && o.has(raftField) && !payloadField.matches(payloads[0].name) {
		return message{name, o}
	}
	if !isLabelled && payloadField.matches(payloads[0].name) {
		name = payloads[0].name
	}
	// The payload gets those plain fields of the envelope that it lacks. Of the texts, only one
	// that may tell the kind is kept, and only if no label has told it.
	inner := slices.Clone(payloads[0].value.(object))
	for _, f := range o {
		switch _, isString := f.value.(string); f.value.(type) {
		case int64, bool, string:
			if isString && (isLabelled || !labelField.matches(f.name) || f.name == payloads[0].name) {
				continue
			}
			if !slices.ContainsFunc(inner, func(own field) bool { return plain(own.name) == plain(f.name) }) {
				inner = append(inner, f)
			}
		}
	}
	return message{name, inner}.unwrapped()
}

// payloadIn returns the object that a field holds. With mayBeEncoded, that may be JSON or gob in bytes.
func payloadIn(value any, mayBeEncoded bool) object {
	if text, ok := value.(string); ok && mayBeEncoded && len(text) > 8 {
		if data, err := base64.StdEncoding.DecodeString(text); err == nil {
			text = string(data)
		}
		if m, err := decodeBytes(text); err == nil {
			value = m.value
		}
	}
	o, _ := value.(object)
	return o
}

// carriesLog reports whether a value has a list of objects with terms, or the position of a snapshot.
func carriesLog(value any) bool {
	switch v := value.(type) {
	case []any:
		return slices.ContainsFunc(v, func(element any) bool { o, _ := element.(object); return o.has(termField) })
	case object:
		return v.has(snapshotField) || slices.ContainsFunc(v, func(f field) bool { return carriesLog(f.value) })
	}
	return false
}
