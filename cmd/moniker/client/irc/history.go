package irc

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"moniker/sshfront/bot/client"
	rules "moniker/sshfront/text/nick"
)

const (
	maxHistory = 1000 // max messages per CHATHISTORY command
	pageSize   = 200  // max messages per response from a node
	maxPages   = 20   // max pages per query, because the session shows nothing else while it fetches them
)

// fetchMessages returns up to limit messages matching r, oldest first, and the node's response for the last page. A
// node returns fewer messages than requested if the messages are long. fetchMessages then fetches further pages,
// because an IRC client takes a reply with too few messages for the end of the history.
func (s *session) fetchMessages(r client.Request, limit int) (all []client.Event, last client.Event, err error) {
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
	return sortAndDedup(all), last, err
}

// sortAndDedup sorts messages by ID and removes duplicates.
func sortAndDedup(all []client.Event) []client.Event {
	slices.SortFunc(all, func(a, b client.Event) int { return parseEventID(a.ID).Compare(parseEventID(b.ID)) })
	return slices.CompactFunc(all, func(a, b client.Event) bool { return a.ID == b.ID })
}

// These limits bound how much history pinPartnersFromHistory reads. Each conversation counts as one read against the
// rate limit.
const (
	maxScannedConversations = 20
	maxScannedMessages      = 50
)

// pinPartnersFromHistory reads recent direct conversations to restore which identity each nickname refers to. The
// mapping must survive a reconnect, because the client's query windows stay open. Each nickname is bound to the
// identity that the user last messaged under that nickname. If the user never messaged the nickname, it is bound to
// the first sender who used it.
func (s *session) pinPartnersFromHistory(conversations []client.Place) {
	newest := slices.SortedFunc(slices.Values(conversations), func(a, b client.Place) int { return cmp.Compare(b.LastUS, a.LastUS) })
	var all []client.Event
	for _, p := range newest[:min(len(newest), maxScannedConversations)] {
		found, _ := s.cluster.Do(s.ctx, client.Request{Do: "history", ToOwner: p.ToOwner, Limit: maxScannedMessages})
		all = append(all, found.Messages...)
	}
	all = sortAndDedup(all)
	for _, m := range slices.Backward(all) {
		if m.Owner == s.owner && m.ToOwner != s.owner && m.To != "" {
			s.roster.bindNickToIdentity(m.To, m.ToOwner)
		}
	}
	for _, m := range all {
		if m.Owner != s.owner && m.Nick != "" {
			s.roster.bindNickToIdentity(m.Nick, m.Owner)
		}
	}
}

// historyBound is one end of a history range, given as a message ID or a time.
type historyBound struct {
	id string
	at time.Time
}

func parseBound(param string) (b historyBound, ok bool) {
	if text, is := strings.CutPrefix(param, "msgid="); is {
		b.id = eventIDFromMsgid(text)
		return b, b.id != ""
	}
	b.at, ok = parseTimestamp(param)
	return b, ok
}

// withLowerBound restricts r to the messages after b. A time bound excludes its entire millisecond, because
// server-time has millisecond precision.
func withLowerBound(r client.Request, b historyBound) client.Request {
	r.After = b.id
	if !b.at.IsZero() {
		r.Since = b.at.Add(time.Millisecond)
	}
	return r
}

func withUpperBound(r client.Request, b historyBound) client.Request {
	r.Before, r.Until = b.id, b.at
	return r
}

func oldestFirst(r client.Request) client.Request {
	r.First = true
	return r
}

func (s *session) handleChatHistory(l line) {
	subcommand, target := strings.ToUpper(l.param(0)), l.param(1)
	wantParams := map[string]int{"LATEST": 4, "BEFORE": 4, "AFTER": 4, "AROUND": 4, "TARGETS": 4, "BETWEEN": 5}[subcommand]
	limit, err := strconv.Atoi(l.param(max(wantParams, 1) - 1))
	first, ok := parseBound(l.param(2))
	second, secondOK := parseBound(l.param(3))
	if subcommand == "TARGETS" {
		second, secondOK = parseBound(target)
	}
	switch {
	case wantParams == 0:
		s.sendFail("CHATHISTORY", "INVALID_PARAMS", l.param(0), "There are LATEST, BEFORE, AFTER, AROUND, BETWEEN and TARGETS.")
	case len(l.Params) != wantParams, err != nil, limit < 0, !ok && (subcommand != "LATEST" || l.param(2) != "*"),
		!secondOK && (wantParams == 5 || subcommand == "TARGETS"):
		s.sendFail("CHATHISTORY", "INVALID_PARAMS", subcommand, "The bounds are msgid=ID or timestamp=TIME, and the limit is a number.")
	case subcommand == "TARGETS" && first.id+second.id != "":
		s.sendFail("CHATHISTORY", "INVALID_PARAMS", subcommand, "The bounds of TARGETS are timestamp=TIME.")
	case subcommand == "TARGETS":
		s.listChatHistoryTargets(second.at, first.at, limit)
	default:
		limit = min(cmp.Or(limit, maxHistory), maxHistory)
		found := s.selectMessages(subcommand, s.requestForTarget("history", target), first, second, limit)
		s.showHistory(subcommand, target, found)
		// warn the user about the remaining messages, because some clients never request a second page
		if subcommand == "AFTER" && found.more && limit == maxHistory {
			s.sendNotice(foldName(target), "Later messages of "+target+" are missing here, unless your client asks for them. To get the messages for you: /quote MONIKER mentions")
		}
	}
}

// historyResult is the result of a CHATHISTORY query.
type historyResult struct {
	messages   []client.Event
	more       bool // the result was truncated at the limit
	incomplete bool // the node cannot read all messages
	err        error
}

// sameMillisecondRequest returns a request for the messages just outside a page that have the same server-time as the
// message at the page boundary. A client that pages by time would otherwise skip them.
func sameMillisecondRequest(r client.Request, page []client.Event) client.Request {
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

func (s *session) selectMessages(subcommand string, r client.Request, a, b historyBound, limit int) (found historyResult) {
	fetch := func(r client.Request, limit int) (some []client.Event, more bool) {
		some, last, err := s.fetchMessages(r, limit)
		found.messages = sortAndDedup(append(found.messages, some...))
		found.incomplete = found.incomplete || last.Incomplete
		found.err = cmp.Or(found.err, err)
		return some, last.Next != ""
	}
	add := func(r client.Request, limit int) {
		some, more := fetch(r, limit)
		found.more = found.more || more
		if more && len(some) > 0 && a.id == "" {
			fetch(sameMillisecondRequest(r, some), maxHistory)
		}
	}
	switch subcommand {
	case "LATEST":
		add(withLowerBound(r, a), limit)
	case "BEFORE":
		add(withUpperBound(r, a), limit)
	case "AFTER":
		add(oldestFirst(withLowerBound(r, a)), limit)
	case "BETWEEN": // the bounds may be in either order, so query both ranges; one of them is empty
		add(oldestFirst(withUpperBound(withLowerBound(r, a), b)), limit)
		add(withUpperBound(withLowerBound(r, b), a), limit)
	case "AROUND":
		add(withUpperBound(r, a), limit/2)
		r.Since = a.at
		if a.id != "" {
			r.After = formatEventID(parseEventID(a.id).Previous())
		}
		add(oldestFirst(r), limit-min(len(found.messages), limit/2))
	}
	return found
}

func (s *session) showHistory(subcommand, target string, found historyResult) {
	switch code, _ := refusalCodeAndText(found.err); {
	case code == "not in room", code == "other owner", code == "bad request":
		s.sendFail("CHATHISTORY", "INVALID_TARGET", subcommand, target, "You cannot read the messages of "+target+".")
	case found.incomplete, found.err != nil && code != "no such name": // fail, because the client would treat a short page as the end of the history
		s.sendFail("CHATHISTORY", "MESSAGE_ERROR", subcommand, target, s.node+" cannot read older messages now.")
	default:
		target = canonicalTarget(target)
		name := nameFromTarget(target)
		s.sendBatch(serverLine("BATCH", "chathistory", target), func() {
			for _, m := range found.messages {
				switch partnerName, _ := s.conversationPartner(m); {
				case !m.Private || foldName(partnerName) == foldName(name) || len(name) > rules.MaxBytes:
				case m.Owner == s.owner: // use the requested nickname for the partner, because the client picks the query window by the nickname in each message
					m.To = name
				default:
					m.Nick = name
				}
				s.showMessage(m)
			}
		})
	}
}

// canonicalTarget returns a channel name as the cluster spells it. A nick is returned unchanged, because irctest
// expects the client's spelling in the batch parameter.
func canonicalTarget(target string) string {
	if isChannel(target) {
		return "#" + foldName(target[1:])
	}
	return target
}

// listChatHistoryTargets lists the places whose last message is between two times.
func (s *session) listChatHistoryTargets(a, b time.Time, limit int) {
	rooms, _ := s.cluster.All(s.ctx, client.Request{Do: "rooms", Joined: true})
	conversations, _ := s.cluster.All(s.ctx, client.Request{Do: "conversations"})
	all := slices.Concat(rooms.Places, conversations.Places)
	for i, p := range all {
		if p.LastUS == 0 && p.Unread > 0 { // the place's messages are only in the archive
			if last, _, _ := s.fetchMessages(client.Request{Do: "history", Room: p.Room, ToOwner: p.ToOwner}, 1); len(last) > 0 {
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
	s.sendBatch(serverLine("BATCH", "draft/chathistory-targets"), func() {
		for _, p := range all {
			s.send(serverLine("CHATHISTORY", "TARGETS", cmp.Or(p.Room, toIRCNick(s.displayName(p.To, p.ToOwner))), formatServerTime(time.UnixMicro(p.LastUS))))
		}
	})
}
