package session

import (
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/scheduler/schedulertest"
)

func TestOnlyConcernedSessionsAreWoken(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		var woken atomic.Bool
		client := r.host.NewClient(idOf("zoe").First(), "zoe", &net.TCPAddr{})
		client.Identify()
		zoe := client.Attach(host.Terminal, func() {}, func() { woken.Store(true) })
		defer zoe.Close(fsm.LinkLost, "", time.Second)
		zoe.NewReader().LookAt(room.Lobby)
		if _, err := zoe.Login(t.Context(), nameOf("zoe")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		second := id.Session{Incarnation: leaderNode, Number: 999}
		for _, step := range []struct {
			command fsm.Command
			wakes   bool
		}{
			{fsm.Post{Session: bobs, Token: r.token("bob"), Room: "#ops", Text: "elsewhere"}, false},
			{fsm.Post{Session: bobs, Token: r.token("bob"), Room: room.Lobby, Text: "here"}, true},
			{fsm.Join{Session: bobs, Token: r.token("bob"), Room: "#new", Skeletons: [2]string{"new", "new"}}, false},
			{fsm.SetTopic{Session: bobs, Token: r.token("bob"), Room: "#new", Text: "elsewhere"}, false},
			{fsm.SetAway{Session: bobs, Token: r.token("bob"), Away: true, Text: "lunch"}, false},
			{fsm.Detach{Session: bobs}, false},
			{fsm.Attach{Session: second, Identity: idOf("bob"), Nick: nameOf("bob")}, false},
			{fsm.Claim{Session: second, Nick: nameOf("robert")}, true},
		} {
			synctest.Wait()
			woken.Store(false)
			before := r.cluster.Events.Head()
			r.do(step.command)
			synctest.Wait()
			if events := r.cluster.Events.Head() - before; events == 0 || woken.Load() != step.wakes {
				t.Errorf("%#v: %d events, woken: %v", step.command, events, woken.Load())
			}
		}
	})
}

func TestQuietSessionDoesNotFallOffTheFeed(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.do(fsm.Join{Session: bobs, Token: r.token("bob"), Room: "#loud", Skeletons: [2]string{"loud", "loud"}})
		synctest.Wait()
		r.do(fsm.Post{Session: bobs, Token: r.token("bob"), Room: "#loud", Text: "noise"})
		synctest.Wait()
		r.cluster.Events.Lose()
		r.bobSays("at last")
		if !alice.shows("at last") || r.host.Counts().Skipped > 0 {
			t.Errorf("%d events are skipped:\n%s", r.host.Counts().Skipped, alice.out.String())
		}
	})
}

// arrives logs in a user on the leader, who is then in the lobby.
func (r *run) arrives(name string, number int) id.Session {
	s := id.Session{Incarnation: leaderNode, Number: uint64(1000 + number)}
	r.do(fsm.Attach{Session: s, Identity: idOf(name), Nick: nameOf(name)})
	return s
}

// bot logs in a bot, and returns its reader.
func (r *run) bot(t *testing.T) (*host.Attachment, *host.Reader) {
	client := r.host.NewClient(idOf("zoe").First(), "zoe", &net.TCPAddr{})
	client.Identify()
	bot := client.Attach(host.Bot, func() {}, func() {})
	answer, err := bot.Login(t.Context(), nameOf("zoe"))
	if err != nil {
		t.Fatal(err)
	}
	reader := bot.NewReader()
	reader.Resume(answer.Event)
	return bot, reader
}

// readAll returns the events that wait for a reader, and how many it has lost.
func readAll(reader *host.Reader) (events []turn.Event, lost int) {
	synctest.Wait()
	for b, more := reader.Next(reader.Head()); more; b, more = reader.Next(reader.Head()) {
		for _, e := range b.Events {
			events = append(events, *e)
		}
		lost += b.Lost
	}
	return events, lost
}

func TestLargeRoomAnnouncesJoinsOnlyToBots(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.types("/join #lobby\r")
		bot, reader := r.bot(t)
		defer bot.Close(fsm.LinkLost, "", time.Second)
		r.cluster.FallBehind()
		var crowd []id.Session
		for i := range 200 {
			crowd = append(crowd, r.arrives(fmt.Sprint("user", i), i))
		}
		r.cluster.CatchUp(fakecluster.ByEntries)
		readAll(reader)
		carols := r.arrives("carol", 200)
		r.do(fsm.Claim{Session: carols, Nick: nameOf("caroline")})
		if events, _ := readAll(reader); alice.shows("carol") || !slices.ContainsFunc(events, func(e turn.Event) bool { return e.Kind == turn.RoomJoined }) {
			t.Errorf("the bot got %v, and alice\n%s", events, alice.out.String())
		}
		r.do(fsm.Join{Session: carols, Token: r.token("caroline"), Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
		if !r.all[1].shows("caroline joined") {
			t.Errorf("the small room was shown\n%s", r.all[1].out.String())
		}
		for _, s := range crowd[:100] { // they stay members
			r.do(fsm.Detach{Session: s})
		}
		r.arrives("dave", 201)
		if !alice.shows("dave joined") {
			t.Errorf("with few users connected, alice was shown\n%s", alice.out.String())
		}
	})
}

func TestQuietSessionThatJoinsARoomLosesNothing(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		bot, reader := r.bot(t)
		defer bot.Close(fsm.LinkLost, "", time.Second)
		readAll(reader)
		r.bobSays("noise")
		synctest.Wait()
		r.cluster.Events.Lose()
		bot.Propose("", fsm.Join{Room: "#ops", Skeletons: [2]string{"ops", "ops"}}.By, func(fsm.Answer, error) {})
		r.bobSays("welcome")
		synctest.Wait()
		bot.Look()
		if events, lost := readAll(reader); lost > 0 || len(events) != 2 {
			t.Errorf("%d events are lost, and the bot got %v", lost, events)
		}
	})
}

// No virtual time passes, and more terminals are stuck than a round wakes.
func TestStuckTerminalsDelayNoOthers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.types("/join #lobby\r")
		hold := make(chan struct{})
		for i := range 70 {
			name := fmt.Sprint("user", i)
			c := connect(r.host, name, idOf(name).First())
			defer c.hangUp()
			synctest.Wait()
			c.hold.Store(&hold)
		}
		defer close(hold)
		for _, text := range []string{"first", "second"} {
			r.do(fsm.Post{Session: bobs, Token: r.token("bob"), Room: room.Lobby, Text: text})
			if !alice.shows(text) {
				t.Errorf("alice is not shown %q", text)
			}
		}
	})
}

func TestEachStepOfAnAttachmentWaitsForTheScheduler(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		var seat, events, returned atomic.Bool
		client := r.host.NewClient(idOf("zoe").First(), "zoe", &net.TCPAddr{})
		client.Identify()
		zoe := client.Attach(host.Terminal, func() { seat.Store(true) }, func() { events.Store(true) })
		for _, step := range []struct {
			name   string
			act    func()
			effect *atomic.Bool
		}{
			{"the login", func() { _, _ = zoe.Login(t.Context(), nameOf("zoe")) }, &returned},
			{"a changed seat", func() { zoe.Seat().(*fakecluster.Seat).Wake() }, &seat},
			{"more events", zoe.Again, &events},
			{"the logout", func() { _ = zoe.Close(fsm.SaidBye, "", time.Second) }, &returned},
		} {
			synctest.Wait()
			resume := schedulertest.Stall(r.host.Scheduler)
			step.effect.Store(false)
			go func() {
				step.act()
				returned.Store(true)
			}()
			synctest.Wait()
			early := step.effect.Load()
			resume()
			synctest.Wait()
			if early || !step.effect.Load() {
				t.Errorf("%s takes effect before its turn: %v; after it: %v", step.name, early, step.effect.Load())
			}
		}
	})
}
