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
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/testkey"
)

// Fixture is a test setup in virtual time. alice connects to n1 through the interface under test, and bob and carol
// are on n2. All three are in #ops and #spare, where bob is the room operator.
type Fixture struct {
	*testing.T
	Interface     Interface
	Cluster       *fakecluster.Cluster
	Srv           *sshfront.Server
	log           fake.Tape
	network       *fake.Listener
	EarlyEvent    id.Event                  // an event that precedes all activity in the rooms
	Guest         bool                      // alice connects without a key
	Signer        ssh.Signer                // the key that alice's clients offer
	User          string                    // the user name that alice's clients send; "" means alice
	Wrap          func(net.Conn) net.Conn   // wraps alice's connections; may be nil
	quorumLostAt  atomic.Pointer[time.Time] // when n1 lost its quorum; nil while n1 has a quorum
	Starting      atomic.Bool               // n1 is still starting and has not served clients yet
	Removed       atomic.Bool               // n1 has learned that it is no longer a member
	requests      int
	OtherSessions map[string]id.Session // bob's and carol's sessions, by nickname
}

// AliceAddress is the source address of all connections in a Fixture.
const AliceAddress = "192.0.2.7"

// NewFixture creates a Fixture and starts its server. The caller must run in virtual time.
func NewFixture(t *testing.T, iface Interface) *Fixture {
	return newConfiguredFixture(t, iface, func(*sshfront.Config) {})
}

func newConfiguredFixture(t *testing.T, iface Interface, configure func(*sshfront.Config)) *Fixture {
	s := &Fixture{T: t, Interface: iface, Cluster: fakecluster.NewLagging(t), network: fake.Listen(), Signer: testkey.Signer("alice")}
	s.Cluster.AdvanceAndRenew(id.Second) // the state treats time zero as "never"
	bob, _ := s.Attach("bob")
	carol, old := s.Attach("carol")
	s.OtherSessions, s.EarlyEvent = map[string]id.Session{"bob": bob, "carol": carol}, old
	for _, name := range []string{"bob", "carol", "alice"} {
		s.JoinRoom(name, "ops")
		s.JoinRoom(name, "spare")
	}
	s.Srv = StartServerOnListener(t, s.network, s.Cluster.N1, func(c *sshfront.Config) {
		c.Health, c.Logger = s.health, hclog.New(&hclog.LoggerOptions{Output: &s.log})
		c.Admin = func(ctx context.Context, _ sshfront.AdminRequest) int {
			<-ctx.Done()
			return 0
		}
		configure(c)
	}).Srv
	return s
}

// AssertLogged checks that the log matches a regular expression.
func (f *Fixture) AssertLogged(want string) {
	f.Helper()
	if got := f.log.String(); !regexp.MustCompile(want).MatchString(got) {
		f.Errorf("the log does not match %s:\n%s", want, got)
	}
}

func (f *Fixture) health() host.Health {
	if f.Removed.Load() {
		return host.Health{State: host.Lost, Removed: true}
	}
	if f.Starting.Load() {
		return host.Health{State: host.Starting}
	}
	if since := f.quorumLostAt.Load(); since != nil {
		return host.Health{State: host.Waiting, For: time.Since(*since), Away: time.Since(*since)}
	}
	return host.Health{State: host.Serving}
}

// SetQuorum makes n1 lose or regain its quorum.
func (f *Fixture) SetQuorum(has bool) {
	if now := time.Now(); has {
		f.quorumLostAt.Store(nil)
		f.Cluster.ResumeCommits()
	} else {
		f.quorumLostAt.Store(&now)
		f.Cluster.PauseCommits()
	}
	seats := f.Cluster.Seats()
	for _, seat := range seats {
		seat.Wake()
	}
	f.Wait(3 * time.Second)
}

// Wait advances virtual time by d, and returns once all goroutines are blocked.
func (f *Fixture) Wait(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// WaitIdle waits one virtual second, so that all work without a long delay completes.
func (f *Fixture) WaitIdle() { f.Wait(time.Second) }

// ApplyAdmin commits admin commands, and fails the test if one is refused.
func (f *Fixture) ApplyAdmin(commands ...fsm.Command) {
	f.Helper()
	for _, c := range commands {
		f.Cluster.MustApply(f.Cluster.N2.Inc, c)
	}
}

// Attach gives a user a session on n2.
func (f *Fixture) Attach(name string) (id.Session, id.Event) {
	f.Helper()
	f.Cluster.N2.LastSession++
	sid := id.Session{Incarnation: f.Cluster.N2.Inc, Number: f.Cluster.N2.LastSession}
	return sid, f.Cluster.MustApply(f.Cluster.N2.Inc, fsm.Attach{Session: sid, Identity: testkey.ID(name), Nick: fake.Name(name)}).Event
}

// ApplyAsUser commits a command through n2 on behalf of a user. A user who has no session on n2, such as alice, gets
// a temporary session.
func (f *Fixture) ApplyAsUser(name string, c interface {
	By(id.Session, id.Token) fsm.Command
}) id.Event {
	f.Helper()
	sid, here := f.OtherSessions[name]
	if !here {
		sid, _ = f.Attach(name)
		defer f.ApplyAdmin(fsm.Detach{Session: sid})
	}
	return f.Cluster.MustApply(f.Cluster.N2.Inc, f.AddMentionIfNeeded(c.By(sid, f.Cluster.NickStatus(fake.Name(name).Key).Token))).Event
}

// AddMentionIfNeeded appends a mention of alice to a post or edit if the interface under test shows only mentions.
func (f *Fixture) AddMentionIfNeeded(c fsm.Command) fsm.Command {
	if !f.Interface.HasAbilities(OnlyMentions) {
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

// JoinRoom makes a user join a room through n2.
func (f *Fixture) JoinRoom(name, room string) {
	f.Helper()
	f.ApplyAsUser(name, fsm.Join{Room: "#" + room, Skeletons: fake.Name(room).Skeletons})
}

// Post posts a user's message through n2, and returns its ID.
func (f *Fixture) Post(name, room, text string) id.Event {
	f.Helper()
	return f.ApplyAsUser(name, fsm.Post{Room: "#" + room, Text: text})
}

// Sessions returns the sessions on n1.
func (f *Fixture) Sessions() (all []lease.Session) {
	f.Cluster.N1.View(func(st *fsm.State) { all = st.Lease().Sessions() })
	return slices.DeleteFunc(all, func(l lease.Session) bool { return l.ID.Incarnation != f.Cluster.N1.Inc })
}

// TextsPostedByAlice returns the texts of alice's messages in a room.
func (f *Fixture) TextsPostedByAlice(room string) (texts []string) {
	events, _, _ := f.Cluster.Events.Next(0, 1<<20)
	for _, e := range events {
		if shown, is := record.OfEvent(&e, testkey.ID("alice")); is && shown.Event == record.Message && e.Place == "#"+room && shown.Nick == "alice" {
			texts = append(texts, e.Text)
		}
	}
	return texts
}

// IsAliceInRoom reports whether alice is a member of a room.
func (f *Fixture) IsAliceInRoom(room string) bool {
	return fsm.Query(f.Cluster.N1.View, func(st *fsm.State) bool { return st.Rooms().In("#"+room, testkey.ID("alice")) })
}

// Dial connects alice to n1.
func (f *Fixture) Dial() (*ssh.Client, error) {
	auth := ssh.PublicKeys(f.Signer)
	if f.Guest {
		auth = ssh.KeyboardInteractive(func(string, string, []string, []bool) ([]string, error) { return nil, nil })
	}
	var nc net.Conn
	nc, err := f.network.Dial(netip.MustParseAddr(AliceAddress))
	if err != nil {
		return nil, err
	}
	if f.Wrap != nil {
		nc = f.Wrap(nc)
	}
	return testkey.Handshake(nc, testkey.ClientConfig(cmp.Or(f.User, "alice"), auth))
}

// MustDial returns a new connection for alice, which is closed when the test ends.
func (f *Fixture) MustDial() *ssh.Client {
	f.Helper()
	c, err := f.Dial()
	f.Must(err)
	f.Cleanup(func() { c.Close() })
	return c
}

// Must ends the test if err is not nil.
func (f *Fixture) Must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// Start starts a client of the given interface on a connection, without waiting for the result.
func (f *Fixture) Start(w Interface, c *ssh.Client, place string) *Client {
	v := &Client{Fixture: f, Interface: w, place: place}
	if first := v.ExpandTemplate(w.First, "spare"); w.Connect == nil {
		v.OpenChannel(c, execRequest(first))
	} else {
		w.Connect(v, c)
		v.Input(first + "\n")
	}
	return v
}

// TryOpen starts a client of the interface under test in a place, and waits until the server is idle. A refusal does
// not fail the test.
func (f *Fixture) TryOpen(place string) *Client {
	v := f.Start(f.Interface, f.MustDial(), place)
	f.WaitIdle()
	return v
}

// PrepareClient returns a client that is ready for requests. For a one-shot interface, it does not connect until the
// first request.
func (f *Fixture) PrepareClient(w Interface, place string) *Client {
	if !w.HasAbilities(StaysOpen) {
		return &Client{Fixture: f, Interface: w, place: place}
	}
	v := f.Start(w, f.MustDial(), place)
	f.WaitIdle()
	return v
}

// Open starts a client of the given interface, and fails the test if the client is refused. If the interface is only
// for operators, alice is made an operator just while the client starts.
func (f *Fixture) Open(w Interface, c *ssh.Client, place string) *Client {
	f.Helper()
	if w.HasAbilities(ForOperators) {
		f.ApplyAdmin(fsm.AddOperator{Identity: testkey.ID("alice")})
		defer f.ApplyAdmin(fsm.RemoveOperator{Identity: testkey.ID("alice")})
	}
	v := f.Start(w, c, place)
	f.WaitIdle()
	if w.HasAbilities(StaysOpen) {
		v.AssertRunning()
	} else {
		v.AssertExited(0, "")
	}
	return v
}

// PostNumberedLines posts n numbered lines in #ops, and limits each room's in-memory history to 20 messages.
func (f *Fixture) PostNumberedLines(n int) (all []id.Event) {
	f.ApplyAdmin(SettingCommand(setting.LimitRoomMessages, 20))
	for i := range n {
		all = append(all, f.Post("bob", "ops", fmt.Sprint("line ", i, ".")))
	}
	return all
}

// ExpireArchivedMessages erases the archived messages of #ops up to and including the given event.
func (f *Fixture) ExpireArchivedMessages(through id.Event) {
	f.Must(f.Cluster.Log.Archive.Write(archival.Batch{Erasures: []archival.Erasure{{Version: through, Place: "#ops", Through: through}}}, archival.Coverage{}))
}

// OpenJSONClient connects alice through moniker-json.
func (f *Fixture) OpenJSONClient() *JSONClient { return f.OpenJSONClientWithHello(botHello) }

// OpenJSONClientWithHello connects alice through moniker-json with the given hello.
func (f *Fixture) OpenJSONClientWithHello(hello string) *JSONClient {
	f.Helper()
	w := InterfaceByName("bot")
	w.First = hello
	p := &JSONClient{Client: f.Open(w, f.MustDial(), "ops")}
	p.Hello = p.ExpectEvent("hello")
	if len(p.Hello.Requests) == 0 {
		f.Fatalf("the hello lists no requests: %s", p.Text())
	}
	return p
}

// AssertEqual checks that two values are deeply equal.
func (f *Fixture) AssertEqual(what string, got, want any) {
	f.Helper()
	if !reflect.DeepEqual(got, want) {
		f.Errorf("%s: %+v, want %+v", what, got, want)
	}
}

// IsArchived reports whether the archive has a text.
func (f *Fixture) IsArchived(text string) bool {
	q := archival.Query{Everywhere: true, Match: func(r *archival.Row) bool { return r.Text == text }}
	n, _ := q.Count(func(q archival.Query) (archival.Page, error) { return f.Cluster.Log.Archive.Select(f.Context(), q) }, nil)
	return n > 0
}

// WithFixture runs f with a new Fixture, in virtual time.
func WithFixture(t *testing.T, f func(*Fixture)) {
	WithConfiguredFixture(t, func(*sshfront.Config) {}, f)
}

// WithConfiguredFixture runs a parallel test in virtual time, with a Fixture whose server has an edited configuration.
func WithConfiguredFixture(t *testing.T, configure func(*sshfront.Config), f func(*Fixture)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { f(newConfiguredFixture(t, InterfaceByName("terminal"), configure)) })
}

// CommitReadPositions commits the read positions of all seats, and returns alice's resulting position in a room.
func (f *Fixture) CommitReadPositions(name string) (at id.Event) {
	seats := f.Cluster.Seats()
	for _, seat := range seats {
		c := fsm.Renew{Incarnation: seat.Node.Inc}
		f.Cluster.N1.View(func(st *fsm.State) {
			inc, _ := st.Lease().Incarnation(c.Incarnation)
			c.Counter = inc.Counter + 1
		})
		c.Reads = seat.ReadPositions()
		f.Cluster.MustApply(0, c)
	}
	f.Cluster.N1.View(func(st *fsm.State) {
		at = st.Rooms().ReadAt(room.Participant{Place: "#" + name, Who: testkey.ID("alice")})
	})
	return at
}

// RunCommand runs an exec command as alice, and waits until the server is idle.
func (f *Fixture) RunCommand(line string) *Client {
	v := f.Start(Interface{Name: line, First: line}, f.MustDial(), "")
	f.WaitIdle()
	return v
}

// InMemoryMessages returns up to 100 of a room's latest messages from the in-memory history.
func (f *Fixture) InMemoryMessages(room string) []history.Message {
	return fsm.Query(f.Cluster.N1.View, func(st *fsm.State) []history.Message { return st.History().Last("#"+room, 100) })
}

// AssertOpsRoomHistory checks the message texts in #ops, joined by " | ". A reply is suffixed with ^ and the number of
// the message that it replies to.
func (f *Fixture) AssertOpsRoomHistory(want string) {
	f.Helper()
	var got []string
	number := map[id.Event]int{}
	for i, m := range f.InMemoryMessages("ops") {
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
		f.Errorf("#ops has %q, want %q", all, want)
	}
}

// SettingCommand returns the command that changes a setting.
func SettingCommand(name setting.Name, value int64) fsm.Command {
	return fsm.SetSetting{Name: name, Value: value}
}

// CreateVaultRoom creates bob's private room #vault, with a message and a topic.
func (f *Fixture) CreateVaultRoom() {
	f.JoinRoom("bob", "vault")
	f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#vault", On: true})
	f.ApplyAsUser("bob", fsm.SetTopic{Room: "#vault", Text: "classified topic"})
	f.Post("bob", "vault", "classified message")
}

// These constants describe the rate limit that LimitRate sets: a burst of RateBurst lines, and then one line per
// RateInterval.
const (
	RateBurst    = 2
	RateInterval = 20 * time.Second
	ReadsPerLine = 5 // the read rate limit as a multiple of the line rate limit
)

// LimitRate sets a low rate limit, and waits until the token buckets are full.
func (f *Fixture) LimitRate() {
	f.ApplyAdmin(SettingCommand(setting.RateBurst, RateBurst), SettingCommand(setting.RateLines, int64(time.Minute/RateInterval)),
		SettingCommand(setting.LimitSessions, 100))
	f.Wait(RateBurst * RateInterval)
}

// OverflowHistory posts more messages in #ops than the in-memory history holds, while n1 receives no events.
func (f *Fixture) OverflowHistory() {
	f.ApplyAdmin(SettingCommand(setting.LimitRoomMessages, 20))
	f.Cluster.FallBehind()
	for n := range 30 {
		f.Post("bob", "ops", fmt.Sprint("line ", n))
	}
	f.Cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
	f.WaitIdle()
}
