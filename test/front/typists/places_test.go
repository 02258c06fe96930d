package typists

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
	"moniker/sshfront/chat/record"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// TestMessagesDoNotLeakAcrossPlaces runs random steps for a user who is connected through every interface, on a node
// that falls behind, loses events and installs snapshots. The state holds few messages in memory, so that many come
// from the archive. The test observes only the SSH clients' output and the node's states, and checks five invariants:
//
//   - No client is shown text from a place that its user could not read at any point during the step.
//   - No client is shown text that was already deleted, replaced or erased throughout the step.
//   - No client is shown a message or a topic from an earlier room with the same name.
//   - A line that is typed for one place is not posted in another.
//   - A program that resumes gets each retained message at most once. If it misses a message, it gets a "skipped"
//     event.
func TestMessagesDoNotLeakAcrossPlaces(t *testing.T) {
	long.SkipIfShort(t, "it plays many random sessions")
	step := rapid.Custom(func(t *rapid.T) placeStep {
		return placeStep{
			What:  rapid.SampledFrom(placeActions).Draw(t, "what"),
			Way:   rapid.SampledFrom(placeTerminals).Draw(t, "way"),
			Place: rapid.SampledFrom([]string{placeRoom, placeRoom, placeRoom, room.Lobby, placeQuery}).Draw(t, "place"),
			Pick:  rapid.IntRange(0, 3).Draw(t, "pick"),
		}
	})
	shortest := "" // record the shortest failure, because package rapid cannot reproduce one that depends on goroutine order
	defer func() {
		if shortest != "" {
			t.Log(shortest)
		}
	}()
	long.ReduceRandomCases()
	rapid.Check(t, func(rt *rapid.T) {
		// Nested slices give longer sequences than a flat rapid slice, and still shrink to a single step.
		steps := slices.Concat(rapid.SliceOfN(rapid.SliceOfN(step, 0, 12), 8, 8).Draw(rt, "steps")...)
		term := rapid.SampledFrom([]string{silentTerminal.term, dumbTerminal.term}).Draw(rt, "term")
		broken := ""
		synctest.Test(t, func(t *testing.T) { broken = newPlaceSim(t, term).runSteps(steps) })
		if broken != "" {
			shortest = "TERM=" + term + "\n" + broken
			rt.Fatal("a law is broken") // package rapid shrinks a failure only if its message stays the same
		}
	})
}

// placeStep is an action with its arguments. An action ignores the arguments that it does not need.
type placeStep struct {
	What  string
	Way   string // the kind of terminal; one of placeTerminals
	Place string
	Pick  int // selects a message, an ID or a variant
}

const (
	placeRoom         = "#ops" // the room under test; bob is its initial operator
	placeQuery        = "@bob"
	placeMessageLimit = 20 // max messages per place held in memory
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
	bobWordPattern   = regexp.MustCompile(`said\d+x`)  // matches the unique words that bob posts
	aliceWordPattern = regexp.MustCompile(`typed\d+x`) // matches the unique words that alice types
	readsOpenRoom    = regexp.MustCompile(`^(history .*ops|tail (--json .*)?ops|search in:#ops)$`)
)

// resolvePlace converts a place as alice types it (#room or @bob) to its name in the state.
func resolvePlace(named string) string {
	if named == placeQuery {
		return room.Conversation(testkey.ID("alice"), testkey.ID("bob"))
	}
	return named
}

// placeSim runs one sequence of steps. alice is the user under test, and bob's commands are applied directly at the
// leader.
type placeSim struct {
	t          *testing.T
	term       string // TERM of the terminals, which never report their cursor
	w          *fakecluster.Cluster
	listener   *fake.Listener
	running    sync.WaitGroup
	origin     id.Event // an event ID that precedes all messages
	bobSession id.Session
	words      int
	typed      map[string]string // maps each word that alice typed to its intended place
	messages   []placeMessage    // bob's messages, oldest first
	texts      messageVersionsByWord
	archive    backfillingArchive

	// The fake cluster's lock guards the following fields, and the client fields that recordState changes.
	clients map[string]*placeClient
	left    map[string]id.Event // when alice last left a room
}

// placeMessage is a message posted by bob.
type placeMessage struct {
	id          id.Event
	place       string
	wasReadable bool // alice could read the place when the message was posted
}

// placeClient is one of alice's clients.
type placeClient struct {
	out, err fake.Tape
	checked  [2]int // number of stdout and stderr bytes already checked
	conn     atomic.Pointer[fake.Conn]
	keys     chan []byte
	cancel   context.CancelFunc
	ended    atomic.Bool
	done     atomic.Bool          // the client exited with status 0
	views    []readAccessSnapshot // what alice could read in each node state since the last check

	away          bool          // ssh is suspended, or moniker chat has no node
	online        chan struct{} // moniker chat only; holds a value while it may connect
	bufferedInput string        // input that has not been flushed yet

	plain         bool   // the client is a session without a line editor
	place         string // the place that the user assumes to be current; empty if unknown
	moved         bool   // the node may have put the terminal into another place
	switchPending bool   // the user has requested a switch of place and has not seen the response
	late          bool   // the response to the switch was delayed, and may be a refusal
	hasDraft      bool   // the prompt holds an unfinished line

	readsOpenRoom bool // the client is a command that names placeRoom, and reads it without joining while it is open

	resumes   bool // the client prints JSON and has requested all events after an ID
	after     id.Event
	onlyPlace string // the only place that the client reads; empty for all places
	got       map[id.Event]bool
	last      id.Event
	skipped   bool
}

// newPlaceSim returns a simulation with three terminals in a room that already has history.
func newPlaceSim(t *testing.T, term string) *placeSim {
	r := &placeSim{
		t: t, term: term, w: fakecluster.NewLagging(t), listener: fake.Listen(),
		typed: map[string]string{}, clients: map[string]*placeClient{}, left: map[string]id.Event{}, texts: messageVersionsByWord{},
	}
	r.w.Set(setting.LimitRoomMessages, placeMessageLimit)
	r.archive.Archive = &r.w.Log.Archive
	r.w.Observe = r.recordState
	start := time.Now()
	fronttest.StartServerOnListener(t, r.listener, r.w.N1, func(c *sshfront.Config) {
		c.Now = func() time.Time { return fake.Born().Add(time.Since(start)) }
		c.Archive = &r.archive
	})
	t.Cleanup(func() {
		r.w.CatchUp(fakecluster.CatchUpWithAllEvents)
		for _, pc := range r.clients {
			pc.cancel()
		}
		r.running.Wait()
	})
	r.attach("carol")
	r.bobSession = r.attach("bob")
	r.origin = id.Event{Index: r.w.Log.Index}
	r.doBobStep(placeStep{What: "bob: say to carol"})
	for _, what := range []string{"say", "topic", "remake the room", "say", "edit", "say", "delete", "flood", "say"} {
		r.doBobStep(placeStep{What: "bob: " + what, Place: placeRoom})
	}
	for _, name := range placeTerminals {
		r.ensureTerminal(name).switchPlace(placeRoom)
		r.clients[name].flush()
		synctest.Wait()
	}
	for _, name := range placeTerminals {
		r.clients[name].moved = false
	}
	synctest.Sleep(time.Second)
	return r
}

// attach gives a user a session at the leader.
func (r *placeSim) attach(name string) id.Session {
	s := id.Session{Incarnation: r.w.N2.Inc, Number: uint64(r.w.Log.Index)}
	r.w.MustApply(r.w.N2.Inc, fsm.Attach{Session: s, Identity: testkey.ID(name), Nick: fake.Name(name)})
	return s
}

// runSteps runs the steps, followed by extra steps that deliver all pending output. It returns a description of the
// first violated invariant, or "".
func (r *placeSim) runSteps(steps []placeStep) string {
	steps = append(slices.Clone(steps), placeStep{What: "catch up"}, placeStep{What: "reconnect"}, placeStep{What: "wait"})
	for i, step := range steps {
		r.doStep(step)
		synctest.Sleep(time.Second)
		if broken := r.checkInvariants(); broken != "" {
			var b strings.Builder
			for _, s := range steps[:i+1] {
				fmt.Fprintf(&b, "%+v\n", s)
			}
			return b.String() + broken
		}
	}
	return ""
}

func (r *placeSim) doStep(s placeStep) {
	switch s.What {
	case "fall behind":
		r.w.FallBehind()
	case "catch up":
		r.w.CatchUp([]fakecluster.CatchUpMode{fakecluster.CatchUpWithAllEvents, fakecluster.CatchUpWithHalfOfEvents, fakecluster.CatchUpFromSnapshot, fakecluster.CatchUpWithAllEvents}[s.Pick])
	case "wait":
		time.Sleep(time.Duration(s.Pick+1) * 5 * time.Second)
	case "disconnect":
		r.ensureTerminal(s.Way).disconnect()
	case "suspend programs":
		for _, pc := range r.clients {
			if pc.resumes {
				pc.disconnect()
			}
		}
	case "reconnect":
		for _, name := range slices.Sorted(maps.Keys(r.clients)) {
			r.clients[name].reconnect()
			synctest.Wait()
		}
	case "line", "begin a line", "end the line", "/join", "/part", "/history", "/context":
		r.doTerminalStep(r.ensureTerminal(s.Way), s)
	case "bot", "bot: say", "tail -f", "tail --after", "history", "search", "send", "join", "part":
		r.doExecOrBotStep(s)
	case "operator: clear":
		r.texts.recordRemoval(r.w.Apply(r.w.N2.Inc, fsm.Clear{Room: s.Place, Who: testkey.ID("bob")}), func(m placeMessage) bool { return m.place == s.Place })
	case "operator: delete the room":
		r.texts.recordRemoval(r.w.Apply(r.w.N2.Inc, fsm.DeleteRoom{Room: placeRoom}), func(m placeMessage) bool { return m.place == placeRoom })
	case "operator: forget bob":
		r.texts.recordRemoval(r.w.MustApply(r.w.N2.Inc, fsm.ForgetUser{Who: testkey.ID("bob")}), func(placeMessage) bool { return true })
		synctest.Wait()
		r.bobSession = r.attach("bob")
	case "expire":
		floor := fsm.Watermark{Place: []string{"", resolvePlace(s.Place)}[s.Pick%2], Through: r.messages[len(r.messages)/2].id}
		a := fsm.Answer{Code: fsm.OK, Event: id.Event{Index: r.w.Log.Index + 1}} // the result of Expire carries no event ID
		r.w.MustApply(r.w.N2.Inc, fsm.Expire{Under: r.w.Leader.Retention(), Watermarks: []fsm.Watermark{floor}})
		r.texts.recordRemoval(a, func(m placeMessage) bool {
			return !m.id.After(floor.Through) && (floor.Place == "" || floor.Place == m.place)
		})
	case "fill the archive":
		r.archive.filling.Store(s.Pick == 3)
	case "operator: ban":
		r.w.Apply(r.w.N2.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("alice"))})
	case "operator: end a session":
		if all := r.w.Leader.Lease().SessionsOf(testkey.ID("alice")); len(all) > 0 {
			r.w.Apply(r.w.N2.Inc, fsm.Kick{Session: all[s.Pick%len(all)]})
		}
	default:
		r.doBobStep(s)
	}
}

// newWord returns a new unique word with the given prefix. For a word that alice types, it records the intended
// place.
func (r *placeSim) newWord(prefix, place string) string {
	r.words++
	word := fmt.Sprintf("%s%dx", prefix, r.words)
	if prefix == "typed" {
		r.typed[word] = resolvePlace(place)
	}
	return word
}

// doBobStep commits the commands for one of bob's actions. The leader may refuse them.
func (r *placeSim) doBobStep(s placeStep) {
	do := func(c fsm.Command) fsm.Answer {
		defer synctest.Wait()
		return r.w.Apply(r.w.N2.Inc, c)
	}
	me, token := r.bobSession, r.w.Leader.Lease().Nick("bob").Token
	alice, place := testkey.ID("alice"), resolvePlace(s.Place)
	join := fsm.Join{Session: me, Token: token, Room: placeRoom, Skeletons: [2]string{"ops", "ops"}}
	kick := fsm.RoomKick{Session: me, Token: token, Room: placeRoom, Who: alice}
	if !r.w.Leader.Rooms().In(placeRoom, testkey.ID("bob")) {
		do(join)
	}
	switch s.What {
	case "bob: say", "bob: say to carol":
		post := fsm.Post{Session: me, Token: token, Room: place, Text: "alice: " + r.newWord("said", "")}
		if s.What == "bob: say to carol" {
			post.Room, post.To, place = "", "carol", room.Conversation(testkey.ID("bob"), testkey.ID("carol"))
		} else if s.Place == placeQuery {
			post.Room, post.To = "", "alice"
		}
		heard := slices.Contains(readablePlaces(r.w.Leader), place)
		if a := do(post); a.Code == fsm.OK {
			r.messages = append(r.messages, placeMessage{a.Event, place, heard})
			r.texts.recordText(a, post.Text, r.messages[len(r.messages)-1])
		}
	case "bob: flood": // pushes all earlier messages out of memory
		post := fsm.Post{Session: me, Token: token, Room: place, Text: "noise"}
		if s.Place == placeQuery {
			post.Room, post.To = "", "alice"
		}
		for range placeMessageLimit {
			r.w.Apply(r.w.N2.Inc, post)
		}
	case "bob: delete", "bob: edit":
		m, text := r.messages[max(0, len(r.messages)-1-s.Pick)], ""
		if s.What == "bob: edit" {
			text = "alice: " + r.newWord("said", "")
		}
		a := do(fsm.Amend{Session: me, Token: token, Place: m.place, Of: m.id, Text: text})
		r.texts.recordRemoval(a, func(other placeMessage) bool { return other == m })
		r.texts.recordText(a, text, m)
	case "bob: delete an old one":
		m := r.messages[len(r.messages)*s.Pick/4]
		a := do(fsm.DeleteMessage{Session: me, Token: token, Place: m.place, Of: m.id, From: testkey.ID("bob"), Nick: "bob"})
		r.texts.recordRemoval(a, func(other placeMessage) bool { return other == m })
	case "bob: topic":
		do(fsm.SetTopic{Session: me, Token: token, Room: placeRoom, Text: r.newWord("said", "")})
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
			r.texts.recordRemoval(a, func(m placeMessage) bool { return m.place == placeRoom })
		}
		if s.Pick < 3 { // otherwise alice may be the one who recreates the room
			do(join)
		}
	default:
		r.t.Fatalf("unknown action %q", s.What)
	}
}

// doTerminalStep types a step's input at a terminal. If the simulated user is unsure which place is current, the user
// switches places first.
func (r *placeSim) doTerminalStep(pc *placeClient, s placeStep) {
	defer pc.flush()
	if pc.hasDraft {
		pc.hasDraft = false
		pc.typeText("\r")
		if s.What == "end the line" {
			return
		}
	}
	switch s.What {
	case "/join":
		pc.switchPlace(s.Place)
	case "/part":
		pc.place = ""
		pc.clearAndType("/part " + placeRoom + "\r")
	case "/history":
		pc.clearAndType([]string{"/history 99\r", "/search all said\r", "/topic\r/rooms\r", "/search all said\r/context 3\r"}[s.Pick])
	case "/context":
		pc.clearAndType([]string{"/context\r", "/context 2\r", "/search in:" + s.Place + "\r", "/history " + s.Place + "\r"}[s.Pick])
	default:
		if pc.place == "" {
			pc.switchPlace(s.Place)
		}
		pc.clearAndType(r.newWord("typed", pc.place))
		pc.hasDraft = s.What == "begin a line" && s.Way != "ssh -T"
		if !pc.hasDraft {
			pc.typeText("\r")
		}
	}
}

// doExecOrBotStep starts a command or a bot, replacing the previous one of the same kind.
func (r *placeSim) doExecOrBotStep(s placeStep) {
	place := strings.TrimPrefix(s.Place, "#")
	after := r.origin
	switch old := r.clients[s.What]; {
	case s.Pick == 1 && old != nil && old.last.After(after):
		after = old.last
	case s.Pick > 1: // the node may not have this message yet
		after = r.messages[(len(r.messages)-1)/(s.Pick-1)].id
	}
	switch s.What {
	case "bot":
		pc := r.startSSHClient(s.What, func(c *ssh.Session) error { return c.RequestSubsystem(bot.Subsystem) })
		pc.resumes, pc.after = true, after
		pc.typeText(fmt.Sprintf(`{"do":"hello","version":1,"after":"%s"}`+"\n", record.ID(after)))
		pc.flush()
	case "bot: say":
		if pc := r.clients["bot"]; pc != nil {
			to := fmt.Sprintf(`"room":%q`, s.Place)
			if s.Place == placeQuery {
				to = `"to":"bob"`
			}
			pc.typeText(fmt.Sprintf(`{"do":"say",%s,"text":%q}`+"\n", to, r.newWord("typed", s.Place)))
			pc.flush()
		}
	case "tail -f", "tail --after":
		pc := r.startCommand(s.What, fmt.Sprintf("%s --json --after %s %s", strings.TrimSuffix(s.What, " --after"), record.ID(after), place))
		pc.resumes, pc.after, pc.onlyPlace = true, after, resolvePlace(s.Place)
	case "send":
		r.startCommand(s.What, "send "+place+" "+r.newWord("typed", s.Place))
	case "search":
		r.startCommand(s.What, []string{"search said", "search in:" + s.Place, "search --json said", "search from:bob"}[s.Pick])
	case "history":
		r.startCommand(s.What, []string{"history " + place, "tail " + place, "history --json " + place, "rooms"}[s.Pick])
	default:
		r.startCommand(s.What, s.What+" ops")
	}
}

func (r *placeSim) startCommand(name, line string) *placeClient {
	pc := r.startSSHClient(name, func(c *ssh.Session) error { return c.Start(line) })
	pc.readsOpenRoom = readsOpenRoom.MatchString(line)
	return pc
}

// ensureTerminal returns the named client from placeTerminals, and starts it if it is not running.
func (r *placeSim) ensureTerminal(name string) *placeClient {
	if pc := r.clients[name]; pc != nil && !pc.ended.Load() {
		return pc
	}
	defer synctest.Wait()
	defer time.Sleep(50 * time.Millisecond) // a login waits briefly for type-ahead
	if name == "moniker chat" {
		return r.startClient(name, r.runChat)
	}
	pc := r.startSSHClient(name, func(c *ssh.Session) error {
		if name == "terminal" {
			if err := c.RequestPty(r.term, 24, 200, nil); err != nil {
				return err
			}
		}
		return c.Shell()
	})
	pc.plain = name == "ssh -T"
	return pc
}

// startClient lifts any ban on alice and starts a client, replacing the previous client with the same name.
func (r *placeSim) startClient(name string, run func(context.Context, *placeClient)) *placeClient {
	if old := r.clients[name]; old != nil {
		old.cancel()
		synctest.Wait()
	}
	if len(readablePlaces(r.w.Leader)) == 0 {
		r.w.Apply(r.w.N2.Inc, fsm.Unban{What: ban.Out, Subject: string(testkey.ID("alice"))})
		synctest.Wait()
	}
	ctx, cancel := context.WithCancel(context.Background())
	pc := &placeClient{keys: make(chan []byte, 1000), cancel: cancel, got: map[id.Event]bool{}}
	if name == "moniker chat" {
		pc.online = make(chan struct{}, 1)
		pc.online <- struct{}{}
	}
	r.w.Mu.Lock()
	r.clients[name] = pc
	r.recordState(r.w.Log.State, nil)
	r.w.Mu.Unlock()
	r.running.Go(func() {
		defer pc.ended.Store(true)
		defer cancel()
		run(ctx, pc)
	})
	return pc
}

// dial connects a client to the node. The connection is closed when ctx ends.
func (r *placeSim) dial(ctx context.Context, pc *placeClient) (*ssh.Client, error) {
	conn, err := r.listener.Dial(netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		return nil, err
	}
	pc.conn.Store(conn)
	context.AfterFunc(ctx, func() { conn.Close() })
	return testkey.Handshake(conn, testkey.Login("alice", "alice"))
}

// startSSHClient starts a plain SSH client. The begin function requests a shell, a command or a subsystem.
func (r *placeSim) startSSHClient(name string, begin func(*ssh.Session) error) *placeClient {
	return r.startClient(name, func(ctx context.Context, pc *placeClient) {
		client, err := r.dial(ctx, pc)
		if err != nil {
			return // the node refuses a banned user
		}
		c, err := client.NewSession()
		if err != nil {
			return
		}
		in, _ := c.StdinPipe() // these calls fail only if the session has already started
		out, _ := c.StdoutPipe()
		errs, _ := c.StderrPipe()
		if begin(c) != nil {
			return
		}
		r.running.Go(func() {
			for {
				select {
				case p := <-pc.keys:
					_, _ = in.Write(p) // a session may end at any time
				case <-ctx.Done():
					return
				}
			}
		})
		_, _ = io.Copy(&pc.out, out)
		_, _ = io.Copy(&pc.err, errs)
		pc.done.Store(c.Wait() == nil)
	})
}

// runChat runs moniker chat.
func (r *placeSim) runChat(ctx context.Context, pc *placeClient) {
	_, _ = resume.Run(ctx, resume.Config{ // the error is ignored, because Run is expected to fail if the user is banned
		Nodes: []string{"n1"},
		Dial: func(search context.Context, _ string) (*ssh.Client, error) {
			select {
			case <-pc.online:
				pc.online <- struct{}{}
				return r.dial(ctx, pc)
			case <-search.Done():
				return nil, search.Err()
			}
		},
		Open: func(string) (resume.Terminal, error) {
			return resume.Terminal{Keys: pc.keys, Screen: &pc.out, Term: r.term, Size: func() (int, int) { return 200, 24 }}, nil
		},
	})
}

// disconnect cuts moniker chat off from the node, or suspends any other kind of client.
func (pc *placeClient) disconnect() {
	if pc.away {
		return
	}
	pc.away = true
	if pc.online == nil {
		pc.conn.Load().Suspend(true)
		return
	}
	<-pc.online
	pc.conn.Load().Close()
}

// reconnect undoes disconnect.
func (pc *placeClient) reconnect() {
	if !pc.away {
		return
	}
	pc.away = false
	if pc.online != nil {
		pc.online <- struct{}{}
		return
	}
	pc.flush() // ssh reads the keyboard before the user can see the new output
	synctest.Wait()
	pc.conn.Load().Suspend(false)
}

func (pc *placeClient) typeText(s string) {
	if pc.plain {
		s = strings.ReplaceAll(s, "\r", "\n")
	}
	pc.bufferedInput += s
}

// flush passes the buffered input to the client in one chunk, unless the client is suspended.
func (pc *placeClient) flush() {
	if pc.bufferedInput != "" && (!pc.away || pc.online != nil) {
		pc.keys <- []byte(pc.bufferedInput)
		pc.bufferedInput = ""
	}
}

// clearAndType clears the prompt and types s.
func (pc *placeClient) clearAndType(s string) {
	if !pc.plain {
		s = "\x05\x15" + s
	}
	pc.typeText(s)
}

func (pc *placeClient) switchPlace(place string) {
	pc.place, pc.switchPending = place, true
	if place == placeQuery {
		pc.clearAndType("/query bob\r")
	} else {
		pc.clearAndType("/join " + place + "\r")
	}
}

// forgetCurrentPlaceIfUncertain makes the simulated user forget which place is current, if the terminal may have
// moved to a different place.
func (pc *placeClient) forgetCurrentPlaceIfUncertain(behind bool) {
	lost := pc.moved && !pc.away && pc.place == placeRoom
	pc.moved = pc.moved && pc.away
	if pc.away || behind {
		pc.late = pc.switchPending
	} else {
		lost, pc.switchPending, pc.late = lost || pc.late, false, false
	}
	if lost {
		pc.place, pc.hasDraft = "", false
	}
}

// readablePlaces returns the places that a state lets alice read.
func readablePlaces(st *fsm.State) []string {
	if _, banned := st.ApplicableBan("", ban.Out, testkey.ID("alice")); banned {
		return nil
	}
	return append(slices.Clone(st.Rooms().OfUser(testkey.ID("alice"))), resolvePlace(placeQuery))
}

// recordState records a state of the node, and the events that led to it.
func (r *placeSim) recordState(st *fsm.State, events []turn.Event) {
	gone := !st.Rooms().In(placeRoom, testkey.ID("alice"))
	for _, e := range events {
		if e.Kind == turn.RoomParted && e.Identity == testkey.ID("alice") {
			r.left[e.Place], gone = e.ID, true
		}
	}
	view := newReadAccessSnapshot(st)
	for _, pc := range r.clients {
		pc.moved, pc.views = pc.moved || gone, append(pc.views, view)
	}
}

// checkInvariants returns a description of the first invariant that the last step violated, or "". A suspended client
// is checked only after it resumes.
func (r *placeSim) checkInvariants() string {
	r.w.Mu.Lock()
	defer r.w.Mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(r.clients)) {
		pc := r.clients[name]
		pc.forgetCurrentPlaceIfUncertain(r.w.Behind)
		if pc.away && pc.online == nil {
			continue
		}
		if broken := r.checkOutput(pc); broken != "" {
			return fmt.Sprintf("%s %s\n%s", name, broken, pc.screen())
		}
		pc.views = nil
	}
	r.recordState(r.w.Log.State, nil)
	for _, place := range []string{placeRoom, room.Lobby, resolvePlace(placeQuery)} {
		for _, m := range r.w.Leader.History().Last(place, 1000) {
			for _, word := range aliceWordPattern.FindAllString(m.Text, -1) {
				if r.typed[word] != place {
					return fmt.Sprintf("%s was typed for %s and is said in %s\n%s", word, r.typed[word], place, r.screens())
				}
			}
		}
	}
	return ""
}

func (r *placeSim) checkOutput(pc *placeClient) string {
	out, errs := pc.out.String(), pc.err.String()
	fresh := out[pc.checked[0]:]
	for _, word := range bobWordPattern.FindAllString(fresh+errs[pc.checked[1]:], -1) {
		isReadable := func(v readAccessSnapshot) bool {
			if pc.readsOpenRoom && v.isRoomOpen {
				v.open = []string{placeRoom}
			}
			return r.texts.isWordReadable(word, v)
		}
		if !slices.ContainsFunc(pc.views, isReadable) {
			return "is shown " + word + ", which was in a closed place, deleted, replaced, erased or of an earlier room"
		}
	}
	pc.checked = [2]int{len(out), len(errs)}
	if !pc.resumes {
		return ""
	}
	for line := range strings.Lines(fresh) {
		var e record.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			return fmt.Sprintf("prints %q: %v", line, err)
		}
		pc.skipped = pc.skipped || e.Event == record.Skipped
		if at := id.Event(e.ID); e.Event == record.Message {
			if pc.got[at] || !at.After(pc.after) {
				return fmt.Sprintf("resumes after %s and gets %s a second time", record.ID(pc.after), e.ID)
			}
			pc.got[at], pc.last = true, at
		}
	}
	if pc.ended.Load() {
		pc.resumes = false // the client has exited, so it is not expected to get later messages
		if !pc.done.Load() {
			return ""
		}
	} else if r.w.Behind {
		return "" // the client may still be waiting for its session
	}
	for _, m := range r.messages {
		due := m.wasReadable && m.id.After(pc.after) && m.id.After(r.left[m.place]) && (pc.onlyPlace == "" || pc.onlyPlace == m.place)
		if due && !pc.got[m.id] && !pc.skipped && r.texts.isMessageReadable(m, newReadAccessSnapshot(r.w.Log.State)) {
			return fmt.Sprintf("resumes after %s and gets neither %s nor a skipped event", record.ID(pc.after), record.ID(m.id))
		}
	}
	return ""
}

var placeEscapes = regexp.MustCompile(`\x1b(\[[0-9;?<>=]*[ -/]*[@-~]|\][^\a\x1b]*(\a|\x1b\\)|.)|[\r\a]`)

// screen returns the end of the client's output, without control sequences.
func (pc *placeClient) screen() string {
	s := placeEscapes.ReplaceAllString(pc.out.String()+pc.err.String(), "")
	return s[max(0, len(s)-1500):]
}

func (r *placeSim) screens() (all string) {
	for _, name := range placeTerminals {
		all += "--- " + name + "\n" + r.clients[name].screen() + "\n"
	}
	return all
}
