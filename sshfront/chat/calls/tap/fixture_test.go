package tap_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fakentfy"
	"moniker/test/support/fronttest"
)

func TestMain(m *testing.M) { fakecluster.Main(m) }

// fixture has a leader that uses a stand-in for ntfy. alice, bob and carol are a team, and alice has push.
type fixture struct {
	*fronttest.Fixture
	ntfy   *fakentfy.InMemory
	server *fronttest.Server
	log    fake.Tape

	mu     sync.Mutex
	leader string
}

// withFixture runs a test in virtual time. The functions in setUp run before the node starts.
func withFixture(t *testing.T, test func(*fixture), setUp ...func(*fixture, *sshfront.Config)) {
	fronttest.WithFixture(t, func(base *fronttest.Fixture) {
		f := &fixture{Fixture: base, ntfy: fakentfy.NewInMemory(base.T), leader: "n1"}
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
		f.subscribe("alice")
		f.server = fronttest.StartServer(f.T, f.Cluster.N1, func(c *sshfront.Config) {
			c.Push.URL, c.Push.Token, c.Push.Transport = ntfyURL, token, f.ntfy
			c.Logger = hclog.New(&hclog.LoggerOptions{Output: &f.log, Level: hclog.Trace})
			c.Health = f.health
			for _, change := range setUp {
				change(f, c)
			}
		})
		f.WaitIdle()
		test(f)
		for _, secret := range []string{token, topic, "topic-of-"} {
			if log := f.log.String(); strings.Contains(log, secret) {
				f.Errorf("the log has %s:\n%s", secret, log)
			}
		}
	})
}

func (f *fixture) health() host.Health {
	f.mu.Lock()
	defer f.mu.Unlock()
	return host.Health{Leader: f.leader, State: host.Serving}
}

func (f *fixture) setLeader(name string) {
	f.mu.Lock()
	f.leader = name
	f.mu.Unlock()
	f.WaitIdle()
}

func (f *fixture) subscribe(name string) {
	f.ApplyAsUser(name, fsm.SetPush{Value: "on", Topic: "topic-of-" + name})
}

// call lets bob call a room.
func (f *fixture) call(room, text string) id.Event {
	return f.ApplyAsUser("bob", fsm.Post{Room: room, Text: text, Form: fsm.Here | fsm.Call})
}

// nextPush returns the only push of the next two minutes.
func (f *fixture) nextPush() push {
	f.Helper()
	f.Wait(2 * time.Minute)
	all := f.takePushes()
	if len(all) != 1 {
		f.Fatalf("the pushes are %+v, want one", all)
	}
	return all[0]
}

// hasButton reports whether the push of a new call has a button.
func (f *fixture) hasButton() bool {
	f.Helper()
	f.call("#ops", "outage")
	return len(f.nextPush().Actions) > 0
}

// tap does what the apps do for the button of a push.
func (f *fixture) tap(p push) {
	f.Helper()
	if len(p.Actions) != 1 {
		f.Fatalf("the push %+v has no button", p)
	}
	request, err := http.NewRequest(http.MethodPost, p.Actions[0].URL, strings.NewReader(p.Actions[0].Body))
	f.Must(err)
	response, err := f.ntfy.RoundTrip(request)
	f.Must(err)
	response.Body.Close()
	f.AssertEqual("status of the tap", response.StatusCode, http.StatusOK)
	f.WaitIdle()
}

// assertComing checks the taps that were posted, each as "NICK PLACE", in sorted order.
func (f *fixture) assertComing(want ...string) {
	f.Helper()
	var got []string
	events, _, _ := f.Cluster.Events.Next(0, 1<<30)
	for _, e := range events {
		switch {
		case e.Kind != turn.Said || e.Text != "is coming":
		case e.To != "":
			got = append(got, e.Nick+" @"+e.ToNick)
		default:
			got = append(got, e.Nick+" "+e.Place)
		}
	}
	slices.Sort(got)
	f.AssertEqual("coming", fmt.Sprintf("%q", got), fmt.Sprintf("%q", want))
}

func (f *fixture) assertLogged(text string) {
	f.Helper()
	if log := f.log.String(); !strings.Contains(log, text) {
		f.Errorf("the log lacks %q:\n%s", text, log)
	}
}

func (f *fixture) applied() id.Index { return fsm.Query(f.Cluster.N1.View, (*fsm.State).Applied) }

// mint returns the ticket that a user can compute from their own push address.
func mint(name string, calls ...id.Event) string {
	var ids []string
	for _, call := range calls {
		ids = append(ids, record.ID(call).String())
	}
	list := strings.Join(ids, ",")
	mac := hmac.New(sha256.New, []byte("topic-of-"+name))
	io.WriteString(mac, list)
	return fmt.Sprintf("%s %x", list, mac.Sum(nil)[:16])
}
