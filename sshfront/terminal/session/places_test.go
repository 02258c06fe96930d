package session

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fakecluster"
	"moniker/test/support/long"
)

// TestPlaceIsolationHoldsUnderRandomActions runs random sequences of actions against users whose node falls behind,
// catches up, loses events and restores snapshots. It checks four invariants:
//
//   - A user is never shown a message from a place that they cannot read at that moment.
//   - Text typed in one place is never posted in another.
//   - A user stays in a direct conversation until they leave it.
//   - Text typed before the nickname prompt never becomes the user's nickname.
func TestPlaceIsolationHoldsUnderRandomActions(t *testing.T) {
	one := rapid.Custom(func(t *rapid.T) action {
		return action{rapid.SampledFrom(actions).Draw(t, "what"), rapid.IntRange(0, 1).Draw(t, "terminal"), rapid.IntRange(0, 1).Draw(t, "room")}
	})
	long.ReduceRandomCases()
	rapid.Check(t, func(rt *rapid.T) {
		all := rapid.SliceOfN(one, 1, 40).Draw(rt, "actions")
		broken := ""
		synctest.Test(t, func(t *testing.T) { broken = runActions(t, all) })
		if broken != "" {
			rt.Fatal(broken)
		}
	})
}

// action is one step of a random test sequence.
type action struct {
	what     string
	terminal int // index of alice's terminal that the action applies to
	room     int
}

// actions lists the possible actions. An action is repeated to make it more likely.
var actions = []string{
	"fall behind", "fall behind", "catch up", "catch up", "lose events", "take a snapshot",
	"bob: line", "bob: line", "bob: line", "bob: line", "bob: private line", "bob: private line",
	"bob: ban", "bob: ban", "bob: ban", "bob: kick", "bob: kick", "bob: unban", "bob: unban",
	"operator: end session", "operator: remove key", "operator: ban", "operator: rename",
	"/join", "/join", "/join", "/query bob", "/part", "/part", "/history 99", "/search all s",
	"begin a line", "begin a line", "begin a line", "end the line", "end the line", "end the line", "line", "line",
	"stranger: line",
}

var (
	testRooms            = []string{"#ops", room.Lobby}
	aliceBobConversation = room.Conversation(idOf("alice"), idOf("bob"))
	bobWordPattern       = regexp.MustCompile(`s\d+e`) // matches the words that bob posts
	typedWordPattern     = regexp.MustCompile(`t\d+e`) // matches the words that the users under test type
	bobSession           = id.Session{Incarnation: leaderNode, Number: 1}
)

// testUser is a terminal under test, together with the test's model of its state.
type testUser struct {
	*client
	key            id.Fingerprint
	checkedBytes   int       // length of the output that has already been checked
	linePlace      string    // the place that the current line is intended for; empty if no line is started
	lineStart      time.Time // when the current line was started
	inConversation bool      // the user is in the direct conversation with bob
	goal           string    // the place that the user asked to switch to, while the switch is pending
}

// testEnv is a fake cluster with the terminals under test.
type testEnv struct {
	cluster   *laggingNode
	host      *Host
	all       [3]*testUser // alice's laptop, her phone, and an unrelated user
	words     int
	posted    map[string]postedWord // bob's messages, keyed by their unique word
	typed     map[string]string     // maps each typed word to its intended place
	visible   []accessSnapshot      // snapshots taken during the current action
	violation string
}

type postedWord struct {
	place string
	at    id.Index
}

// accessSnapshot records which places each terminal could read at one applied index.
type accessSnapshot struct {
	applied id.Index
	places  [3][]string
}

// newTestEnv returns an environment in which alice has two terminals in #ops. Bob is the room's operator.
func newTestEnv(t testing.TB) *testEnv {
	r := &testEnv{cluster: newLaggingNode(t), posted: map[string]postedWord{}, typed: map[string]string{}}
	r.host = NewHost(host.Config{NodeName: "n2", Cluster: r.cluster, Archive: &r.cluster.Log.Archive})
	r.apply(fsm.Attach{Session: bobSession, Identity: idOf("bob"), Nick: nameOf("bob")})
	r.apply(fsm.Join{Session: bobSession, Token: r.token("bob"), Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	for i := range 2 {
		r.connect(i)
		r.all[i].typeInput("/join #ops\r")
		synctest.Wait()
	}
	r.cluster.WithLock(func() { r.cluster.Observe = func(st *fsm.State, _ []turn.Event) { r.recordAccess(st) } })
	return r
}

// close ends all sessions.
func (e *testEnv) close() {
	e.cluster.WithLock(func() { e.cluster.Observe = nil })
	e.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	for _, u := range e.all {
		if u != nil {
			u.hangUp()
		}
	}
}

// runActions performs the actions and describes the first invariant violation. It returns "" if there is none.
func runActions(t *testing.T, all []action) string {
	r := newTestEnv(t)
	defer r.close()
	for i, a := range all {
		r.visible = nil
		r.cluster.View(r.recordAccess)
		r.performAction(a)
		synctest.Wait()
		r.checkInvariants()
		if r.violation != "" {
			r.violation = fmt.Sprintf("after %d actions, %+v: %s", i+1, a, r.violation)
			break
		}
	}
	return r.violation
}

// apply applies a command on the leader and ignores the result.
func (e *testEnv) apply(c fsm.Command) { e.cluster.Apply(leaderNode, c) }

func (e *testEnv) token(name string) id.Token { return e.cluster.Leader.Lease().Nick(name).Token }

func (e *testEnv) nextWord(prefix string) string {
	e.words++
	return fmt.Sprintf("%s%de", prefix, e.words)
}

// recordAccess records which places each terminal may read in st.
func (e *testEnv) recordAccess(st *fsm.State) {
	v := accessSnapshot{applied: st.Applied()}
	for i, t := range e.all {
		if t == nil || t.hasEnded() {
			continue
		}
		seat := t.session.base.user.Seat().(*fakecluster.Seat)
		who, admitted := st.Keys().Who(t.key)
		_, banned := st.ApplicableBan("", ban.Out, who)
		if _, live := st.Lease().Session(seat.Holds().Session); !live || !admitted || banned || who != seat.Who {
			continue
		}
		v.places[i] = append(slices.Clone(st.Rooms().OfUser(who)), aliceBobConversation)
	}
	e.visible = append(e.visible, v)
}

// checkInvariants checks the output and the state after an action.
func (e *testEnv) checkInvariants() {
	for i, t := range e.all {
		if t == nil {
			continue
		}
		out := t.out.String()
		for _, w := range bobWordPattern.FindAllString(out[t.checkedBytes:], -1) {
			u := e.posted[w]
			if !slices.ContainsFunc(e.visible, func(v accessSnapshot) bool { return v.applied >= u.at && slices.Contains(v.places[i], u.place) }) {
				e.recordViolation("terminal %d is shown %s of %s, which is closed to it", i, w, u.place)
			}
		}
		t.checkedBytes = len(out)
		if i < 2 && !t.hasEnded() && t.session.base.user.HasNick() {
			place := t.session.base.timeline.Place
			if t.inConversation && place != aliceBobConversation {
				e.recordViolation("terminal %d was put out of a conversation, into %s", i, place)
			}
			t.inConversation = place == aliceBobConversation && t.session.base.queue.Idle()
		}
	}
	for _, place := range append(slices.Clone(testRooms), aliceBobConversation) {
		for _, m := range e.cluster.Leader.History().Last(place, 1000) {
			for _, w := range typedWordPattern.FindAllString(m.Text, -1) {
				if want := e.typed[w]; want != place && want != "" {
					e.recordViolation("%s was typed for %s and is said in %s", w, want, place)
				}
			}
		}
	}
	for _, n := range e.cluster.Leader.Lease().Nicks() {
		if typedWordPattern.MatchString(n.Display) {
			e.recordViolation("%s was typed before a name was asked for, and is one", n.Display)
		}
	}
}

func (e *testEnv) recordViolation(format string, args ...any) {
	if e.violation == "" {
		e.violation = fmt.Sprintf(format, args...)
	}
}

func (e *testEnv) performAction(a action) {
	place, alice := testRooms[a.room], idOf("alice")
	switch a.what {
	case "fall behind":
		e.cluster.FallBehind()
	case "catch up":
		e.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	case "lose events":
		e.cluster.CatchUp(fakecluster.CatchUpWithHalfOfEvents)
	case "take a snapshot":
		e.cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
	case "bob: line", "bob: private line":
		w := e.nextWord("s")
		c := fsm.Post{Session: bobSession, Token: e.token("bob"), Room: place, Text: "alice: " + w}
		if a.what == "bob: private line" {
			owned := e.cluster.Leader.Lease().Owned(alice)
			if len(owned) == 0 {
				return
			}
			place = aliceBobConversation
			c.Room, c.To, c.Owner = "", owned[0], alice
		}
		e.posted[w] = postedWord{place, e.cluster.Log.Index + 1}
		e.apply(c)
	case "bob: ban":
		e.apply(fsm.RoomBan{Session: bobSession, Token: e.token("bob"), Room: place, What: ban.Out, Who: alice})
	case "bob: kick":
		e.apply(fsm.RoomKick{Session: bobSession, Token: e.token("bob"), Room: place, Who: alice})
	case "bob: unban":
		e.apply(fsm.RoomUnban{Session: bobSession, Token: e.token("bob"), Room: place, What: ban.Out, Who: alice})
	case "operator: ban":
		e.apply(fsm.Ban{What: ban.Out, Subject: string(alice)})
	case "operator: rename":
		if owned := e.cluster.Leader.Lease().Owned(alice); len(owned) > 0 {
			e.apply(fsm.RenameNick{Key: owned[0], To: nameOf([]string{"alice", "anna"}[a.room])})
		}
	case "stranger: line":
		e.typeDuringConflictingLogin()
	default:
		e.connect(a.terminal)
		if e.all[a.terminal] != nil {
			e.performTerminalAction(e.all[a.terminal], a.what, place)
		}
	}
}

// connect starts a session on terminal i, unless it already has one. It first lifts any cluster ban on alice and
// restores her phone's key.
func (e *testEnv) connect(i int) {
	if t := e.all[i]; t != nil {
		if !t.hasEnded() {
			return
		}
		t.hangUp()
		e.cluster.WithLock(func() { e.all[i] = nil })
	}
	alice := idOf("alice")
	who := []string{"alice", "phone", "eve"}[i]
	e.apply(fsm.Unban{What: ban.Out, Subject: string(alice)})
	if owner, ok := e.cluster.Leader.Keys().Who(idOf(who).First()); i == 1 && (!ok || owner != alice) {
		of := e.cluster.Leader.Lease().SessionsOf(alice)
		if len(of) == 0 {
			return
		}
		row, _ := e.cluster.Leader.Lease().Session(of[0])
		proof := keyring.Proof{byte(e.cluster.Log.Index), byte(e.cluster.Log.Index >> 8)}
		e.cluster.Apply(replicaNode, fsm.OpenCode{Session: of[0], Token: e.token(row.Nick), Proof: proof})
		e.apply(fsm.AddKey{Key: idOf(who).First(), Proof: proof})
	}
	t := &testUser{key: idOf(who).First()}
	t.client = connect(e.host, "alice", t.key)
	e.cluster.WithLock(func() { e.all[i] = t })
	synctest.Wait()
	e.cluster.View(e.recordAccess)
}

// typeDuringConflictingLogin has another user try to log in as alice and type a line before the claim is answered. If
// that user is at the nickname prompt, they accept the suggestion.
func (e *testEnv) typeDuringConflictingLogin() {
	if t := e.all[2]; t == nil || t.hasEnded() {
		e.cluster.FallBehind()
		e.connect(2)
	}
	t := e.all[2]
	switch {
	case t.hasEnded():
	case t.session.base.lifecycle.isAtLoginPrompt():
		t.typeInput("\r")
	case !t.session.base.user.HasNick():
		t.typeInput(e.nextWord("t") + "\r")
	}
}

// performTerminalAction performs an action that alice types on a terminal, or that an operator applies to the
// terminal.
func (e *testEnv) performTerminalAction(t *testUser, what, place string) {
	s := t.session
	session := s.base.user.Seat().Holds().Session
	switch what {
	case "operator: end session":
		e.apply(fsm.Kick{Session: session})
		return
	case "operator: remove key":
		for _, sid := range e.cluster.Leader.Lease().SessionsOf(idOf("alice")) {
			if row, _ := e.cluster.Leader.Lease().Session(sid); sid != session {
				e.cluster.Apply(replicaNode, fsm.RemoveKey{Session: sid, Token: e.token(row.Nick), Key: t.key})
			}
		}
		return
	}
	if !s.base.user.HasNick() {
		return
	}
	if s.base.queue.Idle() {
		t.goal = s.base.timeline.Place // No switch is pending, so alice types for the place that she sees.
	}
	begin := func() {
		synctest.Sleep(600 * time.Millisecond) // Give the user time to see the current place.
		if s.base.queue.Idle() {
			t.goal = s.base.timeline.Place
		}
		t.linePlace, t.lineStart = t.goal, time.Now()
		t.typeInput("\x05\x15") // Clear the prompt.
	}
	write := func(end string) {
		w := e.nextWord("t")
		e.typed[w] = t.linePlace
		t.typeInput(w + end)
	}
	switch what {
	case "/join", "/part", "/query bob":
		begin()
		t.linePlace, t.inConversation = "", false
		if what != "/part" || place == t.goal {
			t.goal = map[string]string{"/join": place, "/query bob": aliceBobConversation}[what]
		}
		if what != "/query bob" {
			what += " " + place
		}
		t.typeInput(what + "\r")
	case "begin a line":
		begin()
		write(" ")
	case "end the line":
		if t.linePlace != "" && time.Since(t.lineStart) < 2*time.Second {
			write("\r")
			t.linePlace = ""
		}
	case "line":
		begin()
		write("\r")
		t.linePlace = ""
	default:
		if strings.HasPrefix(what, "/") {
			begin()
			t.linePlace = ""
			t.typeInput(what + "\r")
		}
	}
}
