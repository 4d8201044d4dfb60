// This file records the messages that a program's adapter decodes itself. They have the paper's names,
// so their kinds and fields need no guess. That also pairs a reply with its request where no connection
// does, as with UDP: a granted vote answers the request of its term, and a match index the request that
// ends there.

package messages

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// A Piece is what a server has written at once to one direction of a stream.
type Piece struct {
	Stream           int
	Sender, Receiver int
	Port             int
	// IsReply is set for the direction from the server that has accepted the connection.
	IsDatagram, IsReply bool
	// IsEnd says instead that both directions have ended.
	IsEnd bool
	Data  []byte `json:"-"`
}

// Decoded is the adapter's answer to a Piece.
type Decoded struct {
	// Messages has those that the piece completes. Each is an object whose first field is its kind.
	Messages []json.RawMessage
	// IsIgnored says that this direction has no messages of Raft.
	IsIgnored bool
}

// maxDeliveries is the number of the latest requests of a server that a reply may answer.
const maxDeliveries = 512

// A delivery is a request as it has arrived once. Its call is a copy, since a datagram may arrive twice.
type delivery struct {
	call
	term int64
	// previous and end are the indexes before and at the end of its entries or its snapshot.
	previous, end int64
}

// deliveries has the latest ones for each sender and receiving life, oldest first.
type deliveries map[[2]int][]*delivery

func (o object) integer(name string) int64 {
	number, _ := o.get(name).(int64)
	return number
}

// decodeByAdapter records the messages that the unread bytes complete.
func (w *side) decodeByAdapter() {
	if w.isIgnored {
		return
	}
	decoded := w.Decode(Piece{
		Stream: w.number, Sender: w.from, Receiver: w.to, Port: w.route.Port,
		IsDatagram: w.route.IsDatagram, IsReply: !w.isDialer, Data: w.unread,
	})
	w.isIgnored = decoded.IsIgnored
	for _, text := range decoded.Messages {
		value, _ := newJSONDecoder(bytes.NewReader(text)).next() // the world has read it as JSON
		o := value.(object)
		if m := (message{o[0].value.(string), o[1:]}); strings.HasSuffix(m.name, "Reply") {
			w.adaptedReply(m)
		} else {
			w.adaptedRequest(m)
		}
	}
}

func (w *side) adaptedRequest(m message) {
	c, o := w.send(m), m.value.(object)
	if c.Kind == Other { // such as a TimeoutNow, which has no reply
		return
	}
	entries, _ := o.get("entries").([]any)
	previous := o.integer("prev_log_index")
	end := previous + int64(len(entries)) + o.integer("last_included_index")
	w.arrivals = append(w.arrivals, func(life int) {
		w.backlogs.add(c)
		key := [2]int{c.From, life}
		latest := w.deliveries[key]
		latest = latest[max(len(latest)+1-maxDeliveries, 0):]
		w.deliveries[key] = append(latest, &delivery{*c, o.integer("term"), previous, end})
	})
}

func (w *side) adaptedReply(m message) {
	key, o := [2]int{w.to, w.life}, m.value.(object)
	// Without a match index, only the order on the requests' own connection tells what a reply acknowledges.
	w.hasMatchIndex = w.hasMatchIndex || o.get("match_index") != nil
	if own := w.backlogs[key]; own != nil && !w.hasMatchIndex {
		w.separateReply(own, m)
		return
	}
	method := strings.TrimSuffix(m.name, "Reply")
	requests := those(w.deliveries[key], func(d *delivery) bool {
		// Many Rafts acknowledge a snapshot as they do entries.
		return d.method == method || d.Kind == Snapshot && kindOfName(method) == Append
	})
	isAccepted, hasFlag := o.flag()
	switch isRefused := hasFlag && !isAccepted; {
	case isRefused && len(requests) > 0: // it justifies nothing, so any request will do
		w.answerPerhaps(requests[len(requests)-1], o)
	case isRefused:
	case len(requests) == 0:
		w.miss("a reply " + m.name + " cannot be paired with its request")
	default:
		w.acceptance(requests, o)
	}
}

// acceptance records a reply that accepts one of these requests.
func (w *side) acceptance(requests []*delivery, reply object) {
	term := reply.integer("term")
	// A reply may have the term from before its request, so a later request fits too.
	if recent := those(requests, func(d *delivery) bool { return d.term >= term }); len(recent) > 0 {
		requests = recent
	}
	match, hasMatch := reply.get("match_index").(int64)
	fitting := those(requests, func(d *delivery) bool {
		return d.term == term && (d.method == "RequestVote" || hasMatch && d.end == match)
	})
	isOpen := func(d *delivery) bool { return !d.isAnswered }
	hasOtherTerm := slices.ContainsFunc(requests, func(d *delivery) bool { return d.term != term })
	switch open := those(fitting, isOpen); {
	// All of these would mean the same. The first with the most entries assumes the least of the receiver.
	case len(open) > 0 && !hasOtherTerm:
		d := slices.MinFunc(open, func(a, b *delivery) int { return int(a.previous - b.previous) })
		w.answer(&d.call, d.number, reply, true)
	case len(fitting) > 0 && !hasOtherTerm:
		w.answerPerhaps(fitting[len(fitting)-1], reply)
	default:
		for _, d := range furthestOfEachTerm(requests) {
			w.answerPerhaps(d, reply)
		}
	}
}

// answerPerhaps records a reply as uncertain. The delivery stays as it is, since its own reply may yet come.
func (w *side) answerPerhaps(d *delivery, reply object) {
	again := d.call
	w.answer(&again, w.deliver(&again), reply, false)
}

// furthestOfEachTerm returns the requests whose acceptance would justify the most.
func furthestOfEachTerm(requests []*delivery) (furthest []*delivery) {
	for _, d := range requests {
		at := slices.IndexFunc(furthest, func(other *delivery) bool { return other.term == d.term })
		if at < 0 {
			furthest = append(furthest, d)
		} else if d.end >= furthest[at].end {
			furthest[at] = d
		}
	}
	return furthest
}

func those(all []*delivery, fits func(*delivery) bool) []*delivery {
	return slices.DeleteFunc(slices.Clone(all), func(d *delivery) bool { return !fits(d) })
}
