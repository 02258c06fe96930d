package fronttest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
	"moniker/sshfront/session"
)

// Scene is one cell of the table, in virtual time. alice uses the way through n1. bob and carol are
// on n2. All three are in #ops and #spare, which bob runs.
type Scene struct {
	*testing.T
	Way      Way
	World    *fakecluster.World
	Srv      *sshfront.Server
	log      fake.Tape
	network  *fake.Listener
	Old      id.Event                  // before all that happens in the rooms
	Guest    bool                      // alice comes without a key
	User     string                    // the user name that alice's clients send; "" means alice
	Wrap     func(net.Conn) net.Conn   // of alice's connections; may be nil
	cutOff   atomic.Pointer[time.Time] // when n1 lost the majority; nil while it serves
	Starting atomic.Bool               // n1 has not served yet
	requests int
	Others   map[string]id.Session // of bob and carol
}

// AliceAddress is where all connections of a scene come from.
const AliceAddress = "192.0.2.7"

// NewScene starts a scene. The caller must run in virtual time.
func NewScene(t *testing.T, way Way) *Scene {
	s := &Scene{T: t, Way: way, World: fakecluster.NewLagging(t), network: fake.Listen()}
	s.World.Pass(id.Second) // the state takes the time zero for never
	bob, _ := s.Attach("bob")
	carol, old := s.Attach("carol")
	s.Others, s.Old = map[string]id.Session{"bob": bob, "carol": carol}, old
	for _, name := range []string{"bob", "carol", "alice"} {
		s.Joins(name, "ops")
		s.Joins(name, "spare")
	}
	s.Srv = StartServerAt(t, s.network, s.World.N1, func(c *sshfront.Config) {
		c.Health, c.Logger = s.health, hclog.New(&hclog.LoggerOptions{Output: &s.log})
		c.Admin = func(ctx context.Context, _ sshfront.AdminRequest) int {
			<-ctx.Done()
			return 0
		}
	}).Srv
	return s
}

// HasLogged checks that the log matches a regular expression.
func (s *Scene) HasLogged(want string) {
	s.Helper()
	if got := s.log.String(); !regexp.MustCompile(want).MatchString(got) {
		s.Errorf("the log does not match %s:\n%s", want, got)
	}
}

func (s *Scene) health() session.Health {
	if s.Starting.Load() {
		return session.Health{Standing: session.Starting}
	}
	if since := s.cutOff.Load(); since != nil {
		return session.Health{Standing: session.Waiting, For: time.Since(*since), Away: time.Since(*since)}
	}
	return session.Health{Standing: session.Serving}
}

// SetMajority takes the majority from n1, or gives it back.
func (s *Scene) SetMajority(has bool) {
	if now := time.Now(); has {
		s.cutOff.Store(nil)
		s.World.Release()
	} else {
		s.cutOff.Store(&now)
		s.World.Hold()
	}
	seats := s.World.Seats()
	for _, seat := range seats {
		seat.Wake()
	}
	s.Wait(3 * time.Second)
}

// Wait lets virtual time pass, and returns when nothing runs any more.
func (s *Scene) Wait(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// Settle waits for all that happens without a notable delay.
func (s *Scene) Settle() { s.Wait(time.Second) }

// Operate commits commands of an operator.
func (s *Scene) Operate(commands ...fsm.Command) {
	s.Helper()
	for _, c := range commands {
		s.World.OK(s.World.N2.Inc, c)
	}
}

// Attach gives a user a session on n2.
func (s *Scene) Attach(name string) (id.Session, id.Event) {
	s.Helper()
	s.World.N2.Last++
	sid := id.Session{Incarnation: s.World.N2.Inc, Number: s.World.N2.Last}
	return sid, s.World.OK(s.World.N2.Inc, fsm.Attach{Session: sid, Identity: testkey.ID(name), Nick: fake.Name(name)}).Event
}

// As commits a command of a user on n2. alice has a session there only meanwhile.
func (s *Scene) As(name string, c interface {
	By(id.Session, id.Token) fsm.Command
}) id.Event {
	s.Helper()
	sid, here := s.Others[name]
	if !here {
		sid, _ = s.Attach(name)
		defer s.Operate(fsm.Detach{Session: sid})
	}
	return s.World.OK(s.World.N2.Inc, s.Addressed(c.By(sid, s.World.State(fake.Name(name).Key).Token))).Event
}

// Addressed makes each text mention alice, if the way shows no others.
func (s *Scene) Addressed(c fsm.Command) fsm.Command {
	if !s.Way.Has(OnlyMentions) {
		return c
	}
	switch c := c.(type) {
	case fsm.Post:
		c.Text += " @alice"
		return c
	case fsm.Amend:
		if c.Text != "" {
			c.Text += " @alice"
		}
		return c
	}
	return c
}

// Joins lets a user join a room through n2.
func (s *Scene) Joins(name, room string) {
	s.Helper()
	s.As(name, fsm.Join{Room: "#" + room, Skeletons: fake.Name(room).Skeletons})
}

// Says posts a user's message through n2, and returns its ID.
func (s *Scene) Says(name, room, text string) id.Event {
	s.Helper()
	return s.As(name, fsm.Post{Room: "#" + room, Text: text})
}

// Sessions returns the sessions on n1.
func (s *Scene) Sessions() (all []lease.Session) {
	s.World.N1.View(func(st *fsm.State) { all = st.Lease().Sessions() })
	return slices.DeleteFunc(all, func(l lease.Session) bool { return l.ID.Incarnation != s.World.N1.Inc })
}

// Said returns the texts of alice's messages in a room.
func (s *Scene) Said(room string) (texts []string) {
	events, _, _ := s.World.Events.Next(0, 1<<20)
	for _, e := range events {
		if shown, is := record.OfEvent(&e, testkey.ID("alice")); is && shown.Event == record.Message && e.Place == "#"+room && shown.Nick == "alice" {
			texts = append(texts, e.Text)
		}
	}
	return texts
}

// IsIn reports whether alice is a member of a room.
func (s *Scene) IsIn(room string) bool {
	return fsm.Query(s.World.N1.View, func(st *fsm.State) bool { return st.Rooms().In("#"+room, testkey.ID("alice")) })
}

// Dial connects alice to n1.
func (s *Scene) Dial() (*ssh.Client, error) {
	auth := ssh.PublicKeys(testkey.Of("alice"))
	if s.Guest {
		auth = ssh.KeyboardInteractive(func(string, string, []string, []bool) ([]string, error) { return nil, nil })
	}
	var nc net.Conn
	nc, err := s.network.Dial(netip.MustParseAddr(AliceAddress))
	if err != nil {
		return nil, err
	}
	if s.Wrap != nil {
		nc = s.Wrap(nc)
	}
	conn, channels, requests, err := ssh.NewClientConn(nc, "n1", testkey.ClientConfig(cmp.Or(s.User, "alice"), auth))
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(conn, channels, requests), nil
}

// Connection returns a new connection of alice, which closes with the test.
func (s *Scene) Connection() *ssh.Client {
	s.Helper()
	c, err := s.Dial()
	s.Must(err)
	s.Cleanup(func() { c.Close() })
	return c
}

// Must ends the test if err is not nil.
func (s *Scene) Must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// Start uses a way on a connection, and does not wait.
func (s *Scene) Start(w Way, c *ssh.Client, place string) *Visit {
	v := &Visit{Scene: s, Way: w, place: place}
	if first := v.Fill(w.First, "spare"); w.Connect == nil {
		v.OpenChannel(c, execRequest(first))
	} else {
		w.Connect(v, c)
		v.Input(first + "\n")
	}
	return v
}

// Try uses the way of the scene for a place, whether or not that is refused.
func (s *Scene) Try(place string) *Visit {
	v := s.Start(s.Way, s.Connection(), place)
	s.Settle()
	return v
}

// Ready returns a visit for requests. A way that does not stay open has not done anything yet.
func (s *Scene) Ready(w Way, place string) *Visit {
	if !w.Has(StaysOpen) {
		return &Visit{Scene: s, Way: w, place: place}
	}
	v := s.Start(w, s.Connection(), place)
	s.Settle()
	return v
}

// Open uses a way, which must be admitted. alice is an operator only while a way needs that to begin.
func (s *Scene) Open(w Way, c *ssh.Client, place string) *Visit {
	s.Helper()
	if w.Has(ForOperators) {
		s.Operate(fsm.AddOperator{Identity: testkey.ID("alice")})
		defer s.Operate(fsm.RemoveOperator{Identity: testkey.ID("alice")})
	}
	v := s.Start(w, c, place)
	s.Settle()
	if w.Has(StaysOpen) {
		v.IsOpen()
	} else {
		v.HasEnded(0, "")
	}
	return v
}

// Lines says numbered lines in #ops, of which the state keeps 20.
func (s *Scene) Lines(n int) (all []id.Event) {
	s.Operate(SettingTo(setting.LimitRoomMessages, 20))
	for i := range n {
		all = append(all, s.Says("bob", "ops", fmt.Sprint("line ", i, ".")))
	}
	return all
}

// Expire erases the messages of #ops up to an event from the archive.
func (s *Scene) Expire(through id.Event) {
	s.Must(s.World.Log.Archive.Write(archival.Batch{Erasures: []archival.Erasure{{Version: through, Place: "#ops", Through: through}}}, archival.Coverage{}))
}

// Program connects alice through moniker-json.
func (s *Scene) Program() *Program { return s.ProgramWith(botHello) }

// ProgramWith connects alice through moniker-json with the given hello.
func (s *Scene) ProgramWith(hello string) *Program {
	s.Helper()
	w := WayNamed("bot")
	w.First = hello
	p := &Program{Visit: s.Open(w, s.Connection(), "ops")}
	p.Hello = p.Gets("hello")
	if len(p.Hello.Requests) == 0 {
		s.Fatalf("the hello lists no requests: %s", p.Text())
	}
	return p
}

// Equal checks that two values are deeply equal.
func (s *Scene) Equal(what string, got, want any) {
	s.Helper()
	if !reflect.DeepEqual(got, want) {
		s.Errorf("%s: %+v, want %+v", what, got, want)
	}
}

// Archived reports whether the archive has a text.
func (s *Scene) Archived(text string) bool {
	q := archival.Query{Everywhere: true, Match: func(r *archival.Row) bool { return r.Text == text }}
	n, _ := q.Count(func(q archival.Query) (archival.Page, error) { return s.World.Log.Archive.Select(s.Context(), q) }, nil)
	return n > 0
}

// InScene runs f in virtual time.
func InScene(t *testing.T, f func(*Scene)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { f(NewScene(t, WayNamed("terminal"))) })
}

// Renew commits the read positions of all seats, and returns how far alice has read a room then.
func (s *Scene) Renew(name string) (at id.Event) {
	seats := s.World.Seats()
	for _, seat := range seats {
		c := fsm.Renew{Incarnation: seat.Node.Inc}
		s.World.N1.View(func(st *fsm.State) {
			inc, _ := st.Lease().Incarnation(c.Incarnation)
			c.Counter = inc.Counter + 1
		})
		c.Reads = seat.Positions()
		s.World.OK(0, c)
	}
	s.World.N1.View(func(st *fsm.State) {
		at = st.Rooms().ReadAt(room.Participant{Place: "#" + name, Who: testkey.ID("alice")})
	})
	return at
}

// Command runs a command of alice's, and lets it settle.
func (s *Scene) Command(line string) *Visit {
	v := s.Start(Way{Name: line, First: line}, s.Connection(), "")
	s.Settle()
	return v
}

// Kept returns the last messages of a room that the state keeps.
func (s *Scene) Kept(room string) []history.Message {
	return fsm.Query(s.World.N1.View, func(st *fsm.State) []history.Message { return st.History().Last("#"+room, 100) })
}

// Has checks the texts of #ops. A reply ends in ^ and the number of the message that it answers.
func (s *Scene) Has(want string) {
	s.Helper()
	var got []string
	number := map[id.Event]int{}
	for i, m := range s.Kept("ops") {
		number[m.ID] = i + 1
		if m.Answers != "" {
			m.Text += fmt.Sprint("^", number[m.ReplyTo])
		}
		for _, r := range m.Reactions {
			m.Text += " [" + r.Text + "]"
		}
		got = append(got, m.Text)
	}
	if all := strings.Join(got, " | "); all != want {
		s.Errorf("#ops has %q, want %q", all, want)
	}
}

// SettingTo returns the command that changes a setting.
func SettingTo(name setting.Name, value int64) fsm.Command {
	return fsm.SetSetting{Name: name, Value: value}
}

// MakeVault makes a private room of bob's, with a message and a topic.
func (s *Scene) MakeVault() {
	s.Joins("bob", "vault")
	s.As("bob", fsm.SetPrivate{Room: "#vault", On: true})
	s.As("bob", fsm.SetTopic{Room: "#vault", Text: "classified topic"})
	s.Says("bob", "vault", "classified message")
}

// The rate limit of the rules about it: a burst of lines, and then one line for each pause.
const (
	RuleBurst = 2
	RulePause = 20 * time.Second
	RuleReads = 5 // for each line
)

// LimitRate sets the rate limit, and waits until the budgets are full.
func (s *Scene) LimitRate() {
	s.Operate(SettingTo(setting.RateBurst, RuleBurst), SettingTo(setting.RateLines, int64(time.Minute/RulePause)),
		SettingTo(setting.LimitSessions, 100))
	s.Wait(RuleBurst * RulePause)
}

// Overflow says more in #ops than its history keeps, while n1 gets no events.
func (s *Scene) Overflow() {
	s.Operate(SettingTo(setting.LimitRoomMessages, 20))
	s.World.FallBehind()
	for n := range 30 {
		s.Says("bob", "ops", fmt.Sprint("line ", n))
	}
	s.World.CatchUp(fakecluster.BySnapshot)
	s.Settle()
}
