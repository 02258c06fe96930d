package chat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/search"
	"moniker/test/memlog"
)

// testCluster is one replica of a cluster with the nodes n1, n2 and so on, its users, and a
// clock that begins at 10:30 on 6 January 2026.
type testCluster struct {
	*memlog.Log
	t     testing.TB
	users map[string]*testUser
	incs  []id.Incarnation // of n1, n2 and so on
	call  Call             // what the node knows beyond the state
}

// testUser is a user who has logged in at least once.
type testUser struct {
	who      id.Identity
	nick     lease.Nick
	session  id.Session // the newest
	token    id.Token
	place    string
	room     string // see Call
	with     string
	focus    bool
	searched *search.Recall
	bookmark *Bookmark
}

func newTestCluster(t testing.TB, nodes int) *testCluster {
	w := &testCluster{Log: memlog.New(time.Date(2026, 1, 6, 10, 30, 0, 0, time.UTC)), t: t, users: map[string]*testUser{}}
	w.Archive.PageWork = 50
	w.apply(0, fsm.Found{Cluster: "c", Node: nodeID(1), Name: "n1", Peer: "a:1", SSH: "a:2"})
	for range nodes {
		w.addNode(member.Voter)
	}
	return w
}

// addNode adds a node and starts it.
func (w *testCluster) addNode(role member.Role) {
	w.incs = append(w.incs, 0)
	n := len(w.incs)
	if n > 1 {
		token := fmt.Sprint("t", n)
		w.apply(w.incs[0], fsm.MakeToken{ID: token, Role: role, TTL: id.Hour})
		w.apply(w.incs[0], fsm.AddMember{Token: token, Node: nodeID(n), Name: fmt.Sprint("n", n), Peer: "b:1", SSH: "b:2"})
	}
	w.restart(n)
}

// restart registers the next incarnation of a node.
func (w *testCluster) restart(n int) {
	was := w.incs[n-1]
	w.incs[n-1] = max(was, id.Incarnation(n)<<60) + 1
	w.apply(0, fsm.Register{Node: nodeID(n), Incarnation: w.incs[n-1], Replaces: was, Version: fsm.Newest})
}

func nodeID(n int) id.Node { return id.Node(fmt.Sprint("SHA256:node", n)) }

// identityOf returns the identity of the user with that name.
func identityOf(name string) id.Identity {
	switch name {
	case "alice":
		return "SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg"
	case "bob":
		return "SHA256:wKSXdhsXU3ntYzl8yYBUZVn6qEypyx7edzEXwxUItqw"
	}
	return id.Identity("SHA256:" + strings.Repeat(name, 43)[:43])
}

// propose applies a command and returns the answer.
func (w *testCluster) propose(from id.Incarnation, c fsm.Command) fsm.Answer {
	return w.Commit(from, c).Answers[0]
}

// apply applies a command that must be accepted.
func (w *testCluster) apply(from id.Incarnation, c fsm.Command) fsm.Answer {
	w.t.Helper()
	a := w.propose(from, c)
	if a.Code != fsm.OK {
		w.t.Fatalf("%T is refused with %d", c, a.Code)
	}
	return a
}

// waitUntil sets the clock. No node renews its lease meanwhile.
func (w *testCluster) waitUntil(clock string) {
	w.t.Helper()
	to, err := time.Parse("2006-01-02 15:04:05.999", "2026-01-06 "+clock)
	if err != nil {
		w.t.Fatal(err)
	}
	w.Now = w.Now.Add(id.Duration(to.Sub(w.Wall()).Microseconds()))
	w.propose(0, fsm.Renew{}) // moves cluster time on, and renews nothing
}

// renew renews the leases of nodes.
func (w *testCluster) renew(nodes ...int) {
	for _, n := range nodes {
		w.apply(0, fsm.Renew{Incarnation: w.incs[n-1], Counter: uint64(w.Now) + 1})
	}
}

// tick ends what has expired.
func (w *testCluster) tick() { w.apply(0, fsm.Tick{}) }

// connect opens a session of a user on a node.
func (w *testCluster) connect(name string, node int) *testUser {
	return w.connectWith(name, identityOf(name), node)
}

// connectWith is connect for an identity that may have other names.
func (w *testCluster) connectWith(name string, who id.Identity, node int) *testUser {
	w.t.Helper()
	u := w.users[name]
	if u == nil {
		u = &testUser{who: who, nick: nickFor(w.t, name), place: "#lobby", room: "#lobby"}
		w.users[name] = u
	}
	inc := w.incs[node-1]
	u.session = id.Session{Incarnation: inc, Number: w.Numbers[inc] + 1}
	u.token = w.apply(inc, fsm.Attach{Session: u.session, Identity: u.who, Nick: u.nick}).Token
	return u
}

// nickFor returns a name as users type it. It may have been taken before there were the rules of
// today.
func nickFor(t testing.TB, typed string) lease.Nick {
	t.Helper()
	n, err := ops.TypedName(typed)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// applyFor applies a command of a user's newest session, which must be accepted.
func (w *testCluster) applyFor(name string, command func(id.Session, id.Token) fsm.Command) fsm.Answer {
	w.t.Helper()
	u := w.users[name]
	return w.apply(u.session.Incarnation, command(u.session, u.token))
}

// disconnect ends a user's newest session. If it was the last, the name is in its grace period.
func (w *testCluster) disconnect(name string) {
	w.applyFor(name, func(s id.Session, _ id.Token) fsm.Command { return fsm.Detach{Session: s} })
}

// quit ends a user's newest session and releases the name.
func (w *testCluster) quit(name string) {
	w.applyFor(name, func(s id.Session, _ id.Token) fsm.Command { return fsm.Release{Session: s} })
}

// rename gives a user another name. The user is still known to the test by the first one.
func (w *testCluster) rename(name, to string) {
	w.t.Helper()
	w.users[name].token = w.applyFor(name, func(s id.Session, _ id.Token) fsm.Command {
		return fsm.Claim{Session: s, Nick: nickFor(w.t, to)}
	}).Token
}

// post writes a message to a room.
func (w *testCluster) post(name, place, text string) {
	w.applyFor(name, fsm.Post{Room: place, Text: text}.By)
}

// writeTo writes a private message.
func (w *testCluster) writeTo(name, to, text string) {
	w.applyFor(name, fsm.Post{To: to, Text: text}.By)
}

func (w *testCluster) join(name, place string) {
	w.applyFor(name, JoinRoom(place).By)
}

func (w *testCluster) setSetting(name setting.Name, value int64) {
	w.apply(w.incs[0], fsm.SetSetting{Name: name, Value: value})
}

// callOf returns a call by a user with a terminal of 80 columns.
func (w *testCluster) callOf(name string) Call {
	c, u := w.call, w.users[name]
	c.Who, c.Key, c.Nick, c.Place, c.Width = u.who, u.who.First(), u.nick, u.place, 80
	c.Room, c.With, c.Focus = u.room, u.with, u.focus
	c.Now, c.Searched, c.Archive = w.Wall(), u.searched, &w.Archive
	c.Bookmark = u.bookmark
	c.Person = true
	c.View = func(f func(*fsm.State)) { f(w.State) }
	return c
}

// run runs a user's line and applies nothing.
func (w *testCluster) run(name, line string) Outcome { return Parse(line).Run(w.callOf(name)) }

// do runs a user's line, applies what it proposes, and takes the user to another place.
func (w *testCluster) do(name, line string) (Outcome, fsm.Answer) {
	w.t.Helper()
	out, u := w.run(name, line), w.users[name]
	var a fsm.Answer
	if out.Propose != nil {
		a = w.propose(u.session.Incarnation, out.Propose(u.session, u.token))
	}
	if out.Go != "" && (out.Propose == nil || a.Code == fsm.OK) {
		u.place, u.with, u.focus = out.Go, out.With, false
		if out.With == "" {
			u.room = out.Go
		}
	}
	if out.Search != nil {
		u.searched = out.Search
	}
	if out.Bookmark != nil {
		u.bookmark = out.Bookmark
	}
	if out.Focus != 0 {
		u.focus = out.Focus == FocusOn
	}
	return out, a
}

// mustDo runs a line that proposes something that must be accepted.
func (w *testCluster) mustDo(name, line string) Outcome {
	w.t.Helper()
	out, a := w.do(name, line)
	if out.Propose == nil || a.Code != fsm.OK {
		w.t.Fatalf("%s types %s: %q, %v", name, line, out.Answer, a.Code)
	}
	return out
}

// mustConfirm runs a line about which the user must be asked, and repeats it.
func (w *testCluster) mustConfirm(name, line string) Outcome {
	w.t.Helper()
	asked := w.run(name, line)
	if !asked.Refused || asked.Warned == "" {
		w.t.Fatalf("%s types %s, and is not asked: %q", name, line, asked.Answer)
	}
	w.call.Warned = asked.Warned
	defer func() { w.call.Warned = "" }()
	return w.mustDo(name, line)
}

// textAfter runs a line and returns what the user is told once it is done.
func (w *testCluster) textAfter(name, line string) string {
	w.t.Helper()
	out, a := w.do(name, line)
	if out.Propose != nil && a.Code != fsm.OK {
		w.t.Fatalf("%s types %s: refused with %s", name, line, a.Code)
	}
	if out.Done != nil {
		return out.Done()
	}
	return out.Answer
}

// wantAnswer checks the answer to a line that proposes nothing.
func (w *testCluster) wantAnswer(name, line, want string) {
	w.t.Helper()
	if got := w.run(name, line); got.Answer != want || got.Propose != nil {
		w.t.Errorf("%s types %s: %q (proposes: %v), want %q", name, line, got.Answer, got.Propose != nil, want)
	}
}

// wantRefusal checks the answer to a line that is refused.
func (w *testCluster) wantRefusal(name, line, want string) {
	w.t.Helper()
	if got := w.run(name, line); got.Answer != want || !got.Refused || got.Propose != nil {
		w.t.Errorf("%s types %s: %q (refused: %v), want %q", name, line, got.Answer, got.Refused, want)
	}
}
