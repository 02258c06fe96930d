package search_test

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
)

const alice id.Identity = "alice"

// talk is a state with nothing but conversations.
type talk struct {
	st   *fsm.State
	last id.Event
}

func (k *talk) say(from, to id.Identity, text string) string {
	k.last.Index++
	m := history.Message{ID: k.last, Wall: id.Wall(k.last.Index), From: from, To: to, Text: text}
	place, tn := room.Conversation(from, to), new(turn.Turn)
	k.st.History().Append(tn, place, m, history.Limits{PlaceMessages: 1e6, AllMessages: 1e6})
	k.st.Rooms().ReadTo(tn, room.Read{Participant: room.Participant{Place: place, Who: to}, At: k.last})
	return place
}

func (k *talk) finder() search.Finder {
	return search.Finder{Reader: past.Reader{View: func(f func(*fsm.State)) { f(k.st) }, Who: alice}}
}

func TestFinderChecksRightsItself(t *testing.T) {
	k := talk{st: fsm.New()}
	place, f := k.say("bob", "carol", "classified"), k.finder()
	page := f.Find([]search.Query{{Places: []string{place}}}, id.Event{}, search.PageHits)
	around, _ := f.Around(k.last, 1)
	if read, _ := f.Read([]past.Ref{{Place: place, ID: k.last}}); page.Hits != nil || page.Reach != 0 || read != nil || around != nil {
		t.Errorf("%+v, %+v, %+v", page, read, around)
	}
}

func TestHitThatIsDeletedMeanwhileIsNotRead(t *testing.T) {
	k := talk{st: fsm.New()}
	place, f := k.say("bob", alice, "needle"), k.finder()
	page := f.Find([]search.Query{{Terms: []string{"needle"}}}, id.Event{}, search.PageHits)
	k.st.History().Clear(new(turn.Turn), place, "bob", 1)
	if read, _ := f.Read(page.Hits); len(page.Hits) != 1 || read != nil {
		t.Errorf("%+v, %+v", page, read)
	}
}

func TestManyHitsAreReadInPages(t *testing.T) {
	k := talk{st: fsm.New()}
	var place string
	for n := range 1200 {
		k.say("carol", alice, "hay")
		place = k.say([]id.Identity{"bob", "dave"}[n%2], alice, "needle"+strings.Repeat(".", n%300))
	}
	f, q := k.finder(), search.Query{Terms: []string{"needle"}}
	hits := f.Find([]search.Query{q}, id.Event{}, 2000).Hits
	slices.Reverse(hits)
	k.st.History().Clear(new(turn.Turn), place, "dave", 100)
	view, looks := f.View, 0
	f.View = func(look func(*fsm.State)) { looks++; view(look) }
	var read []past.Said
	for len(hits) > 0 {
		some, done, _ := f.ReadFirst(q, hits)
		read, hits = append(read, some...), hits[done:]
	}
	ordered := slices.IsSortedFunc(read, func(a, b past.Said) int { return a.ID.Compare(b.ID) })
	if len(read) != 1100 || !ordered || looks > 4*search.PageHits {
		t.Errorf("%d messages were read with %d looks at the state; in order: %v", len(read), looks, ordered)
	}
}
