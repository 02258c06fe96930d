package chat

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/clientkind"
	"moniker/test/support/memlog"
)

const testIncarnation id.Incarnation = 1

// testCluster is the state of a single node to which alice, bob and carol are connected.
type testCluster struct {
	*memlog.Log
	t        *testing.T
	sessions map[string]id.Session
	tokens   map[string]id.Token
}

func newTestCluster(t *testing.T) *testCluster {
	w := &testCluster{memlog.New(time.Date(2026, 1, 6, 10, 30, 0, 0, time.UTC)), t, map[string]id.Session{}, map[string]id.Token{}}
	w.mustApply(0, fsm.Bootstrap{Cluster: "c", Node: "SHA256:n1", Name: "n1", Peer: "a:1", SSH: "a:2", Level: fsm.Newest})
	w.mustApply(0, fsm.Register{Node: "SHA256:n1", Incarnation: testIncarnation, Version: fsm.Newest})
	w.mustApply(testIncarnation, fsm.SetSetting{Name: setting.Allowlist, Value: 0})
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, name)
	}
	return w
}

func testUser(name string) User {
	return User{id.Identity(keyPrefix + strings.Repeat(name, 43)[:43]), name}
}

func testNick(name string) lease.Nick {
	n, _ := ParseUser(name)
	return n
}

func (w *testCluster) mustApply(from id.Incarnation, c fsm.Command) fsm.Answer {
	w.t.Helper()
	a := w.Commit(from, c).Answers[0]
	if a.Code != fsm.OK {
		w.t.Fatalf("%T is refused: %v", c, a.Code)
	}
	return a
}

// do applies a command of a user, which must be accepted.
func (w *testCluster) do(user string, command func(id.Session, id.Token) fsm.Command) id.Event {
	w.t.Helper()
	return w.mustApply(testIncarnation, command(w.sessions[user], w.tokens[user])).Event
}

func (w *testCluster) connect(user, nick string) {
	s := id.Session{Incarnation: testIncarnation, Number: w.Numbers[testIncarnation] + 1}
	w.sessions[user] = s
	w.tokens[user] = w.mustApply(testIncarnation, fsm.Attach{Session: s, Identity: testUser(user).ID, Nick: testNick(nick)}).Token
}

// transferNick makes a user release their nickname, and connects a new user under it.
func (w *testCluster) transferNick(from, to string) {
	w.mustApply(testIncarnation, fsm.Release{Session: w.sessions[from]})
	w.connect(to, from)
}

func (w *testCluster) join(room string, users ...string) {
	for _, user := range users {
		w.do(user, JoinCommand(room).By)
	}
}

// post sends a message to a #room or a nickname.
func (w *testCluster) post(user, to, text string) id.Event {
	if strings.HasPrefix(to, "#") {
		return w.do(user, fsm.Post{Room: to, Text: text}.By)
	}
	return w.do(user, fsm.Post{To: to, Text: text}.By)
}

// beginLine returns alice at a terminal that has shown every event so far.
func (w *testCluster) beginLine(place string) Actor {
	who := testUser("alice").ID
	a := Actor{View: func(f func(*fsm.State)) { f(w.State) }, Archive: &w.Archive, Who: who, Key: who.First(), Nick: testNick("alice"), Kind: clientkind.Terminal}
	a.Target = Target{Shown: w.post("carol", "#lobby", "tick")}
	return a.WithPlace(place)
}

type unreadableArchive struct{}

func (unreadableArchive) Select(context.Context, archival.Query) (archival.Page, error) {
	return archival.Page{}, errors.New("disk error")
}

func errorOf[T any](_ T, err error) error { return err }

// wantRefusal checks that err is a refusal that contains text.
func wantRefusal(t *testing.T, err error, text string) *Refusal {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want a refusal with %q", err, text)
	}
	return AsRefusal(err)
}
