package sshfront_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"
	"pgregory.net/rapid"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront"
	"moniker/sshfront/bot"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
	"moniker/sshfront/resume"
	"moniker/test/long"
)

// TestSessionsKeepToTheirPlaces plays random steps to a user who comes by every way in, on a node
// that falls behind, loses events and takes snapshots. Its state keeps few messages, so that many come
// from the archive. The test sees only what the SSH clients see and the states of the node, and checks
// five laws:
//
//   - No way is shown text of a place that was closed to its user in every state of the step.
//   - No way is shown text that was deleted, replaced or erased in every state of the step.
//   - No way is shown a message or a topic of an earlier room with the same name.
//   - A line that is typed for one place is not said in another.
//   - A program that resumes gets each kept message at most once, and gets it or a "skipped" event.
func TestSessionsKeepToTheirPlaces(t *testing.T) {
	long.SkipIfShort(t, "it plays many random sessions")
	step := rapid.Custom(func(t *rapid.T) placeStep {
		return placeStep{
			What:  rapid.SampledFrom(placeActions).Draw(t, "what"),
			Way:   rapid.SampledFrom(placeTerminals).Draw(t, "way"),
			Place: rapid.SampledFrom([]string{placeRoom, placeRoom, placeRoom, room.Lobby, placeQuery}).Draw(t, "place"),
			Pick:  rapid.IntRange(0, 3).Draw(t, "pick"),
		}
	})
	shortest := "" // rapid cannot repeat a failure that depends on the order of goroutines
	defer func() {
		if shortest != "" {
			t.Log(shortest)
		}
	}()
	rapid.Check(t, func(rt *rapid.T) {
		// Slices of slices are longer than rapid's slices, and still shrink to a single step.
		steps := slices.Concat(rapid.SliceOfN(rapid.SliceOfN(step, 0, 12), 8, 8).Draw(rt, "steps")...)
		broken := ""
		synctest.Test(t, func(t *testing.T) { broken = newPlaceRun(t).play(steps) })
		if broken != "" {
			shortest = broken
			rt.Fatal("a law is broken") // rapid shrinks only while this text stays the same
		}
	})
}

// placeStep is an action and its arguments. Each action uses those that it needs.
type placeStep struct {
	What  string
	Way   string // one of placeTerminals
	Place string
	Pick  int // selects a message, an ID or a variant
}

const (
	placeRoom  = "#ops" // bob runs it at first
	placeQuery = "@bob"
	placeKeeps = 20 // messages of a place in the state
)

var (
	placeTerminals = []string{"terminal", "moniker chat", "ssh -T"}
	placeActions   = []string{
		"bob: say", "line", "bob: kick", "disconnect", "reconnect", "bot", "bob: delete", "fall behind", "catch up",
		"bob: say", "line", "bob: remake the room", "/join", "tail -f", "bob: edit", "bob: topic", "catch up",
		"bob: say", "line", "disconnect", "reconnect", "fall behind", "catch up", "bot", "join", "tail --after",
		"bob: say", "begin a line", "end the line", "/part", "part", "/history", "history", "send", "bot: say",
		"bob: say to carol", "bob: ban", "bob: private", "bob: admit", "bob: admit", "operator: clear",
		"operator: ban", "operator: end a session", "suspend programs", "wait", "/context", "search",
		"bob: flood", "bob: flood", "fill the archive", "/history", "/context", "search", "history",
		"bob: delete an old one", "operator: delete the room", "operator: forget bob", "expire",
	}
	placeSaid  = regexp.MustCompile(`said\d+x`)  // a word of bob
	placeTyped = regexp.MustCompile(`typed\d+x`) // a word of alice
)

// placeOf returns the state's name of a place that alice names.
func placeOf(named string) string {
	if named == placeQuery {
		return room.Conversation(testkey.ID("alice"), testkey.ID("bob"))
	}
	return named
}

// placeRun is one sequence of steps. alice is the user under test, and bob acts at the leader.
type placeRun struct {
	t        *testing.T
	w        *fakecluster.World
	listener *fake.Listener
	running  sync.WaitGroup
	origin   id.Event // older than all messages
	bobs     id.Session
	words    int
	typed    map[string]string // a word of alice -> the place that it is for
	messages []placeMessage    // of bob, oldest first
	texts    placeTexts
	archive  fillingArchive

	// The world's lock guards these, and the fields of a way that observe changes.
	ways map[string]*placeWay
	left map[string]id.Event // when alice last left a room
}

// placeMessage is a message of bob.
type placeMessage struct {
	id    id.Event
	place string
	heard bool // the place was open to alice when it was said
}

// placeWay is one client of alice.
type placeWay struct {
	out, err fake.Tape
	judged   [2]int // bytes of out and err
	conn     atomic.Pointer[fake.Conn]
	keys     chan []byte
	cancel   context.CancelFunc
	ended    atomic.Bool
	done     atomic.Bool // it has ended with status 0
	views    []placeView // of the states since the last judgement

	away   bool          // ssh is suspended, or moniker chat has no node
	online chan struct{} // of moniker chat; has a value unless it is away
	held   string        // typed and not flushed

	plain bool   // it is a terminal without a line editor
	place string // that a terminal's user believes to be in; empty if they have to ask for one
	moved bool   // the node may have put the terminal into another place
	asked bool   // the user has asked for place, and has not seen the answer
	late  bool   // that answer was held up, so it may be a refusal
	begun bool   // a line stands in the prompt

	resumes bool // it is a program that prints JSON and has asked for all after an ID
	after   id.Event
	only    string // the place that it reads; empty for all
	got     map[id.Event]bool
	last    id.Event
	skipped bool
}

// newPlaceRun returns a run with three terminals in a room that has a past.
func newPlaceRun(t *testing.T) *placeRun {
	r := &placeRun{
		t: t, w: fakecluster.NewLagging(t), listener: fake.Listen(),
		typed: map[string]string{}, ways: map[string]*placeWay{}, left: map[string]id.Event{}, texts: placeTexts{},
	}
	r.w.Set(setting.LimitRoomMessages, placeKeeps)
	r.archive.Archive = &r.w.Log.Archive
	r.w.Observe = r.observe
	start := time.Now()
	fronttest.StartServerAt(t, r.listener, r.w.N1, func(c *sshfront.Config) {
		c.Now = func() time.Time { return fake.Born().Add(time.Since(start)) }
		c.Archive = &r.archive
	})
	t.Cleanup(func() {
		r.w.CatchUp(fakecluster.ByEntries)
		for _, way := range r.ways {
			way.cancel()
		}
		r.running.Wait()
	})
	r.attach("carol")
	r.bobs = r.attach("bob")
	r.origin = id.Event{Index: r.w.Log.Index}
	r.bob(placeStep{What: "bob: say to carol"})
	for _, what := range []string{"say", "topic", "remake the room", "say", "edit", "say", "delete", "flood", "say"} {
		r.bob(placeStep{What: "bob: " + what, Place: placeRoom})
	}
	for _, name := range placeTerminals {
		r.terminal(name).goTo(placeRoom)
		r.ways[name].flush()
		synctest.Wait()
	}
	for _, name := range placeTerminals {
		r.ways[name].moved = false
	}
	time.Sleep(time.Second)
	synctest.Wait()
	return r
}

// attach gives a user a session at the leader.
func (r *placeRun) attach(name string) id.Session {
	s := id.Session{Incarnation: r.w.N2.Inc, Number: uint64(r.w.Log.Index)}
	r.w.OK(r.w.N2.Inc, fsm.Attach{Session: s, Identity: testkey.ID(name), Nick: fake.Name(name)})
	return s
}

// play returns the first law that is broken, or "". It ends with steps that deliver all that waits.
func (r *placeRun) play(steps []placeStep) string {
	steps = append(slices.Clone(steps), placeStep{What: "catch up"}, placeStep{What: "reconnect"}, placeStep{What: "wait"})
	for i, step := range steps {
		r.act(step)
		time.Sleep(time.Second)
		synctest.Wait()
		if broken := r.judge(); broken != "" {
			var b strings.Builder
			for _, s := range steps[:i+1] {
				fmt.Fprintf(&b, "%+v\n", s)
			}
			return b.String() + broken
		}
	}
	return ""
}

func (r *placeRun) act(s placeStep) {
	switch s.What {
	case "fall behind":
		r.w.FallBehind()
	case "catch up":
		r.w.CatchUp([]fakecluster.Recovery{fakecluster.ByEntries, fakecluster.ByHalf, fakecluster.BySnapshot, fakecluster.ByEntries}[s.Pick])
	case "wait":
		time.Sleep(time.Duration(s.Pick+1) * 5 * time.Second)
	case "disconnect":
		r.terminal(s.Way).disconnect()
	case "suspend programs":
		for _, way := range r.ways {
			if way.resumes {
				way.disconnect()
			}
		}
	case "reconnect":
		for _, name := range slices.Sorted(maps.Keys(r.ways)) {
			r.ways[name].reconnect()
			synctest.Wait()
		}
	case "line", "begin a line", "end the line", "/join", "/part", "/history", "/context":
		r.typeAt(r.terminal(s.Way), s)
	case "bot", "bot: say", "tail -f", "tail --after", "history", "search", "send", "join", "part":
		r.program(s)
	case "operator: clear":
		r.texts.end(r.w.Apply(r.w.N2.Inc, fsm.Clear{Room: s.Place, Who: testkey.ID("bob")}), func(m placeMessage) bool { return m.place == s.Place })
	case "operator: delete the room":
		r.texts.end(r.w.Apply(r.w.N2.Inc, fsm.DeleteRoom{Room: placeRoom}), func(m placeMessage) bool { return m.place == placeRoom })
	case "operator: forget bob":
		r.texts.end(r.w.OK(r.w.N2.Inc, fsm.ForgetPerson{Who: testkey.ID("bob")}), func(placeMessage) bool { return true })
		synctest.Wait()
		r.bobs = r.attach("bob")
	case "expire":
		floor := fsm.Floor{Place: []string{"", placeOf(s.Place)}[s.Pick%2], Through: r.messages[len(r.messages)/2].id}
		a := fsm.Answer{Code: fsm.OK, Event: id.Event{Index: r.w.Log.Index + 1}} // its own answer has no event
		r.w.OK(r.w.N2.Inc, fsm.Expire{Under: r.w.Leader.Retention(), Floors: []fsm.Floor{floor}})
		r.texts.end(a, func(m placeMessage) bool {
			return !m.id.After(floor.Through) && (floor.Place == "" || floor.Place == m.place)
		})
	case "fill the archive":
		r.archive.filling.Store(s.Pick == 3)
	case "operator: ban":
		r.w.Apply(r.w.N2.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("alice"))})
	case "operator: end a session":
		if all := r.w.Leader.Lease().Of(testkey.ID("alice")); len(all) > 0 {
			r.w.Apply(r.w.N2.Inc, fsm.Kick{Session: all[s.Pick%len(all)]})
		}
	default:
		r.bob(s)
	}
}

// word returns a new word of bob, or of alice for a place.
func (r *placeRun) word(prefix, place string) string {
	r.words++
	word := fmt.Sprintf("%s%dx", prefix, r.words)
	if prefix == "typed" {
		r.typed[word] = placeOf(place)
	}
	return word
}

// bob commits what bob does. The leader may refuse it.
func (r *placeRun) bob(s placeStep) {
	do := func(c fsm.Command) fsm.Answer {
		defer synctest.Wait()
		return r.w.Apply(r.w.N2.Inc, c)
	}
	me, token := r.bobs, r.w.Leader.Lease().Name("bob").Token
	alice, place := testkey.ID("alice"), placeOf(s.Place)
	join := fsm.Join{Session: me, Token: token, Room: placeRoom, Skeletons: [2]string{"ops", "ops"}}
	kick := fsm.RoomKick{Session: me, Token: token, Room: placeRoom, Who: alice}
	if !r.w.Leader.Rooms().In(placeRoom, testkey.ID("bob")) {
		do(join)
	}
	switch s.What {
	case "bob: say", "bob: say to carol":
		post := fsm.Post{Session: me, Token: token, Room: place, Text: "alice: " + r.word("said", "")}
		if s.What == "bob: say to carol" {
			post.Room, post.To, place = "", "carol", room.Conversation(testkey.ID("bob"), testkey.ID("carol"))
		} else if s.Place == placeQuery {
			post.Room, post.To = "", "alice"
		}
		heard := slices.Contains(placesOpen(r.w.Leader), place)
		if a := do(post); a.Code == fsm.OK {
			r.messages = append(r.messages, placeMessage{a.Event, place, heard})
			r.texts.begin(a, post.Text, r.messages[len(r.messages)-1])
		}
	case "bob: flood": // the state drops all that was said before
		post := fsm.Post{Session: me, Token: token, Room: place, Text: "noise"}
		if s.Place == placeQuery {
			post.Room, post.To = "", "alice"
		}
		for range placeKeeps {
			r.w.Apply(r.w.N2.Inc, post)
		}
	case "bob: delete", "bob: edit":
		m, text := r.messages[max(0, len(r.messages)-1-s.Pick)], ""
		if s.What == "bob: edit" {
			text = "alice: " + r.word("said", "")
		}
		a := do(fsm.Amend{Session: me, Token: token, Place: m.place, Of: m.id, Text: text})
		r.texts.end(a, func(other placeMessage) bool { return other == m })
		r.texts.begin(a, text, m)
	case "bob: delete an old one":
		m := r.messages[len(r.messages)*s.Pick/4]
		a := do(fsm.DeleteMessage{Session: me, Token: token, Place: m.place, Of: m.id, From: testkey.ID("bob"), Nick: "bob"})
		r.texts.end(a, func(other placeMessage) bool { return other == m })
	case "bob: topic":
		do(fsm.SetTopic{Session: me, Token: token, Room: placeRoom, Text: r.word("said", "")})
	case "bob: kick":
		do(kick)
	case "bob: ban":
		do(fsm.RoomBan{Session: me, Token: token, Room: placeRoom, What: ban.Out, Who: alice})
	case "bob: private":
		do(fsm.SetPrivate{Session: me, Token: token, Room: placeRoom, On: s.Pick < 3})
	case "bob: admit":
		do(fsm.RoomUnban{Session: me, Token: token, Room: placeRoom, What: ban.Out, Who: alice})
		do(fsm.Invite{Session: me, Token: token, Room: placeRoom, Who: alice})
	case "bob: remake the room":
		do(kick)
		a := do(fsm.Part{Session: me, Token: token, Room: placeRoom})
		if _, exists := r.w.Leader.Rooms().Room(placeRoom); !exists {
			r.texts.end(a, func(m placeMessage) bool { return m.place == placeRoom })
		}
		if s.Pick < 3 { // else alice may be the one who makes it
			do(join)
		}
	default:
		r.t.Fatalf("unknown action %q", s.What)
	}
}

// typeAt types at a terminal. A user who is not sure of their place first asks for one.
func (r *placeRun) typeAt(way *placeWay, s placeStep) {
	defer way.flush()
	if way.begun {
		way.begun = false
		way.types("\r")
		if s.What == "end the line" {
			return
		}
	}
	switch s.What {
	case "/join":
		way.goTo(s.Place)
	case "/part":
		way.place = ""
		way.line("/part " + placeRoom + "\r")
	case "/history":
		way.line([]string{"/history 99\r", "/search all said\r", "/topic\r/rooms\r", "/search all said\r/context 3\r"}[s.Pick])
	case "/context":
		way.line([]string{"/context\r", "/context 2\r", "/search in:" + s.Place + "\r", "/history " + s.Place + "\r"}[s.Pick])
	default:
		if way.place == "" {
			way.goTo(s.Place)
		}
		way.line(r.word("typed", way.place))
		way.begun = s.What == "begin a line" && s.Way != "ssh -T"
		if !way.begun {
			way.types("\r")
		}
	}
}

// program starts a command or a bot, in place of the last one of its kind.
func (r *placeRun) program(s placeStep) {
	place := strings.TrimPrefix(s.Place, "#")
	after := r.origin
	switch old := r.ways[s.What]; {
	case s.Pick == 1 && old != nil && old.last.After(after):
		after = old.last
	case s.Pick > 1: // the node may not have this message yet
		after = r.messages[(len(r.messages)-1)/(s.Pick-1)].id
	}
	switch s.What {
	case "bot":
		way := r.open(s.What, func(c *ssh.Session) error { return c.RequestSubsystem(bot.Subsystem) })
		way.resumes, way.after = true, after
		way.types(fmt.Sprintf(`{"do":"hello","version":1,"after":"%s"}`+"\n", record.ID(after)))
		way.flush()
	case "bot: say":
		if way := r.ways["bot"]; way != nil {
			to := fmt.Sprintf(`"room":%q`, s.Place)
			if s.Place == placeQuery {
				to = `"to":"bob"`
			}
			way.types(fmt.Sprintf(`{"do":"say",%s,"text":%q}`+"\n", to, r.word("typed", s.Place)))
			way.flush()
		}
	case "tail -f", "tail --after":
		way := r.command(s.What, fmt.Sprintf("%s --json --after %s %s", strings.TrimSuffix(s.What, " --after"), record.ID(after), place))
		way.resumes, way.after, way.only = true, after, placeOf(s.Place)
	case "send":
		r.command(s.What, "send "+place+" "+r.word("typed", s.Place))
	case "search":
		r.command(s.What, []string{"search said", "search in:" + s.Place, "search --json said", "search from:bob"}[s.Pick])
	case "history":
		r.command(s.What, []string{"history " + place, "tail " + place, "history --json " + place, "rooms"}[s.Pick])
	default:
		r.command(s.What, s.What+" ops")
	}
}

func (r *placeRun) command(name, line string) *placeWay {
	return r.open(name, func(c *ssh.Session) error { return c.Start(line) })
}

// terminal returns one of placeTerminals, and starts it if it does not run.
func (r *placeRun) terminal(name string) *placeWay {
	if way := r.ways[name]; way != nil && !way.ended.Load() {
		return way
	}
	defer synctest.Wait()
	defer time.Sleep(50 * time.Millisecond) // a login waits a moment for keys
	if name == "moniker chat" {
		return r.start(name, r.chat)
	}
	way := r.open(name, func(c *ssh.Session) error {
		if name == "terminal" {
			if err := c.RequestPty("xterm-256color", 24, 200, nil); err != nil {
				return err
			}
		}
		return c.Shell()
	})
	way.plain = name == "ssh -T"
	return way
}

// start lifts a ban of alice and runs a client, in place of the one that has the same name.
func (r *placeRun) start(name string, run func(context.Context, *placeWay)) *placeWay {
	if old := r.ways[name]; old != nil {
		old.cancel()
		synctest.Wait()
	}
	if len(placesOpen(r.w.Leader)) == 0 {
		r.w.Apply(r.w.N2.Inc, fsm.Unban{What: ban.Out, Subject: string(testkey.ID("alice"))})
		synctest.Wait()
	}
	ctx, cancel := context.WithCancel(context.Background())
	way := &placeWay{keys: make(chan []byte, 1000), cancel: cancel, got: map[id.Event]bool{}}
	if name == "moniker chat" {
		way.online = make(chan struct{}, 1)
		way.online <- struct{}{}
	}
	r.w.Mu.Lock()
	r.ways[name] = way
	r.observe(r.w.Log.State, nil)
	r.w.Mu.Unlock()
	r.running.Go(func() {
		defer way.ended.Store(true)
		defer cancel()
		run(ctx, way)
	})
	return way
}

// dial connects a way to the node, until ctx ends.
func (r *placeRun) dial(ctx context.Context, way *placeWay) (*ssh.Client, error) {
	conn, err := r.listener.Dial(netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		return nil, err
	}
	way.conn.Store(conn)
	context.AfterFunc(ctx, func() { conn.Close() })
	c, channels, requests, err := ssh.NewClientConn(conn, "n1", testkey.ClientConfig("alice", ssh.PublicKeys(testkey.Of("alice"))))
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(c, channels, requests), nil
}

// open runs a client like ssh. begin asks for a shell, a command or a subsystem.
func (r *placeRun) open(name string, begin func(*ssh.Session) error) *placeWay {
	return r.start(name, func(ctx context.Context, way *placeWay) {
		client, err := r.dial(ctx, way)
		if err != nil {
			return // the node refuses a banned user
		}
		c, err := client.NewSession()
		if err != nil {
			return
		}
		in, _ := c.StdinPipe() // these fail only after begin
		out, _ := c.StdoutPipe()
		errs, _ := c.StderrPipe()
		if begin(c) != nil {
			return
		}
		r.running.Go(func() {
			for {
				select {
				case p := <-way.keys:
					_, _ = in.Write(p) // a session may end at any time
				case <-ctx.Done():
					return
				}
			}
		})
		_, _ = io.Copy(&way.out, out)
		_, _ = io.Copy(&way.err, errs)
		way.done.Store(c.Wait() == nil)
	})
}

// chat runs moniker chat.
func (r *placeRun) chat(ctx context.Context, way *placeWay) {
	_, _ = resume.Run(ctx, resume.Config{ // it fails if the user is banned
		Nodes: []string{"n1"},
		Dial: func(search context.Context, _ string) (*ssh.Client, error) {
			select {
			case <-way.online:
				way.online <- struct{}{}
				return r.dial(ctx, way)
			case <-search.Done():
				return nil, search.Err()
			}
		},
		Open: func() (resume.Terminal, error) {
			return resume.Terminal{Keys: way.keys, Screen: &way.out, Term: "xterm-256color", Size: func() (int, int) { return 200, 24 }}, nil
		},
	})
}

// disconnect takes the node from moniker chat, and suspends any other client.
func (way *placeWay) disconnect() {
	if way.away {
		return
	}
	way.away = true
	if way.online == nil {
		way.conn.Load().Suspend(true)
		return
	}
	<-way.online
	way.conn.Load().Close()
}

// reconnect undoes disconnect.
func (way *placeWay) reconnect() {
	if !way.away {
		return
	}
	way.away = false
	if way.online != nil {
		way.online <- struct{}{}
		return
	}
	way.flush() // ssh reads the keyboard before the user can see the new output
	synctest.Wait()
	way.conn.Load().Suspend(false)
}

func (way *placeWay) types(s string) {
	if way.plain {
		s = strings.ReplaceAll(s, "\r", "\n")
	}
	way.held += s
}

// flush passes what was typed to the client in one piece, unless that is suspended.
func (way *placeWay) flush() {
	if way.held != "" && (!way.away || way.online != nil) {
		way.keys <- []byte(way.held)
		way.held = ""
	}
}

// line empties the prompt and types.
func (way *placeWay) line(s string) {
	if !way.plain {
		s = "\x05\x15" + s
	}
	way.types(s)
}

func (way *placeWay) goTo(place string) {
	way.place, way.asked = place, true
	if place == placeQuery {
		way.line("/query bob\r")
	} else {
		way.line("/join " + place + "\r")
	}
}

// look lets a terminal's user forget their place, if the screen may show by now that they are not there.
func (way *placeWay) look(behind bool) {
	lost := way.moved && !way.away && way.place == placeRoom
	way.moved = way.moved && way.away
	if way.away || behind {
		way.late = way.asked
	} else {
		lost, way.asked, way.late = lost || way.late, false, false
	}
	if lost {
		way.place, way.begun = "", false
	}
}

// placesOpen returns the places that a state lets alice read.
func placesOpen(st *fsm.State) []string {
	if _, banned := st.Barred("", ban.Out, testkey.ID("alice")); banned {
		return nil
	}
	return append(slices.Clone(st.Rooms().Of(testkey.ID("alice"))), placeOf(placeQuery))
}

// observe records a state of the node, and the events that have led to it.
func (r *placeRun) observe(st *fsm.State, events []turn.Event) {
	gone := !st.Rooms().In(placeRoom, testkey.ID("alice"))
	for _, e := range events {
		if e.Kind == turn.RoomParted && e.Identity == testkey.ID("alice") {
			r.left[e.Place], gone = e.ID, true
		}
	}
	view := viewOf(st)
	for _, way := range r.ways {
		way.moved, way.views = way.moved || gone, append(way.views, view)
	}
}

// judge returns the first law that the last step has broken, or "". For a suspended client, the
// step lasts until it continues.
func (r *placeRun) judge() string {
	r.w.Mu.Lock()
	defer r.w.Mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(r.ways)) {
		way := r.ways[name]
		way.look(r.w.Behind)
		if way.away && way.online == nil {
			continue
		}
		if broken := r.judgeOutput(way); broken != "" {
			return fmt.Sprintf("%s %s\n%s", name, broken, way.screen())
		}
		way.views = nil
	}
	r.observe(r.w.Log.State, nil)
	for _, place := range []string{placeRoom, room.Lobby, placeOf(placeQuery)} {
		for _, m := range r.w.Leader.History().Last(place, 1000) {
			for _, word := range placeTyped.FindAllString(m.Text, -1) {
				if r.typed[word] != place {
					return fmt.Sprintf("%s was typed for %s and is said in %s\n%s", word, r.typed[word], place, r.screens())
				}
			}
		}
	}
	return ""
}

func (r *placeRun) judgeOutput(way *placeWay) string {
	out, errs := way.out.String(), way.err.String()
	fresh := out[way.judged[0]:]
	for _, word := range placeSaid.FindAllString(fresh+errs[way.judged[1]:], -1) {
		if !slices.ContainsFunc(way.views, func(v placeView) bool { return r.texts.readable(word, v) }) {
			return "is shown " + word + ", which was in a closed place, deleted, replaced, erased or of an earlier room"
		}
	}
	way.judged = [2]int{len(out), len(errs)}
	if !way.resumes {
		return ""
	}
	for line := range strings.Lines(fresh) {
		var e record.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			return fmt.Sprintf("prints %q: %v", line, err)
		}
		way.skipped = way.skipped || e.Event == record.Skipped
		if at := id.Event(e.ID); e.Event == record.Message {
			if way.got[at] || !at.After(way.after) {
				return fmt.Sprintf("resumes after %s and gets %s a second time", record.ID(way.after), e.ID)
			}
			way.got[at], way.last = true, at
		}
	}
	if way.ended.Load() {
		way.resumes = false // later messages are not for it
		if !way.done.Load() {
			return ""
		}
	} else if r.w.Behind {
		return "" // it may wait for its session
	}
	for _, m := range r.messages {
		due := m.heard && m.id.After(way.after) && m.id.After(r.left[m.place]) && (way.only == "" || way.only == m.place)
		if due && !way.got[m.id] && !way.skipped && r.texts.kept(m, viewOf(r.w.Log.State)) {
			return fmt.Sprintf("resumes after %s and gets neither %s nor a skipped event", record.ID(way.after), record.ID(m.id))
		}
	}
	return ""
}

var placeEscapes = regexp.MustCompile(`\x1b(\[[0-9;?<>=]*[ -/]*[@-~]|\][^\a\x1b]*(\a|\x1b\\)|.)|[\r\a]`)

// screen returns the end of a way's output, without control sequences.
func (way *placeWay) screen() string {
	s := placeEscapes.ReplaceAllString(way.out.String()+way.err.String(), "")
	return s[max(0, len(s)-1500):]
}

func (r *placeRun) screens() (all string) {
	for _, name := range placeTerminals {
		all += "--- " + name + "\n" + r.ways[name].screen() + "\n"
	}
	return all
}
