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
	"moniker/sshfront/internal/fakecluster"
)

// TestTerminalsKeepToTheirPlaces plays random sequences to users whose node falls behind,
// catches up, loses events and takes snapshots, and checks four laws:
//
//   - A user is shown no line of a place that is closed to them at that moment.
//   - What a user types in one place is not said in another.
//   - A user stays in a private conversation until they leave it.
//   - What a user types before they are asked for a name does not become their name.
func TestTerminalsKeepToTheirPlaces(t *testing.T) {
	one := rapid.Custom(func(t *rapid.T) action {
		return action{rapid.SampledFrom(actions).Draw(t, "what"), rapid.IntRange(0, 1).Draw(t, "terminal"), rapid.IntRange(0, 1).Draw(t, "room")}
	})
	rapid.Check(t, func(rt *rapid.T) {
		all := rapid.SliceOfN(one, 1, 40).Draw(rt, "actions")
		broken := ""
		synctest.Test(t, func(t *testing.T) { broken = play(t, all) })
		if broken != "" {
			rt.Fatal(broken)
		}
	})
}

// action is one step of a sequence.
type action struct {
	what     string
	terminal int // which of alice's two it is done at, or to
	room     int
}

// actions has each as often as it is worth trying.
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
	testRooms = []string{"#ops", room.Lobby}
	private   = room.Conversation(idOf("alice"), idOf("bob"))
	saidWords = regexp.MustCompile(`s\d+e`) // what bob says
	ownWords  = regexp.MustCompile(`t\d+e`) // what the users under test type
	bobs      = id.Session{Incarnation: leaderNode, Number: 1}
)

// user is one under test.
type user struct {
	*client
	key   id.Fingerprint
	read  int       // bytes of the output that were judged
	begun string    // the place that the line being typed is for; empty: none is
	at    time.Time // when it was begun
	talks bool      // the user has gone to the conversation with bob, and not left it
	goal  string    // the place that the user has asked to go to, while that is not answered
}

// run is one sequence.
type run struct {
	cluster *lagging
	host    *Host
	all     [3]*user // alice's laptop, her phone, and a stranger
	words   int
	said    map[string]utterance // what bob said
	typed   map[string]string    // what was typed -> the place that it is for
	visible []visible            // during this action
	broken  string
}

type utterance struct {
	place string
	at    id.Index
}

// visible is what a state that sessions could see lets each terminal read.
type visible struct {
	applied id.Index
	places  [3][]string
}

// newRun returns a run with alice at two terminals in #ops, which bob runs.
func newRun(t testing.TB) *run {
	r := &run{cluster: newLagging(t), said: map[string]utterance{}, typed: map[string]string{}}
	r.host = NewHost(Config{NodeName: "n2", Cluster: r.cluster, Archive: &r.cluster.Log.Archive})
	r.do(fsm.Attach{Session: bobs, Identity: idOf("bob"), Nick: nameOf("bob")})
	r.do(fsm.Join{Session: bobs, Token: r.token("bob"), Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
	for i := range 2 {
		r.connect(i)
		r.all[i].types("/join #ops\r")
		synctest.Wait()
	}
	r.cluster.Locked(func() { r.cluster.Observe = func(st *fsm.State, _ []turn.Event) { r.look(st) } })
	return r
}

// end ends all sessions.
func (r *run) end() {
	r.cluster.Locked(func() { r.cluster.Observe = nil })
	r.cluster.CatchUp(fakecluster.ByEntries)
	for _, u := range r.all {
		if u != nil {
			u.hangUp()
		}
	}
}

// play returns the first law that is broken; empty if none is.
func play(t *testing.T, all []action) string {
	r := newRun(t)
	defer r.end()
	for i, a := range all {
		r.visible = nil
		r.cluster.View(r.look)
		r.act(a)
		synctest.Wait()
		r.judge()
		if r.broken != "" {
			r.broken = fmt.Sprintf("after %d actions, %+v: %s", i+1, a, r.broken)
			break
		}
	}
	return r.broken
}

// do has the leader run a command, whatever it answers.
func (r *run) do(c fsm.Command) { r.cluster.Apply(leaderNode, c) }

func (r *run) token(name string) id.Token { return r.cluster.Leader.Lease().Name(name).Token }

func (r *run) word(prefix string) string {
	r.words++
	return fmt.Sprintf("%s%de", prefix, r.words)
}

// look notes what a state lets each terminal read.
func (r *run) look(st *fsm.State) {
	v := visible{applied: st.Applied()}
	for i, t := range r.all {
		if t == nil || t.ended() {
			continue
		}
		seat := t.talk.base.user.Seat().(*fakecluster.Seat)
		who, admitted := st.Keys().Who(t.key)
		_, banned := st.Barred("", ban.Out, who)
		if _, live := st.Lease().Session(seat.Holds().Session); !live || !admitted || banned || who != seat.Who {
			continue
		}
		v.places[i] = append(slices.Clone(st.Rooms().Of(who)), private)
	}
	r.visible = append(r.visible, v)
}

// judge looks at what the last action has brought about.
func (r *run) judge() {
	for i, t := range r.all {
		if t == nil {
			continue
		}
		out := t.out.String()
		for _, w := range saidWords.FindAllString(out[t.read:], -1) {
			u := r.said[w]
			if !slices.ContainsFunc(r.visible, func(v visible) bool { return v.applied >= u.at && slices.Contains(v.places[i], u.place) }) {
				r.breaks("terminal %d is shown %s of %s, which is closed to it", i, w, u.place)
			}
		}
		t.read = len(out)
		if i < 2 && !t.ended() && t.talk.base.user.Named() {
			place := t.talk.base.timeline.Place
			if t.talks && place != private {
				r.breaks("terminal %d was put out of a conversation, into %s", i, place)
			}
			t.talks = place == private && t.talk.base.queue.Idle()
		}
	}
	for _, place := range append(slices.Clone(testRooms), private) {
		for _, m := range r.cluster.Leader.History().Last(place, 1000) {
			for _, w := range ownWords.FindAllString(m.Text, -1) {
				if want := r.typed[w]; want != place && want != "" {
					r.breaks("%s was typed for %s and is said in %s", w, want, place)
				}
			}
		}
	}
	for _, n := range r.cluster.Leader.Lease().Names() {
		if ownWords.MatchString(n.Display) {
			r.breaks("%s was typed before a name was asked for, and is one", n.Display)
		}
	}
}

func (r *run) breaks(format string, args ...any) {
	if r.broken == "" {
		r.broken = fmt.Sprintf(format, args...)
	}
}

func (r *run) act(a action) {
	place, alice := testRooms[a.room], idOf("alice")
	switch a.what {
	case "fall behind":
		r.cluster.FallBehind()
	case "catch up":
		r.cluster.CatchUp(fakecluster.ByEntries)
	case "lose events":
		r.cluster.CatchUp(fakecluster.ByHalf)
	case "take a snapshot":
		r.cluster.CatchUp(fakecluster.BySnapshot)
	case "bob: line", "bob: private line":
		w := r.word("s")
		c := fsm.Post{Session: bobs, Token: r.token("bob"), Room: place, Text: "alice: " + w}
		if a.what == "bob: private line" {
			owned := r.cluster.Leader.Lease().Owned(alice)
			if len(owned) == 0 {
				return
			}
			place = private
			c.Room, c.To, c.Owner = "", owned[0], alice
		}
		r.said[w] = utterance{place, r.cluster.Log.Index + 1}
		r.do(c)
	case "bob: ban":
		r.do(fsm.RoomBan{Session: bobs, Token: r.token("bob"), Room: place, What: ban.Out, Who: alice})
	case "bob: kick":
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: place, Who: alice})
	case "bob: unban":
		r.do(fsm.RoomUnban{Session: bobs, Token: r.token("bob"), Room: place, What: ban.Out, Who: alice})
	case "operator: ban":
		r.do(fsm.Ban{What: ban.Out, Subject: string(alice)})
	case "operator: rename":
		if owned := r.cluster.Leader.Lease().Owned(alice); len(owned) > 0 {
			r.do(fsm.RenameName{Key: owned[0], To: nameOf([]string{"alice", "anna"}[a.room])})
		}
	case "stranger: line":
		r.strangerTypes()
	default:
		r.connect(a.terminal)
		if r.all[a.terminal] != nil {
			r.at(r.all[a.terminal], a.what, place)
		}
	}
}

// connect begins a session, unless the terminal has one. Its key and its user are let in.
func (r *run) connect(i int) {
	if t := r.all[i]; t != nil {
		if !t.ended() {
			return
		}
		t.hangUp()
		r.cluster.Locked(func() { r.all[i] = nil })
	}
	alice := idOf("alice")
	who := []string{"alice", "phone", "eve"}[i]
	r.do(fsm.Unban{What: ban.Out, Subject: string(alice)})
	if owner, ok := r.cluster.Leader.Keys().Who(idOf(who).First()); i == 1 && (!ok || owner != alice) {
		of := r.cluster.Leader.Lease().Of(alice)
		if len(of) == 0 {
			return
		}
		row, _ := r.cluster.Leader.Lease().Session(of[0])
		proof := keyring.Proof{byte(r.cluster.Log.Index), byte(r.cluster.Log.Index >> 8)}
		r.cluster.Apply(replicaNode, fsm.OpenCode{Session: of[0], Token: r.token(row.Nick), Proof: proof})
		r.do(fsm.AddKey{Key: idOf(who).First(), Proof: proof})
	}
	t := &user{key: idOf(who).First()}
	t.client = connect(r.host, "alice", t.key)
	r.cluster.Locked(func() { r.all[i] = t })
	synctest.Wait()
	r.cluster.View(r.look)
}

// strangerTypes has somebody come as alice, and type a line before that is answered. If
// they are asked for another name, they take the one suggested.
func (r *run) strangerTypes() {
	if t := r.all[2]; t == nil || t.ended() {
		r.cluster.FallBehind()
		r.connect(2)
	}
	t := r.all[2]
	switch {
	case t.ended():
	case t.talk.base.life.asks():
		t.types("\r")
	case !t.talk.base.user.Named():
		t.types(r.word("t") + "\r")
	}
}

// at does what alice does at a terminal, or what is done to it.
func (r *run) at(t *user, what, place string) {
	s := t.talk
	session := s.base.user.Seat().Holds().Session
	switch what {
	case "operator: end session":
		r.do(fsm.Kick{Session: session})
		return
	case "operator: remove key":
		for _, sid := range r.cluster.Leader.Lease().Of(idOf("alice")) {
			if row, _ := r.cluster.Leader.Lease().Session(sid); sid != session {
				r.cluster.Apply(replicaNode, fsm.RemoveKey{Session: sid, Token: r.token(row.Nick), Key: t.key})
			}
		}
		return
	}
	if !s.base.user.Named() {
		return
	}
	if s.base.queue.Idle() {
		t.goal = s.base.timeline.Place // wherever she asked to go, this is what she sees
	}
	begin := func() {
		time.Sleep(600 * time.Millisecond) // the user looks where they are
		synctest.Wait()
		if s.base.queue.Idle() {
			t.goal = s.base.timeline.Place
		}
		t.begun, t.at = t.goal, time.Now()
		t.types("\x05\x15") // nothing else stands in the prompt
	}
	write := func(end string) {
		w := r.word("t")
		r.typed[w] = t.begun
		t.types(w + end)
	}
	switch what {
	case "/join", "/part", "/query bob":
		begin()
		t.begun, t.talks = "", false
		if what != "/part" || place == t.goal {
			t.goal = map[string]string{"/join": place, "/query bob": private}[what]
		}
		if what != "/query bob" {
			what += " " + place
		}
		t.types(what + "\r")
	case "begin a line":
		begin()
		write(" ")
	case "end the line":
		if t.begun != "" && time.Since(t.at) < 2*time.Second {
			write("\r")
			t.begun = ""
		}
	case "line":
		begin()
		write("\r")
		t.begun = ""
	default:
		if strings.HasPrefix(what, "/") {
			begin()
			t.begun = ""
			t.types(what + "\r")
		}
	}
}
