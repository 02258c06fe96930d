package irc

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"moniker/sshfront/bot/client"
	rules "moniker/sshfront/nick"
)

const (
	maxHistory = 1000 // messages for one CHATHISTORY
	pageSize   = 200  // messages in one answer of a node
	maxPages   = 20   // of one list, because nothing else is shown meanwhile
)

// messages returns up to limit messages of a request, oldest first, and the answer for its last page. A client takes
// a short answer for the end of the history, so it follows pages that are short because of long texts.
func (s *session) messages(r client.Request, limit int) (all []client.Event, last client.Event, err error) {
	for pages := 0; len(all) < limit && pages < maxPages; pages++ {
		r.Limit = min(limit-len(all), pageSize)
		if last, err = s.cluster.Do(s.ctx, r); err != nil {
			break
		}
		all = append(all, slices.DeleteFunc(last.Messages, func(m client.Event) bool { return m.Deleted })...)
		r.Page = last.Next
		if r.Page == "" || last.Incomplete {
			break
		}
	}
	return inOrder(all), last, err
}

// inOrder sorts messages, and drops those that are there twice.
func inOrder(all []client.Event) []client.Event {
	slices.SortFunc(all, func(a, b client.Event) int { return eventID(a.ID).Compare(eventID(b.ID)) })
	return slices.CompactFunc(all, func(a, b client.Event) bool { return a.ID == b.ID })
}

// The bounds of recallPartners. Each conversation costs a read of the rate limit.
const (
	recalledConversations = 20
	recalledMessages      = 50
)

// recallPartners pins each name to the owner to whom the user has last written under it, or else to the first who has
// written under it, because the windows of a client outlive its connection.
func (s *session) recallPartners(conversations []client.Place) {
	newest := slices.SortedFunc(slices.Values(conversations), func(a, b client.Place) int { return cmp.Compare(b.LastUS, a.LastUS) })
	var all []client.Event
	for _, p := range newest[:min(len(newest), recalledConversations)] {
		found, _ := s.cluster.Do(s.ctx, client.Request{Do: "history", ToOwner: p.ToOwner, Limit: recalledMessages})
		all = append(all, found.Messages...)
	}
	all = inOrder(all)
	for _, m := range slices.Backward(all) {
		if m.Owner == s.owner && m.ToOwner != s.owner && m.To != "" {
			s.roster.pin(m.To, m.ToOwner)
		}
	}
	for _, m := range all {
		if m.Owner != s.owner && m.Nick != "" {
			s.roster.pin(m.Nick, m.Owner)
		}
	}
}

// bound is a point in a history: a message or a time.
type bound struct {
	id string
	at time.Time
}

func parseBound(param string) (b bound, ok bool) {
	if text, is := strings.CutPrefix(param, "msgid="); is {
		b.id = eventOf(text)
		return b, b.id != ""
	}
	b.at, ok = parseStamp(param)
	return b, ok
}

// after returns a request for the messages after a bound. A time stands for its whole millisecond, as in server-time.
func after(r client.Request, b bound) client.Request {
	r.After = b.id
	if !b.at.IsZero() {
		r.Since = b.at.Add(time.Millisecond)
	}
	return r
}

func before(r client.Request, b bound) client.Request {
	r.Before, r.Until = b.id, b.at
	return r
}

func oldest(r client.Request) client.Request {
	r.First = true
	return r
}

func (s *session) chatHistory(l line) {
	subcommand, target := strings.ToUpper(l.param(0)), l.param(1)
	words := map[string]int{"LATEST": 4, "BEFORE": 4, "AFTER": 4, "AROUND": 4, "TARGETS": 4, "BETWEEN": 5}[subcommand]
	limit, err := strconv.Atoi(l.param(max(words, 1) - 1))
	first, ok := parseBound(l.param(2))
	second, also := parseBound(l.param(3))
	if subcommand == "TARGETS" {
		second, also = parseBound(target)
	}
	switch {
	case words == 0:
		s.fail("CHATHISTORY", "INVALID_PARAMS", l.param(0), "There are LATEST, BEFORE, AFTER, AROUND, BETWEEN and TARGETS.")
	case len(l.Params) != words, err != nil, limit < 0, !ok && (subcommand != "LATEST" || l.param(2) != "*"), !also && (words == 5 || subcommand == "TARGETS"):
		s.fail("CHATHISTORY", "INVALID_PARAMS", subcommand, "The bounds are msgid=ID or timestamp=TIME, and the limit is a number.")
	case subcommand == "TARGETS" && first.id+second.id != "":
		s.fail("CHATHISTORY", "INVALID_PARAMS", subcommand, "The bounds of TARGETS are timestamp=TIME.")
	case subcommand == "TARGETS":
		s.showTargets(second.at, first.at, limit)
	default:
		limit = min(cmp.Or(limit, maxHistory), maxHistory)
		found := s.selectMessages(subcommand, s.requestIn("history", target), first, second, limit)
		s.showHistory(subcommand, target, found)
		if subcommand == "AFTER" && found.more && limit == maxHistory { // some clients ask once, for as many as they may
			s.notice(fold(target), "Later messages of "+target+" are missing here, unless your client asks for them. For those for you: /quote MONIKER mentions")
		}
	}
}

// selection is the result of a CHATHISTORY.
type selection struct {
	messages   []client.Event
	more       bool // the limit has cut it
	incomplete bool // the node cannot read all messages
	err        error
}

// restOfMillisecond returns a request for the messages beyond a page that have the same server-time as its edge. A
// client that pages by time would skip them.
func restOfMillisecond(r client.Request, page []client.Event) client.Request {
	edge := page[0]
	if r.First {
		edge = page[len(page)-1]
		r.After = edge.ID
	} else {
		r.Before = edge.ID
	}
	r.Since = edge.At().Truncate(time.Millisecond)
	r.Until = r.Since.Add(time.Millisecond)
	return r
}

func (s *session) selectMessages(subcommand string, r client.Request, a, b bound, limit int) (found selection) {
	fetch := func(r client.Request, limit int) (some []client.Event, more bool) {
		some, last, err := s.messages(r, limit)
		found.messages = inOrder(append(found.messages, some...))
		found.incomplete = found.incomplete || last.Incomplete
		found.err = cmp.Or(found.err, err)
		return some, last.Next != ""
	}
	add := func(r client.Request, limit int) {
		some, more := fetch(r, limit)
		found.more = found.more || more
		if more && len(some) > 0 && a.id == "" {
			fetch(restOfMillisecond(r, some), maxHistory)
		}
	}
	switch subcommand {
	case "LATEST":
		add(after(r, a), limit)
	case "BEFORE":
		add(before(r, a), limit)
	case "AFTER":
		add(oldest(after(r, a)), limit)
	case "BETWEEN": // one of the two ranges is empty
		add(oldest(before(after(r, a), b)), limit)
		add(before(after(r, b), a), limit)
	case "AROUND":
		add(before(r, a), limit/2)
		r.Since = a.at
		if a.id != "" {
			r.After = idText(eventID(a.id).Previous())
		}
		add(oldest(r), limit-min(len(found.messages), limit/2))
	}
	return found
}

func (s *session) showHistory(subcommand, target string, found selection) {
	switch code, _ := codeOf(found.err); {
	case code == "not in room", code == "other owner", code == "bad request":
		s.fail("CHATHISTORY", "INVALID_TARGET", subcommand, target, "You cannot read the messages of "+target+".")
	case found.incomplete, found.err != nil && code != "no such name": // after a short page the client would never ask again
		s.fail("CHATHISTORY", "MESSAGE_ERROR", subcommand, target, s.node+" cannot read older messages now.")
	default:
		target = canonical(target)
		name := nameIn(target)
		s.inBatch(fromServer("BATCH", "chathistory", target), func() {
			for _, m := range found.messages {
				switch then, _ := s.partnerIn(m); {
				case !m.Private || fold(then) == fold(name) || len(name) > rules.MaxBytes:
				case m.Owner == s.owner: // the client files a message under the name in it
					m.To = name
				default:
					m.Nick = name
				}
				s.showMessage(m)
			}
		})
	}
}

// canonical returns a channel in the spelling of the cluster. A nick stays as the client has spelled it, which irctest
// expects of the name of a batch.
func canonical(target string) string {
	if isChannel(target) {
		return "#" + fold(target[1:])
	}
	return target
}

// showTargets lists the places whose last message is between two times.
func (s *session) showTargets(a, b time.Time, limit int) {
	rooms, _ := s.cluster.All(s.ctx, client.Request{Do: "rooms", Joined: true})
	conversations, _ := s.cluster.All(s.ctx, client.Request{Do: "conversations"})
	all := slices.Concat(rooms.Places, conversations.Places)
	for i, p := range all {
		if p.LastUS == 0 && p.Unread > 0 { // only the archive has its messages
			if last, _, _ := s.messages(client.Request{Do: "history", Room: p.Room, ToOwner: p.ToOwner}, 1); len(last) > 0 {
				all[i].LastUS = last[0].TimeUS
			}
		}
	}
	all = slices.DeleteFunc(all, func(p client.Place) bool {
		last := time.UnixMicro(p.LastUS).Truncate(time.Millisecond)
		return p.LastUS == 0 || p.Room+p.To == "" || last.Compare(a)*last.Compare(b) >= 0
	})
	slices.SortFunc(all, func(x, y client.Place) int { return cmp.Compare(x.LastUS, y.LastUS) })
	if n := min(cmp.Or(limit, len(all)), len(all)); a.Before(b) {
		all = all[:n]
	} else {
		all = all[len(all)-n:]
	}
	s.inBatch(fromServer("BATCH", "draft/chathistory-targets"), func() {
		for _, p := range all {
			s.send(fromServer("CHATHISTORY", "TARGETS", cmp.Or(p.Room, toNick(s.shownName(p.To, p.ToOwner))), stamp(time.UnixMicro(p.LastUS))))
		}
	})
}
