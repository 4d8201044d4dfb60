// This file reads the messages of a Raft that has one struct for all kinds, and tells them apart by a
// number, as in Message{Type: 3}. The adapter says which name each number stands for.

package messages

import "slices"

var (
	ownTypeField  = named(`^(msg|message|rpc)?(type|kind)$`)
	previousField = named(`^prev(ious)?(log)?(index|idx|term)`)
	progressField = named(`match|conflict`)
	commitField   = named(`commit`)
)

// typed returns a message whose kind is one of these numbers under its name, and without the fields
// that one struct for all kinds has for the others. isReply says that a call has returned it.
func (m message) typed(types map[int]string, isReply bool) message {
	o, _ := m.value.(object)
	at := slices.IndexFunc(o, func(f field) bool { _, ok := f.value.(int64); return ok && ownTypeField.matches(f.name) })
	if at < 0 || types[int(o[at].value.(int64))] == "" || m.isEtcd() {
		return m
	}
	name := types[int(o[at].value.(int64))]
	if isReply && !replyMethod.matches(name) { // its type may be left at 0
		name = m.name
	}
	kind, isReply := kindOfName(name), isReply || replyMethod.matches(name)
	hasGrant, hasPrevious := o.has(grantField), o.has(previousField)
	hasSuccess := o.count(successField) > o.count(grantField)
	// isForeign reports whether a field belongs to another kind of message. If the struct has only
	// one flag, or only one index, that serves for votes and for entries alike.
	isForeign := func(f field) bool {
		_, isFlag := f.value.(bool)
		switch {
		case isFlag && grantField.matches(f.name):
			return !isReply || kind != Vote && hasSuccess
		case isFlag && successField.matches(f.name):
			return !isReply || kind == Vote && hasGrant
		case progressField.matches(f.name):
			return !isReply || kind == Vote
		case snapshotField.matches(f.name):
			return isReply || kind != Snapshot
		case voteField.matches(f.name): // which may serve for the previous entry, too
			return isReply || kind != Vote && hasPrevious
		case entriesField.matches(f.name) || previousField.matches(f.name) || commitField.matches(f.name):
			return isReply || kind != Append
		}
		return false
	}
	return message{name, slices.DeleteFunc(slices.Delete(slices.Clone(o), at, at+1), isForeign)}
}
