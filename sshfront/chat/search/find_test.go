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
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/search"
)

const alice id.Identity = "alice"

// searchFixture is a state that contains only direct conversations.
type searchFixture struct {
	st   *fsm.State
	last id.Event
}

func (s *searchFixture) postDirectMessage(from, to id.Identity, text string) string {
	s.last.Index++
	m := history.Message{ID: s.last, Wall: id.Wall(s.last.Index), From: from, To: to, Text: text}
	place, tn := room.Conversation(from, to), new(turn.Turn)
	s.st.History().Append(tn, place, m, history.Limits{PlaceMessages: 1e6, AllMessages: 1e6})
	s.st.Rooms().AdvanceReadPosition(tn, room.Read{Participant: room.Participant{Place: place, Who: to}, At: s.last})
	return place
}

func (s *searchFixture) finder() search.Finder {
	return search.Finder{Reader: chathistory.Reader{View: func(f func(*fsm.State)) { f(s.st) }, Who: alice}}
}

func TestFinderEnforcesReadPermissions(t *testing.T) {
	k := searchFixture{st: fsm.New()}
	place, f := k.postDirectMessage("bob", "carol", "classified"), k.finder()
	page := f.Find([]search.Query{{Places: []string{place}}}, id.Event{}, search.PageHits)
	around, _ := f.SurroundingMessages(k.last, 1)
	if read, _ := f.Read([]chathistory.Ref{{Place: place, ID: k.last}}); page.Hits != nil || page.Reach != 0 || read != nil || around != nil {
		t.Errorf("the page is %+v, Read = %+v, and the context is %+v, want all empty", page, read, around)
	}
}

func TestHitIsOmittedIfMessageIsDeletedAfterSearch(t *testing.T) {
	k := searchFixture{st: fsm.New()}
	place, f := k.postDirectMessage("bob", alice, "needle"), k.finder()
	page := f.Find([]search.Query{{Terms: []string{"needle"}}}, id.Event{}, search.PageHits)
	k.st.History().Clear(new(turn.Turn), place, "bob", 1)
	if read, _ := f.Read(page.Hits); len(page.Hits) != 1 || read != nil {
		t.Errorf("the page is %+v and Read = %+v, want one hit that cannot be read", page, read)
	}
}

func TestManyHitsAreReadInPages(t *testing.T) {
	k := searchFixture{st: fsm.New()}
	var place string
	for n := range 1200 {
		k.postDirectMessage("carol", alice, "hay")
		place = k.postDirectMessage([]id.Identity{"bob", "dave"}[n%2], alice, "needle"+strings.Repeat(".", n%300))
	}
	f, q := k.finder(), search.Query{Terms: []string{"needle"}}
	hits := f.Find([]search.Query{q}, id.Event{}, 2000).Hits
	slices.Reverse(hits)
	k.st.History().Clear(new(turn.Turn), place, "dave", 100)
	view, looks := f.View, 0
	f.View = func(look func(*fsm.State)) { looks++; view(look) }
	var read []chathistory.Said
	for len(hits) > 0 {
		some, done, _ := f.ReadBatch(q, hits)
		read, hits = append(read, some...), hits[done:]
	}
	ordered := slices.IsSortedFunc(read, func(a, b chathistory.Said) int { return a.ID.Compare(b.ID) })
	if len(read) != 1100 || !ordered || looks > 4*search.PageHits {
		t.Errorf("%d messages were read with %d looks at the state; in order: %v", len(read), looks, ordered)
	}
}
