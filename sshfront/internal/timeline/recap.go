package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
)

// recap is the last messages of a place, and which of them are new.
type recap struct {
	who    id.Identity
	last   []post // old messages, then new ones; each oldest first
	old    int    // how many of last are old
	own    int    // how many of the old ones count as that only because they are the user's own
	missed int    // new messages of other users
	// older is how many new messages of each conversation are older than last.
	older map[string]int
}

// recapOf returns the last messages of a place and, if private is set, new private messages to
// who. shown returns up to which event a place was shown. If there are more than limit messages, the
// oldest are left out.
func recapOf(st *fsm.State, place string, who id.Identity, shown func(place string) id.Event, private bool, limit int) recap {
	r := recap{who: who, older: map[string]int{}}
	var old, news []post
	add := func(place string, all []history.Message) {
		for _, m := range all {
			news = append(news, post{place: place, Message: m})
			if m.From != who && !m.Deleted() {
				r.missed++
			}
		}
	}
	readAt := shown(place)
	for _, m := range chat.LastHeard(st, who, place, limit) {
		if readAt == (id.Event{}) || !m.ID.After(readAt) {
			old = append(old, post{place: place, Message: m})
		}
	}
	if readAt != (id.Event{}) {
		add(place, chat.WithoutDeleted(chat.Heard(st, who, st.History().After(place, readAt))))
	}
	for _, other := range host.Conversations(st, who) {
		if private && other != place {
			said := chat.Heard(st, who, st.History().After(other, shown(other)))
			add(other, said)
			r.older[other] = len(said)
		}
	}
	slices.SortStableFunc(news, func(a, b post) int { return a.ID.Compare(b.ID) })
	all := append(old, news...)
	r.last = all[max(0, len(all)-limit):]
	r.old = max(0, len(r.last)-len(news))
	for _, p := range r.last[r.old:] {
		r.older[p.place]--
	}
	r.settleOwn()
	return r
}

// settleOwn counts the first new messages as old if they are the user's own, so that they appear
// above the marker. The messages there are sorted again.
func (r *recap) settleOwn() {
	own := slices.IndexFunc(r.last[r.old:], func(p post) bool { return p.From != r.who })
	if own < 0 {
		own = len(r.last) - r.old
	}
	if own > 0 {
		r.old, r.own = r.old+own, own
		slices.SortStableFunc(r.last[:r.old], func(a, b post) int { return a.ID.Compare(b.ID) })
	}
}
