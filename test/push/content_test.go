package push

import (
	"slices"
	"strings"
	"time"
)

// checkContent requires a mention for each line, which must be due and allowed. Failed requests are judged too, because
// they have left the cluster.
func (o *oracle) checkContent(r request) {
	due := filter(o.mentions, r.mayInclude)
	for i, line := range r.lines {
		isShown := func(m *mention) bool { return o.isLineOf(r, line, m) }
		if !slices.ContainsFunc(due, isShown) || slices.Contains(r.lines[:i], line) {
			o.violate(wrongContent, "not allowed: %q in %v", line, r)
		}
	}
	if r.more && len(due) <= len(r.lines) {
		o.violate(wrongContent, "no more messages wait: %v", r)
	}
	if len(r.lines) > maxLines || len(r.lines) == 0 && !r.more {
		o.violate(wrongContent, "wrong number of lines: %v", r)
	}
	if strings.Contains(r.title, privateRoom) || strings.Contains(r.title, "text") {
		o.violate(wrongContent, "the title leaks: %q in %v", r.title, r)
	}
}

// checkRepeats compares r with the earlier pushes of its process from the same mailbox.
func (o *oracle) checkRepeats(r request, earlier []request) {
	accepted := filter(earlier, func(e request) bool { return e.outcome == accepts })
	isRecent := func(e request) bool { return e.isDelivered() && r.at.Sub(e.at) < minInterval }
	if slices.ContainsFunc(accepted, isRecent) || len(filter(earlier, isRecent)) > 1 {
		o.violate(tooOften, "within the phone's interval: %v", r)
	}
	for _, line := range r.lines {
		pushes := filter(accepted, func(e request) bool { return e.topic == r.topic && slices.Contains(e.lines, line) })
		mentions := filter(o.mentions, func(m *mention) bool {
			return m.to == o.owners[r.topic] && !m.posted.After(r.at) && m.allowed.within(m.posted, r.at.Add(blur), func(e entry) bool {
				return e.topic == r.topic && (line == e.line || line == e.allClear)
			})
		})
		if len(pushes) > 0 && len(pushes) >= len(mentions) {
			o.violate(tooOften, "ntfy has already accepted %q in %v", line, r)
		}
	}
	if r.sequenceID != "" && (r.isCall || len(accepted) < loudPushes) {
		o.violate(silentPush, "%v", r)
	}
}

func (r request) mayInclude(m *mention) bool {
	age := r.at.Sub(m.posted)
	return r.mailbox() == m.mailbox() && age >= m.delay() && age <= giveUp+poll &&
		m.allowed.near(r.at, blur, func(e entry) bool { return e.topic == r.topic })
}

// isLineOf reports whether a line of r may stand for m.
func (o *oracle) isLineOf(r request, line string, m *mention) bool {
	return m.allowed.near(r.at, blur, func(e entry) bool {
		return e.topic == r.topic && (line == e.line || line == e.allClear && o.isComing(m, r.at))
	})
}

// isComing reports whether the recipient of m has tapped in its room, between an hour before m and time t.
func (o *oracle) isComing(m *mention, t time.Time) bool {
	return slices.ContainsFunc(o.taps, func(other *tap) bool {
		isRecent := m.posted.Sub(other.stamped) <= comingTime && other.stamped.Sub(t) <= blur
		return isRecent && other.Place == m.place && other.From == m.to.identity()
	})
}

// shows reports whether r has a line that may stand for m.
func (o *oracle) shows(r request, m *mention) bool {
	return r.mayInclude(m) && slices.ContainsFunc(r.lines, func(line string) bool { return o.isLineOf(r, line, m) })
}

// covers reports whether r has the line of m, or is full and says that more wait.
func (o *oracle) covers(r request, m *mention) bool {
	return r.more && len(r.lines) == maxLines && r.mayInclude(m) || o.shows(r, m)
}
