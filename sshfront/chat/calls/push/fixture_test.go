package push_test

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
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
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestMain(m *testing.M) { fakecluster.Main(m) }

const token = "tk_secret"

// request records one HTTP request to the stand-in for ntfy.
type request struct {
	*http.Request
	at     time.Duration     // since the start of the test
	fields map[string]string // numbers are formatted
}

// fixture has a leader that pushes to a stand-in for ntfy. alice is offline, and has "push text".
type fixture struct {
	*fronttest.Fixture
	server *fronttest.Server
	log    fake.Tape
	began  time.Time

	mu       sync.Mutex
	health   host.Health
	others   map[string]pushstate.Report // the reports of the other voters
	own      func() pushstate.Report
	handler  func(http.ResponseWriter, request)
	requests []request // the pushes

	checkHandler func(http.ResponseWriter, request)
	checks       []request
	refreshes    atomic.Int64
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

func withFixture(t *testing.T, test func(*fixture)) {
	fronttest.WithFixture(t, func(base *fronttest.Fixture) {
		f := &fixture{Fixture: base, began: time.Now()}
		f.setHealth("n1", host.Serving)
		f.server = fronttest.StartServer(f.T, f.Cluster.N1, func(c *sshfront.Config) {
			c.Push.URL, c.Push.Token, c.Push.Transport = "https://ntfy.example.org", token, f
			c.Push.Reports = f
			c.Logger = hclog.New(&hclog.LoggerOptions{Output: &f.log, Level: hclog.Trace})
			c.Health = func() host.Health {
				f.mu.Lock()
				defer f.mu.Unlock()
				return f.health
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

// answerWith sets how ntfy answers. A push is accepted if the handler is nil or sends nothing.
func (f *fixture) answerWith(handler func(http.ResponseWriter, request)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.handler = handler
}

// answerAllWith sets how ntfy answers both pushes and checks.
func (f *fixture) answerAllWith(handler func(http.ResponseWriter, request)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.handler = handler
	f.checkHandler = handler
}

func hang(_ http.ResponseWriter, r request) { <-r.Context().Done() }

func delayBy(d time.Duration) func(http.ResponseWriter, request) {
	return func(http.ResponseWriter, request) { <-time.After(d) }
}

// refuseWith answers with a web page that quotes the secrets of the request.
func refuseWith(status int) func(http.ResponseWriter, request) {
	return func(w http.ResponseWriter, r request) {
		w.Header().Set("Location", "https://elsewhere.example.org/")
		w.WriteHeader(status)
		io.WriteString(w, "<p>"+r.fields["topic"]+r.Header.Get("Authorization"))
	}
}

// denyWith answers as ntfy does if it refuses the token or the topic.
func denyWith(status int) func(http.ResponseWriter, request) {
	return func(w http.ResponseWriter, _ request) {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"code":%d01,"http":%[1]d}`, status)
	}
}

// receive records a push or a check, and returns its handler.
func (f *fixture) receive(r request) func(http.ResponseWriter, request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.Method == http.MethodGet {
		f.checks = append(f.checks, r)
		return f.checkHandler
	}
	var fields map[string]any
	if err := json.NewDecoder(r.Body).Decode(&fields); err != nil {
		f.Error(err)
	}
	for name, value := range fields {
		r.fields[name] = fmt.Sprint(value)
	}
	f.requests = append(f.requests, r)
	return f.handler
}

func (f *fixture) RoundTrip(raw *http.Request) (*http.Response, error) {
	r := request{Request: raw, at: time.Since(f.began), fields: map[string]string{}}
	if strings.HasPrefix(raw.URL.Path, "/answers-") { // Package tap tests the button.
		return &http.Response{StatusCode: http.StatusForbidden, Body: http.NoBody}, nil
	}
	w := httptest.NewRecorder()
	if handler := f.receive(r); handler != nil {
		handler(w, r)
	}
	if err := raw.Context().Err(); err != nil {
		return nil, err
	}
	if w.Code == http.StatusOK && w.Body.Len() == 0 && !w.Flushed {
		w.WriteString(`{"id":"sPs71M8A2T"}`)
	}
	return w.Result(), nil
}

// checksWithin waits, and returns the checks since its last call.
func (f *fixture) checksWithin(d time.Duration) []request {
	f.Wait(d)
	f.mu.Lock()
	defer f.mu.Unlock()
	all := f.checks
	f.checks = nil
	return all
}

// requestsWithin waits, and returns the pushes since its last call.
func (f *fixture) requestsWithin(d time.Duration) []request {
	f.Wait(d)
	f.mu.Lock()
	defer f.mu.Unlock()
	all := f.requests
	f.requests = nil
	return all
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
		gaps = append(gaps, all[i].at-all[i-1].at)
	}
	return fmt.Sprint(gaps)
}

// markRead advances alice's read position.
func (f *fixture) markRead(place string, at id.Event) {
	s, _ := f.Attach("alice")
	f.ApplyAdmin(fsm.Detach{Session: s, Reads: []fsm.Position{{Session: s.Number, Place: place, At: at}}})
}
