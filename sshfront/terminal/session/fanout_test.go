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
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/limit/scheduler/schedulertest"
	"moniker/test/support/fakecluster"
)

func TestEventWakesOnlyAffectedSessions(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		var woken atomic.Bool
		client := r.host.NewClient(idOf("zoe").First(), "zoe", &net.TCPAddr{})
		client.Identify()
		zoe := client.NewAttachment(clientkind.Terminal, func() {}, func() { woken.Store(true) })
		defer zoe.Close(fsm.LinkLost, "", time.Second)
		zoe.Events.NewReader().LookAt(room.Lobby)
		if _, err := zoe.Login(t.Context(), nameOf("zoe")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		second := id.Session{Incarnation: leaderNode, Number: 999}
		for _, step := range []struct {
			command fsm.Command
			wakes   bool
		}{
			{fsm.Post{Session: bobSession, Token: r.token("bob"), Room: "#ops", Text: "elsewhere"}, false},
			{fsm.Post{Session: bobSession, Token: r.token("bob"), Room: room.Lobby, Text: "here"}, true},
			{fsm.Join{Session: bobSession, Token: r.token("bob"), Room: "#new", Skeletons: [2]string{"new", "new"}}, false},
			{fsm.SetTopic{Session: bobSession, Token: r.token("bob"), Room: "#new", Text: "elsewhere"}, false},
			{fsm.SetAway{Session: bobSession, Token: r.token("bob"), Away: true, Text: "lunch"}, false},
			{fsm.Detach{Session: bobSession}, false},
			{fsm.Attach{Session: second, Identity: idOf("bob"), Nick: nameOf("bob")}, false},
			{fsm.Claim{Session: second, Nick: nameOf("robert")}, true},
		} {
			synctest.Wait()
			woken.Store(false)
			before := r.cluster.Events.Head()
			r.apply(step.command)
			synctest.Wait()
			if events := r.cluster.Events.Head() - before; events == 0 || woken.Load() != step.wakes {
				t.Errorf("%#v: %d events, woken: %v", step.command, events, woken.Load())
			}
		}
	})
}

func TestIdleSessionSeesNoGapWhenUnrelatedEventsAreDropped(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.apply(fsm.Join{Session: bobSession, Token: r.token("bob"), Room: "#loud", Skeletons: [2]string{"loud", "loud"}})
		synctest.Wait()
		r.apply(fsm.Post{Session: bobSession, Token: r.token("bob"), Room: "#loud", Text: "noise"})
		synctest.Wait()
		r.cluster.Events.Lose()
		r.postAsBob("at last")
		if !alice.outputContains("at last") || r.host.Counts().Skipped > 0 {
			t.Errorf("%d events are skipped:\n%s", r.host.Counts().Skipped, alice.out.String())
		}
	})
}

// loginOnLeader logs a user in to the lobby on the leader node.
func (e *testEnv) loginOnLeader(name string, number int) id.Session {
	s := id.Session{Incarnation: leaderNode, Number: uint64(1000 + number)}
	e.apply(fsm.Attach{Session: s, Identity: idOf(name), Nick: nameOf(name)})
	return s
}

// loginBot logs in a bot, and returns its reader.
func (e *testEnv) loginBot(t *testing.T) (*host.Attachment, *delivery.Reader) {
	client := e.host.NewClient(idOf("zoe").First(), "zoe", &net.TCPAddr{})
	client.Identify()
	bot := client.NewAttachment(clientkind.Bot, func() {}, func() {})
	answer, err := bot.Login(t.Context(), nameOf("zoe"))
	if err != nil {
		t.Fatal(err)
	}
	reader := bot.Events.NewReader()
	reader.Resume(answer.Event)
	return bot, reader
}

// readAll returns a reader's pending events and the number of events that it has lost.
func readAll(reader *delivery.Reader) (events []turn.Event, lost int) {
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
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.typeInput("/join #lobby\r")
		bot, reader := r.loginBot(t)
		defer bot.Close(fsm.LinkLost, "", time.Second)
		r.cluster.FallBehind()
		var crowd []id.Session
		for i := range 200 {
			crowd = append(crowd, r.loginOnLeader(fmt.Sprint("user", i), i))
		}
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		readAll(reader)
		carols := r.loginOnLeader("carol", 200)
		r.apply(fsm.Claim{Session: carols, Nick: nameOf("caroline")})
		if events, _ := readAll(reader); alice.outputContains("carol") || !slices.ContainsFunc(events, func(e turn.Event) bool { return e.Kind == turn.RoomJoined }) {
			t.Errorf("the bot got %v, and alice\n%s", events, alice.out.String())
		}
		r.apply(fsm.Join{Session: carols, Token: r.token("caroline"), Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
		if !r.all[1].outputContains("caroline joined") {
			t.Errorf("the small room was shown\n%s", r.all[1].out.String())
		}
		for _, s := range crowd[:100] { // These users disconnect but remain members.
			r.apply(fsm.Detach{Session: s})
		}
		r.loginOnLeader("dave", 201)
		if !alice.outputContains("dave joined") {
			t.Errorf("with few users connected, alice was shown\n%s", alice.out.String())
		}
	})
}

func TestIdleSessionLosesNoEventsWhenJoiningRoom(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		bot, reader := r.loginBot(t)
		defer bot.Close(fsm.LinkLost, "", time.Second)
		readAll(reader)
		r.postAsBob("noise")
		synctest.Wait()
		r.cluster.Events.Lose()
		bot.Propose("", fsm.Join{Room: "#ops", Skeletons: [2]string{"ops", "ops"}}.By, func(fsm.Answer, error) {})
		r.postAsBob("welcome")
		synctest.Wait()
		bot.Events.RefreshAccess()
		if events, lost := readAll(reader); lost > 0 || len(events) != 2 {
			t.Errorf("%d events are lost, and the bot got %v", lost, events)
		}
	})
}

// More terminals are blocked than the scheduler wakes in one round. Alice must still get each message without any
// virtual time passing.
func TestBlockedTerminalsDoNotDelayOthers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.typeInput("/join #lobby\r")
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
			r.apply(fsm.Post{Session: bobSession, Token: r.token("bob"), Room: room.Lobby, Text: text})
			if !alice.outputContains(text) {
				t.Errorf("alice is not shown %q", text)
			}
		}
	})
}

func TestSessionWaitsForSchedulerAtLoginAtWakeupAndAtLogout(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		var seat, events, returned atomic.Bool
		client := r.host.NewClient(idOf("zoe").First(), "zoe", &net.TCPAddr{})
		client.Identify()
		zoe := client.NewAttachment(clientkind.Terminal, func() { seat.Store(true) }, func() { events.Store(true) })
		for _, step := range []struct {
			name   string
			act    func()
			effect *atomic.Bool
		}{
			{"the login", func() { _, _ = zoe.Login(t.Context(), nameOf("zoe")) }, &returned},
			{"a changed seat", func() { zoe.Seat().(*fakecluster.Seat).Wake() }, &seat},
			{"more events", zoe.Events.Again, &events},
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
