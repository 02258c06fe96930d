package chathistory_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/chathistory"
	"moniker/test/support/memlog"
)

// historyFixture is a node on which alice and bob are members of #ops. The room has 40 messages, numbered from 0, of
// which the last 20 are in memory.
type historyFixture struct {
	t             *testing.T
	log           *memlog.Log
	tokens        map[id.Identity]id.Token
	posted        []id.Event
	selects       int         // number of archive queries
	lastSelectFor id.Identity // user on whose behalf the last archive query ran
	afterSelect   func()      // runs after the archive has read a page
}

const alice, bob = id.Identity("SHA256:a"), id.Identity("SHA256:b")

func sessionOf(who id.Identity) id.Session {
	return id.Session{Incarnation: 1, Number: uint64(who[len(who)-1])}
}

func newHistoryFixture(t *testing.T) *historyFixture {
	k := &historyFixture{t: t, log: memlog.New(time.UnixMicro(1)), tokens: map[id.Identity]id.Token{}, afterSelect: func() {}}
	k.log.Archive.PageWork = 7
	k.apply(0, fsm.Bootstrap{Cluster: "c", Node: "n", Name: "n1", Level: fsm.Newest})
	k.apply(0, fsm.Register{Node: "n", Incarnation: 1, Version: fsm.Newest})
	k.apply(1, fsm.SetSetting{Name: setting.Allowlist, Value: 0})
	k.apply(1, fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
	for _, who := range []id.Identity{bob, alice} {
		name := string(who[len(who)-1:])
		k.tokens[who] = k.apply(1, fsm.Attach{Session: sessionOf(who), Identity: who, Nick: lease.Nick{Key: name, Display: name, Skeletons: [2]string{name, name}}}).Token
		k.applyAs(who, newJoinOpsRoomCommand())
	}
	for n := range 40 {
		k.posted = append(k.posted, k.applyAs(bob, fsm.Post{Room: "#ops", Text: fmt.Sprint(n)}))
	}
	return k
}

func newJoinOpsRoomCommand() fsm.Join {
	return fsm.Join{Room: "#ops", Skeletons: [2]string{"ops", "ops"}}
}

func (h *historyFixture) apply(from id.Incarnation, c fsm.Command) fsm.Answer {
	h.t.Helper()
	out := h.log.Commit(from, c)
	if out.Answers[0].Code != fsm.OK {
		h.t.Fatalf("Commit(%T) = %v, want OK", c, out.Answers)
	}
	return out.Answers[0]
}

func (h *historyFixture) applyAs(who id.Identity, c interface {
	By(id.Session, id.Token) fsm.Command
}) id.Event {
	h.t.Helper()
	return h.apply(1, c.By(sessionOf(who), h.tokens[who])).Event
}

func (h *historyFixture) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	h.selects++
	h.lastSelectFor = q.For
	defer h.afterSelect()
	return h.log.Archive.Select(ctx, q)
}

func (h *historyFixture) reader() chathistory.Reader {
	return chathistory.Reader{View: func(f func(*fsm.State)) { f(h.log.State) }, Archive: h, Who: alice}
}

func TestArchiveIsQueriedOnlyWhenMemoryMayBeIncomplete(t *testing.T) {
	k := newHistoryFixture(t)
	for _, c := range []struct {
		q           chathistory.Query
		limit, rows int
		archived    bool
	}{
		{chathistory.Query{}, 19, 19, false},
		{chathistory.Query{}, 21, 21, true},
		{chathistory.Query{Forward: true, After: k.posted[20]}, 99, 19, false},
		{chathistory.Query{Forward: true, After: k.posted[18]}, 99, 21, true},
		{chathistory.Query{Before: k.posted[30]}, 99, 30, true},
	} {
		k.selects, c.q.Places = 0, chathistory.FullHistorySpans("#ops")
		rows, missing := k.reader().Open(c.q).Next(chathistory.Budget{Rows: c.limit})
		if len(rows) != c.rows || k.selects > 0 != c.archived || missing.MayBeIncomplete() {
			t.Errorf("%+v: %d rows after %d pages of the archive, %+v", c.q, len(rows), k.selects, missing)
		}
	}
}

func TestReadFallsBackToMemoryWhenArchiveFails(t *testing.T) {
	k := newHistoryFixture(t)
	for _, failure := range []error{archival.ErrNone, archival.ErrIncomplete, context.DeadlineExceeded} {
		k.log.Archive.Fail(failure)
		rows, m := k.reader().Open(chathistory.Query{Everywhere: true}).Next(chathistory.Budget{Rows: 99})
		gaps := []chathistory.Gap{{Place: "#ops", Through: k.posted[20].Previous()}}
		if len(rows) != 20 || !errors.Is(m.Unavailable, failure) || !slices.Equal(m.Gaps, gaps) {
			t.Errorf("%v: %d rows, %+v", failure, len(rows), m)
		}
	}
}

func TestExpensiveSearchQueriesArchiveFirst(t *testing.T) {
	k := newHistoryFixture(t)
	for range 20 {
		k.applyAs(bob, fsm.Post{Room: "#ops", Text: strings.Repeat("long ", 790) + "end"})
	}
	for _, failure := range []error{nil, archival.ErrIncomplete} {
		k.lastSelectFor = ""
		k.log.Archive.Fail(failure)
		rows, missing := k.reader().Open(chathistory.Query{Places: chathistory.FullHistorySpans("#ops"), Terms: []string{"long"}}).Next(chathistory.Budget{Rows: 3})
		if len(rows) != 3 || missing.MayBeIncomplete() || k.lastSelectFor != alice {
			t.Errorf("with the error %v: %d rows, %v, asked for %q", failure, len(rows), missing, k.lastSelectFor)
		}
	}
}

func TestPermissionsAreRecheckedAfterRead(t *testing.T) {
	for name, change := range map[string]func(*historyFixture){
		"kicked":  func(k *historyFixture) { k.applyAs(bob, fsm.RoomKick{Room: "#ops", Who: alice}) },
		"ignored": func(k *historyFixture) { k.applyAs(alice, fsm.SetIgnored{Who: bob, On: true}) },
		"another room of that name": func(k *historyFixture) {
			k.applyAs(alice, fsm.Part{Room: "#ops"})
			k.applyAs(bob, fsm.Part{Room: "#ops"})
			k.applyAs(alice, newJoinOpsRoomCommand())
		},
	} {
		k := newHistoryFixture(t)
		k.afterSelect = func() { change(k) }
		if rows, _ := k.reader().Open(chathistory.Query{Places: chathistory.FullHistorySpans("#ops")}).Next(chathistory.Budget{Rows: 99, Pages: 1}); len(rows) > 0 || k.selects != 1 {
			t.Errorf("%s: %d rows after %d pages", name, len(rows), k.selects)
		}
	}
}
