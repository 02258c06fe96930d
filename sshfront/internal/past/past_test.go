package past_test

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
	"moniker/sshfront/internal/past"
	"moniker/test/memlog"
)

// talk is a node at which alice and bob are in #ops. That has the messages 0 to 39, and the state keeps 20.
type talk struct {
	t        *testing.T
	log      *memlog.Log
	tokens   map[id.Identity]id.Token
	said     []id.Event
	asked    int         // pages of the archive
	askedFor id.Identity // by the last of them
	during   func()      // runs after the archive has read a page
}

const alice, bob = id.Identity("SHA256:a"), id.Identity("SHA256:b")

func sessionOf(who id.Identity) id.Session {
	return id.Session{Incarnation: 1, Number: uint64(who[len(who)-1])}
}

func newTalk(t *testing.T) *talk {
	k := &talk{t: t, log: memlog.New(time.UnixMicro(1)), tokens: map[id.Identity]id.Token{}, during: func() {}}
	k.log.Archive.PageWork = 7
	k.apply(0, fsm.Found{Cluster: "c", Node: "n", Name: "n1"})
	k.apply(0, fsm.Register{Node: "n", Incarnation: 1, Version: fsm.Newest})
	k.apply(0, fsm.RaiseLevel{Level: fsm.Newest})
	k.apply(1, fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
	for _, who := range []id.Identity{bob, alice} {
		name := string(who[len(who)-1:])
		k.tokens[who] = k.apply(1, fsm.Attach{Session: sessionOf(who), Identity: who, Nick: lease.Nick{Key: name, Display: name, Skeletons: [2]string{name, name}}}).Token
		k.as(who, joinOps())
	}
	for n := range 40 {
		k.said = append(k.said, k.as(bob, fsm.Post{Room: "#ops", Text: fmt.Sprint(n)}))
	}
	return k
}

func joinOps() fsm.Join { return fsm.Join{Room: "#ops", Skeletons: [2]string{"ops", "ops"}} }

func (k *talk) apply(from id.Incarnation, c fsm.Command) fsm.Answer {
	k.t.Helper()
	out := k.log.Commit(from, c)
	if out.Answers[0].Code != fsm.OK {
		k.t.Fatalf("%T: %v", c, out.Answers)
	}
	return out.Answers[0]
}

func (k *talk) as(who id.Identity, c interface {
	By(id.Session, id.Token) fsm.Command
}) id.Event {
	k.t.Helper()
	return k.apply(1, c.By(sessionOf(who), k.tokens[who])).Event
}

func (k *talk) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	k.asked++
	k.askedFor = q.For
	defer k.during()
	return k.log.Archive.Select(ctx, q)
}

func (k *talk) reader() past.Reader {
	return past.Reader{View: func(f func(*fsm.State)) { f(k.log.State) }, Archive: k, Who: alice}
}

func TestArchiveIsAskedOnlyForWhatTheStateMayLack(t *testing.T) {
	k := newTalk(t)
	for _, c := range []struct {
		q           past.Query
		limit, rows int
		archived    bool
	}{
		{past.Query{}, 19, 19, false},
		{past.Query{}, 21, 21, true},
		{past.Query{Forward: true, After: k.said[20]}, 99, 19, false},
		{past.Query{Forward: true, After: k.said[18]}, 99, 21, true},
		{past.Query{Before: k.said[30]}, 99, 30, true},
	} {
		k.asked, c.q.Places = 0, past.In("#ops")
		rows, missing := k.reader().Open(c.q).Next(past.Budget{Rows: c.limit})
		if len(rows) != c.rows || k.asked > 0 != c.archived || missing.Any() || missing.NoArchive {
			t.Errorf("%+v: %d rows after %d pages of the archive, %+v", c.q, len(rows), k.asked, missing)
		}
	}
}

func TestStateAnswersIfTheArchiveDoesNot(t *testing.T) {
	k := newTalk(t)
	for why, unavailable := range map[error]bool{archival.ErrNone: false, archival.ErrIncomplete: true, context.DeadlineExceeded: true} {
		k.log.Archive.Fail(why)
		rows, m := k.reader().Open(past.Query{Everywhere: true}).Next(past.Budget{Rows: 99})
		gaps := []past.Gap{{Place: "#ops", Through: k.said[20].Previous()}}
		if len(rows) != 20 || errors.Is(m.Unavailable, why) != unavailable || m.NoArchive == unavailable || !slices.Equal(m.Gaps, gaps) {
			t.Errorf("%v: %d rows, %+v", why, len(rows), m)
		}
	}
}

func TestCostlySearchAsksTheArchiveFirst(t *testing.T) {
	k := newTalk(t)
	for range 20 {
		k.as(bob, fsm.Post{Room: "#ops", Text: strings.Repeat("long ", 790) + "end"})
	}
	for _, failure := range []error{nil, archival.ErrIncomplete} {
		k.askedFor = ""
		k.log.Archive.Fail(failure)
		rows, missing := k.reader().Open(past.Query{Places: past.In("#ops"), Terms: []string{"long"}}).Next(past.Budget{Rows: 3})
		if len(rows) != 3 || missing.Any() || k.askedFor != alice {
			t.Errorf("with the error %v: %d rows, %v, asked for %q", failure, len(rows), missing, k.askedFor)
		}
	}
}

func TestRightsAreCheckedAgainAfterTheRead(t *testing.T) {
	for name, change := range map[string]func(*talk){
		"kicked":  func(k *talk) { k.as(bob, fsm.RoomKick{Room: "#ops", Who: alice}) },
		"ignored": func(k *talk) { k.as(alice, fsm.SetIgnored{Who: bob, On: true}) },
		"another room of that name": func(k *talk) {
			k.as(alice, fsm.Part{Room: "#ops"})
			k.as(bob, fsm.Part{Room: "#ops"})
			k.as(alice, joinOps())
		},
	} {
		k := newTalk(t)
		k.during = func() { change(k) }
		if rows, _ := k.reader().Open(past.Query{Places: past.In("#ops")}).Next(past.Budget{Rows: 99, Pages: 1}); len(rows) > 0 || k.asked != 1 {
			t.Errorf("%s: %d rows after %d pages", name, len(rows), k.asked)
		}
	}
}
