package slash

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
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/search"
	"moniker/test/support/memlog"
)

// testCluster simulates a cluster with a single copy of the state machine. Its nodes are named n1, n2 and so on. Its
// clock starts at 10:30 on 6 January 2026.
type testCluster struct {
	isScript bool // commands come from a script instead of a screen

	*memlog.Log
	t     testing.TB
	users map[string]*testUser
	incs  []id.Incarnation // current incarnations of n1, n2 and so on
	call  Call             // template for the node-local fields of each Call
}

// testUser is a user who has logged in at least once.
type testUser struct {
	who      id.Identity
	nick     lease.Nick
	session  id.Session // most recent session
	token    id.Token
	place    string
	room     string // the current room or, in a conversation, the room to return to
	with     string
	focus    bool
	searched *search.Recall
	bookmark *Bookmark
}

func newTestCluster(t testing.TB, nodes int) *testCluster {
	w := &testCluster{Log: memlog.New(time.Date(2026, 1, 6, 10, 30, 0, 0, time.UTC)), t: t, users: map[string]*testUser{}}
	w.Archive.PageWork = 50
	w.mustApply(0, fsm.Bootstrap{Cluster: "c", Node: nodeID(1), Name: "n1", Peer: "a:1", SSH: "a:2", Level: fsm.Newest})
	for range nodes {
		w.addNode(member.Voter)
	}
	w.mustApply(w.incs[0], fsm.SetSetting{Name: setting.Allowlist, Value: 0})
	return w
}

// addNode adds a node and starts it.
func (w *testCluster) addNode(role member.Role) {
	w.incs = append(w.incs, 0)
	n := len(w.incs)
	if n > 1 {
		token := fmt.Sprint("t", n)
		w.mustApply(w.incs[0], fsm.MakeToken{ID: token, Role: role, TTL: id.Hour})
		w.mustApply(w.incs[0], fsm.AddMember{Token: token, Node: nodeID(n), Name: fmt.Sprint("n", n), Peer: "b:1", SSH: "b:2"})
	}
	w.restart(n)
}

// restart simulates a restart of node n by registering a new incarnation.
func (w *testCluster) restart(n int) {
	prev := w.incs[n-1]
	w.incs[n-1] = max(prev, id.Incarnation(n)<<60) + 1
	w.mustApply(0, fsm.Register{Node: nodeID(n), Incarnation: w.incs[n-1], Replaces: prev, Version: fsm.Newest})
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

// mustApply applies a command that must be accepted.
func (w *testCluster) mustApply(from id.Incarnation, c fsm.Command) fsm.Answer {
	w.t.Helper()
	a := w.propose(from, c)
	if a.Code != fsm.OK {
		w.t.Fatalf("%T is refused with %d", c, a.Code)
	}
	return a
}

// setClock advances the cluster's clock to the given time without renewing any node's lease.
func (w *testCluster) setClock(clock string) {
	w.t.Helper()
	to, err := time.Parse("2006-01-02 15:04:05.999", "2026-01-06 "+clock)
	if err != nil {
		w.t.Fatal(err)
	}
	w.Now = w.Now.Add(id.Duration(to.Sub(w.Wall()).Microseconds()))
	w.propose(0, fsm.Renew{}) // advances cluster time without renewing any lease
}

// renew renews the leases of nodes.
func (w *testCluster) renew(nodes ...int) {
	for _, n := range nodes {
		w.mustApply(0, fsm.Renew{Incarnation: w.incs[n-1], Counter: uint64(w.Now) + 1})
	}
}

// tick applies an fsm.Tick, which expires overdue leases and nicknames.
func (w *testCluster) tick() { w.mustApply(0, fsm.Tick{}) }

// connect opens a session of a user on a node.
func (w *testCluster) connect(name string, node int) *testUser {
	return w.connectWithIdentity(name, identityOf(name), node)
}

// connectWithIdentity opens a session on a node with the given nickname and identity. The identity may own other
// nicknames.
func (w *testCluster) connectWithIdentity(name string, who id.Identity, node int) *testUser {
	w.t.Helper()
	u := w.users[name]
	if u == nil {
		u = &testUser{who: who, nick: mustParseNick(w.t, name), place: "#lobby", room: "#lobby"}
		w.users[name] = u
	}
	inc := w.incs[node-1]
	u.session = id.Session{Incarnation: inc, Number: w.Numbers[inc] + 1}
	u.token = w.mustApply(inc, fsm.Attach{Session: u.session, Identity: u.who, Nick: u.nick}).Token
	return u
}

// mustParseNick parses a nickname without applying the rules for new claims, so it also accepts legacy nicknames.
func mustParseNick(t testing.TB, typed string) lease.Nick {
	t.Helper()
	n, err := chat.ParseUser(typed)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// mustApplyAsUser applies a command from the user's newest session and fails the test if it is refused.
func (w *testCluster) mustApplyAsUser(name string, command func(id.Session, id.Token) fsm.Command) fsm.Answer {
	w.t.Helper()
	u := w.users[name]
	return w.mustApply(u.session.Incarnation, command(u.session, u.token))
}

// disconnect ends a user's newest session. If that was the last session, the nickname enters its grace period.
func (w *testCluster) disconnect(name string) {
	w.mustApplyAsUser(name, func(s id.Session, _ id.Token) fsm.Command { return fsm.Detach{Session: s} })
}

// releaseNick ends a user's newest session and releases the nickname.
func (w *testCluster) releaseNick(name string) {
	w.mustApplyAsUser(name, func(s id.Session, _ id.Token) fsm.Command { return fsm.Release{Session: s} })
}

// renameAndExpireOldNick changes a user's nickname, and lets the grace period of the old nickname expire.
func (w *testCluster) renameAndExpireOldNick(name, to string) {
	w.t.Helper()
	grace := w.State.Settings().Get(setting.LeaseGrace)
	w.setSetting(setting.LeaseGrace, 0)
	w.rename(name, to)
	w.tick()
	w.setSetting(setting.LeaseGrace, grace)
}

// rename changes a user's nickname. Test helpers still refer to the user by the original nickname.
func (w *testCluster) rename(name, to string) {
	w.t.Helper()
	w.users[name].token = w.mustApplyAsUser(name, func(s id.Session, _ id.Token) fsm.Command {
		return fsm.Claim{Session: s, Nick: mustParseNick(w.t, to)}
	}).Token
}

// post writes a message to a room.
func (w *testCluster) post(name, place, text string) {
	w.mustApplyAsUser(name, fsm.Post{Room: place, Text: text}.By)
}

// sendDirectMessage posts a direct message from one user to another.
func (w *testCluster) sendDirectMessage(name, to, text string) {
	w.mustApplyAsUser(name, fsm.Post{To: to, Text: text}.By)
}

func (w *testCluster) join(name, place string) {
	w.mustApplyAsUser(name, chat.JoinCommand(place).By)
}

func (w *testCluster) setSetting(name setting.Name, value int64) {
	w.mustApply(w.incs[0], fsm.SetSetting{Name: name, Value: value})
}

// newCall returns a Call for the named user at an 80-column terminal.
func (w *testCluster) newCall(name string) Call {
	c, u := w.call, w.users[name]
	c.Who, c.Key, c.Nick, c.Place, c.Width = u.who, u.who.First(), u.nick, u.place, 80
	c.Room, c.PartnerNick, c.Focus = u.room, u.with, u.focus
	c.Now, c.Searched, c.Archive = w.Wall(), u.searched, &w.Archive
	c.Bookmark = u.bookmark
	c.Kind = clientkind.Terminal
	if w.isScript {
		c.Kind = clientkind.Script
	}
	c.View = func(f func(*fsm.State)) { f(w.State) }
	return c
}

// run runs a user's line without applying its proposal.
func (w *testCluster) run(name, line string) Outcome { return Parse(line).Run(w.newCall(name)) }

// runAndApply runs a user's line, applies its proposal, and updates the user's place, focus and cursors from the
// outcome.
func (w *testCluster) runAndApply(name, line string) (Outcome, fsm.Answer) {
	w.t.Helper()
	out, u := w.run(name, line), w.users[name]
	var a fsm.Answer
	if out.Command != nil {
		a = w.propose(u.session.Incarnation, out.Command(u.session, u.token))
	}
	if out.Go != "" && (out.Command == nil || a.Code == fsm.OK) {
		u.place, u.with, u.focus = out.Go, out.PartnerNick, false
		if out.PartnerNick == "" {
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

// mustRunAndApply runs a line and fails the test unless the line makes a proposal that is accepted.
func (w *testCluster) mustRunAndApply(name, line string) Outcome {
	w.t.Helper()
	out, a := w.runAndApply(name, line)
	if out.Command == nil || a.Code != fsm.OK {
		w.t.Fatalf("%s types %s: %q, %v", name, line, out.Answer, a.Code)
	}
	return out
}

// mustConfirm runs a line, checks that it asks for confirmation, and confirms by running it again.
func (w *testCluster) mustConfirm(name, line string) Outcome {
	w.t.Helper()
	asked := w.run(name, line)
	if !asked.Refused || asked.ConfirmationKey == "" {
		w.t.Fatalf("%s types %s, and is not asked: %q", name, line, asked.Answer)
	}
	w.call.PendingConfirmation = asked.ConfirmationKey
	defer func() { w.call.PendingConfirmation = "" }()
	return w.mustRunAndApply(name, line)
}

// runAndGetReply runs and applies a line, and returns the text that the user is then shown.
func (w *testCluster) runAndGetReply(name, line string) string {
	w.t.Helper()
	out, a := w.runAndApply(name, line)
	if out.Command != nil && a.Code != fsm.OK {
		w.t.Fatalf("%s types %s: refused with %s", name, line, a.Code)
	}
	if out.Note != nil {
		return out.Note()
	}
	return out.Answer
}

// wantAnswer runs an input line as the named user. It checks the reply, and that the line proposes nothing.
func (w *testCluster) wantAnswer(name, line, want string) {
	w.t.Helper()
	if got := w.run(name, line); got.Answer != want || got.Command != nil {
		w.t.Errorf("%s types %s: %q (proposes: %v), want %q", name, line, got.Answer, got.Command != nil, want)
	}
}

// wantRefusal runs an input line as the named user and checks that it is refused with the given text.
func (w *testCluster) wantRefusal(name, line, want string) {
	w.t.Helper()
	if got := w.run(name, line); got.Answer != want || !got.Refused || got.Command != nil {
		w.t.Errorf("%s types %s: %q (refused: %v), want %q", name, line, got.Answer, got.Refused, want)
	}
}

// isBuiltIn reports whether name is the name, an alias or a synonym of a built-in command.
func isBuiltIn(name string) bool {
	_, isCommand := findCommand(name)
	_, isSynonym := resolveSynonym(name)
	return isCommand || isSynonym
}
