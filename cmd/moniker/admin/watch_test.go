package admin

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront"
)

// fakeFeed is a Feed from which tests can drop events.
type fakeFeed struct {
	mu          sync.Mutex
	events      []turn.Event
	lost        int
	wakes       map[int]func()
	lastWatchID int
	onHead      func() // called before Head returns
}

func (r *fakeFeed) publish(events []turn.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, events...)
	for _, wake := range r.wakes {
		wake()
	}
}

// dropOldest drops the oldest events until the given number remain.
func (r *fakeFeed) dropOldest(remaining int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = len(r.events) - remaining
}

// withWakeupsDeferred runs f, and does not wake any watcher until f returns.
func (r *fakeFeed) withWakeupsDeferred(f func()) {
	r.mu.Lock()
	wakes := r.wakes
	r.wakes = nil
	r.mu.Unlock()
	f()
	r.mu.Lock()
	r.wakes = wakes
	r.mu.Unlock()
	r.publish(nil)
}

func (r *fakeFeed) Head() uint64 {
	if r.onHead != nil {
		r.onHead()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return uint64(len(r.events))
}

func (r *fakeFeed) Next(after uint64, limit int) ([]turn.Event, uint64, int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	skipped := max(r.lost-int(after), 0)
	from := int(after) + skipped
	to := max(min(from+limit, len(r.events)), from)
	if from == to {
		return nil, uint64(to), skipped
	}
	return r.events[from:to], uint64(to), skipped
}

func (r *fakeFeed) Watch(wake func()) func() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.wakes == nil {
		r.wakes = map[int]func(){}
	}
	r.lastWatchID++
	n := r.lastWatchID
	r.wakes[n] = wake
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.wakes, n)
	}
}

// runningWatch is a `watch` command that runs in the background.
type runningWatch struct {
	out, errs bytes.Buffer
	hangUp    context.CancelFunc
	exit      chan int
}

func (f *fakeCluster) startWatch(c *Commands, r sshfront.AdminRequest, line string) *runningWatch {
	f.t.Helper()
	w := &runningWatch{exit: make(chan int, 1)}
	ctx, cancel := context.WithCancel(f.t.Context())
	w.hangUp = cancel
	r.Args = strings.Fields("watch " + line)
	if r.Stdout == nil {
		r.Stdout = &w.out
	}
	r.Stderr = &w.errs
	go func() { w.exit <- dispatchRequest(ctx, c, r) }()
	synctest.Wait()
	return w
}

// stop simulates a client disconnect and returns the result of the watch.
func (w *runningWatch) stop() callResult {
	w.hangUp()
	return callResult{<-w.exit, w.out.String(), w.errs.String()}
}

const watchHeader = "TIME (UTC)  EVENT     NAME      TOKEN  OWNER            NODE  WHY\n"

// The rows with which a watch of newPopulatedCluster begins.
const (
	aliceAtStart   = "at start    held      alice         2  SHA256:JKd708Me  n2    in use\n"
	malloryAtStart = "at start    grace     mallory       1  SHA256:wKSXdhsX  -     free in 9 min\n"
)

// publishSampleEvents applies a fixed sequence of logins, a rename, logouts and cluster changes for the watch tests.
func publishSampleEvents(f *fakeCluster) {
	f.advanceTime(40 * time.Second)
	f.mustApply(0, fsm.Renew{Incarnation: inc2, Counter: 9})
	f.mustApply(inc1, fsm.Attach{Session: id.Session{Incarnation: inc1, Number: 1}, Identity: alice, Nick: testNick("alice")})
	f.advanceTime(time.Second)
	f.mustApply(inc2, fsm.Attach{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Identity: alice, Nick: testNick("alice")})
	f.mustApply(inc1, fsm.Detach{Session: id.Session{Incarnation: inc1, Number: 1}})
	f.mustApply(inc2, fsm.Claim{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Nick: testNick("anna")})
	f.mustApply(inc2, fsm.Detach{Session: id.Session{Incarnation: inc2, Number: 0xc1}})
	f.mustApply(0, fsm.LeaderStart{Node: node2})
	f.mustApply(inc1, fsm.SetSetting{Name: setting.LeaseGrace, Value: int64(id.Minute), By: mallory})
	f.mustApply(inc2, fsm.Exit{Incarnation: inc2})
	synctest.Wait()
}

func TestWatchShowsNickOwnershipChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.age.Store(0)
		w := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80}, "")
		if got := w.out.String(); got != watchHeader {
			t.Errorf("before anything happens there is %q", got)
		}
		publishSampleEvents(f)
		expectExactOutput(t, w.stop(), cli.Done, watchHeader+
			"10:31:40    claimed   alice         1  SHA256:JKd708Me  n1    was free\n"+
			"10:31:41    attached  alice         1  SHA256:JKd708Me  n2    owner connected\n"+
			"10:31:41    detached  alice         1  SHA256:JKd708Me  n1    connection ended\n"+
			"10:31:41    detached  alice         1  SHA256:JKd708Me  n2    /nick\n"+
			"10:31:41    grace     alice         1  SHA256:JKd708Me  n2    /nick\n"+
			"10:31:41    claimed   anna          2  SHA256:JKd708Me  n2    /nick\n"+
			"10:31:41    renamed   anna          2  SHA256:JKd708Me  n2    was alice\n"+
			"10:31:41    detached  anna          2  SHA256:JKd708Me  n2    connection ended\n"+
			"10:31:41    grace     anna          2  SHA256:JKd708Me  n2    connection ended\n"+
			"10:31:41    leads     -             -  -                n2    new Raft leader\n"+
			"10:31:41    set       lease.grace   -  SHA256:wKSXdhsX  -     is 1m\n"+
			"10:31:41    down      -             -  -                n2    node stopped\n", "")
	})
}

func TestWatchShowsRegistration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.age.Store(0)
		all := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80}, "")
		one := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80}, "carol")
		session := id.Session{Incarnation: inc1, Number: 1}
		f.mustApply(inc1, fsm.Attach{Session: session, Identity: alice, Nick: testNick("alice")})
		f.run(terminal, "nick register alice")
		f.run(terminal, "nick reserve carol SHA256:"+strings.Repeat("c", 42)+"A")
		f.mustApply(inc1, fsm.Release{Session: session})
		f.run(terminal, "nick unregister alice")
		f.mustApply(inc1, fsm.Attach{Session: id.Session{Incarnation: inc1, Number: 2}, Identity: alice, Nick: testNick("alice")})
		f.run(terminal, "nick register alice")
		f.run(terminal, "nick unregister alice")
		synctest.Wait()
		expectExactOutput(t, all.stop(), cli.Done, watchHeader+
			"10:31:00    claimed   alice         1  SHA256:JKd708Me  n1    was free\n"+
			"10:31:00    registered  alice       1  SHA256:JKd708Me  -     -\n"+
			"10:31:00    reserved  carol         2  SHA256:cccccccc  -     an operator\n"+
			"10:31:00    detached  alice         1  SHA256:JKd708Me  n1    /quit or /release\n"+
			"10:31:00    reserved  alice         1  SHA256:JKd708Me  n1    /quit or /release\n"+
			"10:31:00    freed     alice         1  SHA256:JKd708Me  -     unregistered\n"+
			"10:31:00    claimed   alice         3  SHA256:JKd708Me  n1    was free\n"+
			"10:31:00    registered  alice       3  SHA256:JKd708Me  -     -\n"+
			"10:31:00    unregistered  alice     3  SHA256:JKd708Me  -     -\n", "")
		expectExactOutput(t, one.stop(), cli.Done, watchHeader+
			"10:31:00    reserved  carol         2  SHA256:cccccccc  -     an operator\n", "")
	})
}

func TestWatchShowsBans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPopulatedCluster(t)
		f.age.Store(0)
		all := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 100}, "")
		one := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 100}, "mallory")
		objects := f.startWatch(f.commands(), sshfront.AdminRequest{}, "mallory --json")
		createModeratedRoom(f)
		f.advanceTime(2 * time.Second)
		f.mustApply(0, fsm.Renew{Incarnation: inc3, Counter: 9})
		f.run(terminal, "ban add 192.0.2.0/24 --for 1h --reason spam")
		f.run(terminal, "ban add mallory --for 1s")
		f.run(terminal, "mute add bob")
		f.run(terminal, "mute remove bob")
		f.run(terminal, "allow add "+string(alice)+" --note phone")
		f.run(terminal, "allow remove "+string(alice))
		f.advanceTime(time.Second)
		f.mustApply(0, fsm.Tick{})
		synctest.Wait()
		rulings := ""
		for line := range strings.Lines(all.stop().out) {
			if !strings.Contains(line, "claimed") && !strings.Contains(line, " up ") {
				rulings += line
			}
		}
		const mallorys = "" +
			"10:52:08    muted     mallory       -  SHA256:wKSXdhsX  -     in #ops for 1 h by alice\n"
		const banned = "" +
			"10:52:10    banned    mallory       -  SHA256:wKSXdhsX  -     for 1.0 s by a local user\n"
		const unbanned = "" +
			"10:52:11    unbanned  mallory       -  SHA256:wKSXdhsX  -     its time is over\n"
		want := watchHeader + aliceAtStart + malloryAtStart +
			"10:52:08    room given  bob         -  SHA256:cccccccc  -     in #ops by alice\n" +
			"10:52:08    room taken  bob         -  SHA256:cccccccc  -     in #ops by alice\n" +
			mallorys +
			"10:52:08    banned    bob           -  SHA256:cccccccc  -     in #ops by alice: loud\n" +
			"10:52:08    put out   bob           -  SHA256:cccccccc  -     in #ops by alice: loud\n" +
			"10:52:10    banned    192.0.2.0/24  -  -                -     for 1 h by a local user: spam\n" +
			banned +
			"10:52:10    muted     bob           -  SHA256:cccccccc  -     by a local user\n" +
			"10:52:10    unmuted   bob           -  SHA256:cccccccc  -     by a local user\n" +
			"10:52:10    allowed   alice         -  SHA256:JKd708Me  -     by a local user: phone\n" +
			"10:52:10    not allowed  alice      -  SHA256:JKd708Me  -     by a local user\n" +
			unbanned
		if rulings != want {
			t.Errorf("got\n%s\nwant\n%s", rulings, want)
		}
		expectExactOutput(t, one.stop(), cli.Done, watchHeader+malloryAtStart+mallorys+banned+unbanned, "")
		first, _, _ := strings.Cut(objects.stop().out, "\n")
		if want := `{"time":"2026-01-06T10:52:08Z","index":22,"event":"muted","nick":"mallory","old":null,"token":null,"owner":"` + string(mallory) +
			`","node":null,"session":null,"setting":null,"value":null,"by":"` + string(alice) + `","why":null,` +
			`"room":"#ops","network":null,"for_ms":3600000,"reason":null}`; first != want {
			t.Errorf("got\n%s\nwant\n%s", first, want)
		}
	})
}

// `admin watch` shows that a room operator deleted a message, but omits the message's text. It shows neither
// reactions nor edits by the author.
func TestWatchShowsMessagesDeletedByOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPopulatedCluster(t)
		f.age.Store(0)
		f.restartNode1()
		all := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 100}, "")
		one := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 100}, "bob")
		objects := f.startWatch(f.commands(), sshfront.AdminRequest{}, "bob --json")
		f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 1}, Identity: carol, Nick: testNick("bob")})
		alices, bobs := id.Session{Incarnation: inc2, Number: 0xc1}, id.Session{Incarnation: inc3, Number: 1}
		f.mustApply(inc2, fsm.Join{Session: alices, Token: 2, Room: "#ops", Skeletons: [2]string{"ops", "ops"}}) // alice becomes the room's operator
		f.mustApply(inc3, fsm.Join{Session: bobs, Token: 3, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
		f.mustApply(inc3, fsm.Post{Session: bobs, Token: 3, Room: "#ops", Text: "one"})
		f.mustApply(inc3, fsm.Post{Session: bobs, Token: 3, Room: "#ops", Text: "two"})
		said := f.State.History().Last("#ops", 2)
		f.mustApply(inc2, fsm.React{Session: alices, Token: 2, Place: "#ops", Of: said[0].ID, Text: "+1", On: true})
		f.mustApply(inc3, fsm.Amend{Session: bobs, Token: 3, Place: "#ops", Of: said[0].ID, Text: "uno"})
		f.mustApply(inc3, fsm.Amend{Session: bobs, Token: 3, Place: "#ops", Of: said[0].ID})
		f.mustApply(inc2, fsm.Amend{Session: alices, Token: 2, Place: "#ops", Of: said[1].ID})
		synctest.Wait()
		const claimed = "10:52:08    claimed   bob           3  SHA256:cccccccc  n1    was free\n"
		const deleted = "10:52:08    deleted   bob           -  SHA256:cccccccc  -     in #ops by alice\n"
		expectExactOutput(t, all.stop(), cli.Done, watchHeader+aliceAtStart+malloryAtStart+claimed+deleted, "")
		expectExactOutput(t, one.stop(), cli.Done, watchHeader+claimed+deleted, "")
		lines := strings.Split(objects.stop().out, "\n")
		if len(lines) != 3 || !strings.Contains(lines[1], `"event":"deleted","nick":"bob","old":null,"token":null,"owner":"`+string(carol)+`"`) ||
			!strings.Contains(lines[1], `"by":"`+string(alice)+`","why":null,"room":"#ops"`) {
			t.Errorf("%q", lines)
		}
	})
}

func TestWatchFiltersByNick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		w := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 40}, "ANNA bob")
		narrow := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 12}, "bob")
		publishSampleEvents(f)
		expectExactOutput(t, w.stop(), cli.Done, ""+
			"TIME (UTC)  EVENT     NAME      TOKEN\n"+
			"10:31:41    claimed   anna          2\n"+
			"10:31:41    renamed   anna          2\n"+
			"10:31:41    detached  anna          2\n"+
			"10:31:41    grace     anna          2\n", "")
		expectExactOutput(t, narrow.stop(), cli.Done, "TIME (UTC)\n", "")
	})
}

func TestWatchPrintsEventsAsJSON(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.age.Store(0)
		w := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 40}, "-o json")
		f.mustApply(inc1, fsm.Attach{Session: id.Session{Incarnation: inc1, Number: 1}, Identity: alice, Nick: testNick("alice")})
		f.mustApply(inc1, fsm.Claim{Session: id.Session{Incarnation: inc1, Number: 1}, Nick: nickWithKey("Alice", "alice")})
		f.mustApply(inc1, fsm.SetSetting{Name: setting.LeaseGrace, Value: int64(id.Minute), By: mallory})
		synctest.Wait()
		expectExactOutput(t, w.stop(), cli.Done, ""+
			`{"time":"2026-01-06T10:31:00Z","index":7,"event":"claimed","nick":"alice","old":null,"token":"1","owner":"`+string(alice)+`","node":"n1","session":"n1-1f1","setting":null,"value":null,"by":null,"why":"was free","room":null,"network":null,"for_ms":null,"reason":null}`+"\n"+
			`{"time":"2026-01-06T10:31:00Z","index":8,"event":"renamed","nick":"Alice","old":"alice","token":"1","owner":"`+string(alice)+`","node":"n1","session":"n1-1f1","setting":null,"value":null,"by":null,"why":"/nick","room":null,"network":null,"for_ms":null,"reason":null}`+"\n"+
			`{"time":"2026-01-06T10:31:00Z","index":9,"event":"set","nick":null,"old":null,"token":null,"owner":null,"node":null,"session":null,"setting":"lease.grace","value":"1m","by":"`+string(mallory)+`","why":null,"room":null,"network":null,"for_ms":null,"reason":null}`+"\n", "")
	})
}

// blockingWriter is a writer that blocks until its release channel is closed.
type blockingWriter struct {
	written bytes.Buffer
	release chan struct{}
}

func (w *blockingWriter) Write(p []byte) (int, error) {
	<-w.release
	return w.written.Write(p)
}

func TestSlowWatchReportsSkippedEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.age.Store(0)
		slow := &blockingWriter{release: make(chan struct{})}
		w := f.startWatch(f.commands(), sshfront.AdminRequest{Stdout: slow}, "-o json")
		set := func(n int64) {
			f.mustApply(inc1, fsm.SetSetting{Name: setting.LimitNames, Value: n})
			synctest.Wait()
		}
		set(1) // the watch blocks while writing this event
		for n := range int64(20) {
			set(n + 2) // publishing does not wait for the blocked watch
		}
		f.events.dropOldest(2)
		close(slow.release)
		synctest.Wait()
		got := w.stop()
		if want := "18 events skipped\n"; got.exit != 0 || got.err != want {
			t.Errorf("exit %d, stderr %q, want %q", got.exit, got.err, want)
		}
		lines := strings.Split(slow.written.String(), "\n")
		if len(lines) != 5 || lines[1] != `{"event":"skipped","events":18}` || !strings.Contains(lines[2], `"value":"20"`) {
			t.Errorf("it got %q", lines)
		}

		again := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80}, "")
		f.events.dropOldest(-5) // simulate a snapshot, which empties the feed and advances its head
		f.events.publish(nil)
		synctest.Wait()
		expectExactOutput(t, again.stop(), cli.Done, watchHeader, "n1 received a snapshot: earlier events are missing here\n")
	})
}

func TestWatchEndsWhenOutputBreaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		w := f.startWatch(f.commands(), sshfront.AdminRequest{Stdout: failingWriter{}}, "")
		if exit := <-w.exit; exit != 1 {
			t.Errorf("exit %d", exit)
		}
		if len(f.events.wakes) != 0 {
			t.Error("it is still woken")
		}
	})
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, errors.New("nobody reads this") }

func TestWatchReportsQuorumLossAndRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.age.Store(0)
		w := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80}, "")
		for _, age := range []time.Duration{time.Second, 0, 4 * time.Second, 5 * time.Second, time.Millisecond, 0, 0} {
			f.age.Store(int64(age))
			<-time.After(quorumCheckInterval)
			synctest.Wait()
		}
		expectExactOutput(t, w.stop(), cli.Done, watchHeader, ""+
			"n1 reaches no majority: events of other nodes are shown later\n"+
			"n1 reaches a majority again\n")
	})
}

func TestWatchEndsWhenNodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.age.Store(0)
		f.stopping = make(chan struct{})
		w := f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80}, "")
		close(f.stopping)
		exit := <-w.exit
		expectExactOutput(t, callResult{exit, w.out.String(), w.errs.String()}, cli.Failed, watchHeader, "moniker: n1 is stopping.\n  Watch through another node.\n")
	})
}

func TestWatchEndsWhenOperatorIsRemoved(t *testing.T) {
	remove := func(f *fakeCluster) { f.mustApply(inc1, fsm.RemoveOperator{Identity: alice}) }
	for name, when := range map[string]func(f *fakeCluster, watch func()){
		"while it watches": func(f *fakeCluster, watch func()) { watch(); remove(f) },
		"just before it": func(f *fakeCluster, watch func()) {
			f.events.onHead = func() { f.events.onHead = nil; remove(f) }
			watch()
		},
		"among what it missed": func(f *fakeCluster, watch func()) {
			watch()
			f.events.withWakeupsDeferred(func() { remove(f); f.events.dropOldest(0) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newEmptyCluster(t)
				f.age.Store(0)
				f.mustApply(inc1, fsm.AddOperator{Identity: alice})
				var w *runningWatch
				when(f, func() { w = f.startWatch(f.commands(), sshfront.AdminRequest{Width: 80, Who: alice}, "") })
				synctest.Wait()
				select {
				case exit := <-w.exit:
					if says := "moniker: only operators may use admin.\n  An operator can add your key: moniker admin operator add " + string(alice) + "\n"; exit != 1 || !strings.HasSuffix(w.errs.String(), says) {
						t.Errorf("exit %d, stderr %q", exit, w.errs.String())
					}
				default:
					t.Error("it goes on")
					w.stop()
				}
			})
		})
	}
}

func TestNumberOfWatchesIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		f.age.Store(0)
		commands := f.commands()
		var all []*runningWatch
		for range maxWatches {
			all = append(all, f.startWatch(commands, sshfront.AdminRequest{}, ""))
		}
		w := f.startWatch(commands, sshfront.AdminRequest{}, "")
		expectExactOutput(t, w.stop(), cli.Failed, "", "moniker: n1 has 16 running watches, and that is the limit.\n  End one of them, or watch through another node.\n")
		expectExactOutput(t, all[0].stop(), cli.Done, watchHeader, "")
		w = f.startWatch(commands, sshfront.AdminRequest{}, "--stale")
		expectExactOutput(t, w.stop(), cli.Usage, "", "moniker: watch has no option --stale: it always shows what this node sees.\n  Leave --stale out.\n")
		w = f.startWatch(commands, sshfront.AdminRequest{}, "a:b")
		expectExactOutput(t, w.stop(), cli.Failed, "", "moniker: \":\" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.\n")
		all[0] = f.startWatch(commands, sshfront.AdminRequest{}, "alice")
		for _, w := range all {
			if got := w.stop(); got.exit != 0 {
				t.Errorf("%+v", got)
			}
		}
	})
}
