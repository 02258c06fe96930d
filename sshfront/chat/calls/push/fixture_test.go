package push_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fakentfy"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestMain(m *testing.M) { fakecluster.Main(m) }

const token = "tk_secret"

// request is a check or a push.
type request struct {
	fakentfy.Request
	fields map[string]string // of a push
}

// ownHeaders returns the headers without those that net/http adds.
func (r request) ownHeaders() http.Header {
	own := r.Header.Clone()
	for _, name := range []string{"Accept-Encoding", "Content-Length", "User-Agent"} {
		own.Del(name)
	}
	return own
}

// fixture has a leader that pushes to a stand-in for ntfy. alice is offline, and has "push text".
type fixture struct {
	*fronttest.Fixture
	server    *fronttest.Server
	ntfy      *fakentfy.InMemory
	log       fake.Tape
	refreshes atomic.Int64

	mu     sync.Mutex
	health host.Health
	others map[string]pushstate.Report // the reports of the other voters
	own    func() pushstate.Report
}

// Offer, OfVoters and Refresh implement push.Reports.
func (f *fixture) Offer(own func() pushstate.Report) { f.own = own }
func (f *fixture) Refresh()                          { f.refreshes.Add(1) }

func (f *fixture) OfVoters() map[string]pushstate.Report {
	all := map[string]pushstate.Report{"n1": f.own()}
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.Copy(all, f.others)
	return all
}

// setOther sets the report of the voter n2.
func (f *fixture) setOther(s pushstate.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.others = map[string]pushstate.Report{"n2": {State: s}}
}

// withFixture runs a test in virtual time. The functions in configure run before the node starts.
func withFixture(t *testing.T, test func(*fixture), configure ...func(*sshfront.Config)) {
	fronttest.WithFixture(t, func(base *fronttest.Fixture) {
		f := &fixture{Fixture: base, ntfy: fakentfy.NewInMemory(base.T)}
		f.ntfy.SetFault(fakentfy.Deny(http.StatusForbidden), fakentfy.Subscription) // Package tap tests the button.
		f.setHealth("n1", host.Serving)
		f.server = fronttest.StartServer(f.T, f.Cluster.N1, func(c *sshfront.Config) {
			c.Push.URL, c.Push.Token, c.Push.Transport = "https://ntfy.example.org", token, f.ntfy
			c.Push.Reports = f
			c.Logger = hclog.New(&hclog.LoggerOptions{Output: &f.log, Level: hclog.Trace})
			c.Health = func() host.Health {
				f.mu.Lock()
				defer f.mu.Unlock()
				return f.health
			}
			for _, change := range configure {
				change(c)
			}
		})
		f.subscribe("alice", "text")
		f.WaitIdle()
		test(f)
		if log := f.log.String(); strings.Contains(log, token) || strings.Contains(log, "topic-of-") {
			f.Errorf("the log has a secret:\n%s", log)
		}
	})
}

func (f *fixture) subscribe(name, value string) {
	f.ApplyAdmin(fsm.ReserveNick{Nick: fake.Name(name), Owner: testkey.ID(name)})
	f.ApplyAsUser(name, fsm.SetPush{Value: value, Topic: "topic-of-" + name})
}

func (f *fixture) setHealth(leader string, s host.HealthState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.health = host.Health{Leader: leader, State: s}
}

// answerWith sets the fault of pushes.
func (f *fixture) answerWith(fault fakentfy.Fault) { f.ntfy.SetFault(fault, fakentfy.Push) }

// answerAllWith sets the fault of both pushes and checks.
func (f *fixture) answerAllWith(fault fakentfy.Fault) {
	f.ntfy.SetFault(fault, fakentfy.Push, fakentfy.Check)
}

// checksWithin waits, and returns the checks since its last call.
func (f *fixture) checksWithin(d time.Duration) (all []request) {
	f.Wait(d)
	for _, r := range f.ntfy.Take(fakentfy.Check) {
		all = append(all, request{Request: r})
	}
	return all
}

// requestsWithin waits, and returns the pushes since its last call.
func (f *fixture) requestsWithin(d time.Duration) (all []request) {
	f.Wait(d)
	for _, r := range f.ntfy.Take(fakentfy.Push) {
		all = append(all, request{r, f.fieldsOf(r)})
	}
	return all
}

// fieldsOf returns the fields of a push, with formatted numbers.
func (f *fixture) fieldsOf(r fakentfy.Request) map[string]string {
	var values map[string]any
	if err := json.Unmarshal(r.Content, &values); err != nil {
		f.Error(err)
	}
	fields := map[string]string{}
	for name, value := range values {
		fields[name] = fmt.Sprint(value)
	}
	return fields
}

func (f *fixture) expectWithin(d time.Duration, want ...string) {
	f.Helper()
	var got []string
	for _, r := range f.requestsWithin(d) {
		got = append(got, r.fields["message"])
	}
	f.AssertEqual("pushes", fmt.Sprintf("%q", got), fmt.Sprintf("%q", want))
}

// intervals formats the times between requests.
func intervals(all []request) string {
	var gaps []time.Duration
	for i := 1; i < len(all); i++ {
		gaps = append(gaps, all[i].At.Sub(all[i-1].At))
	}
	return fmt.Sprint(gaps)
}

// markRead advances alice's read position.
func (f *fixture) markRead(place string, at id.Event) {
	s, _ := f.Attach("alice")
	f.ApplyAdmin(fsm.Detach{Session: s, Reads: []fsm.Position{{Session: s.Number, Place: place, At: at}}})
}
