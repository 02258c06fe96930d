package push

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/chat/calls/push"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/host"
	"moniker/test/sim"
	"moniker/test/support/long"
)

// bug changes the wiring of a front end before it starts.
type bug func(config *host.Config, cluster *sim.Cluster, node *sim.Node)

// plantedBug is a bug with the rule that it must violate.
type plantedBug struct {
	name   string
	plant  bug
	breaks rule
}

func TestPlantedBugsAreFound(t *testing.T) {
	findBugs(t, simulateStorms, []plantedBug{
		{"no voter stands in", freezeReports, notPushed},
		{"every tenth push is lost", loseSomePushes, notPushed},
		{"calls have a lower priority", editPushes(`"priority":5`, `"priority":4`), notPushed},
		{"calls replace each other", editPushes(`"priority":5`, `"priority":5,"sequence_id":"a"`), silentPush},
		{"a failure stays on its node", freezeReports, notWarned},
		{"reports are half a minute late", delayReports, notWarned},
		{"a 429 is taken for success", misread(limits, accepts), notWarned},
		{"accepted pushes are taken for 429s", misread(accepts, limits), falseWarning},
		{"each push is sent twice", repeatPushes, tooOften},
		{"a 429 calls for a stand-in", misread(limits, forbids), wrongSender},
	})
}

// findBugs plays seeds for each bug until one shows it.
func findBugs(t *testing.T, simulate simulation, bugs []plantedBug) {
	long.Only(t, "it simulates a cluster for each bug")
	for _, c := range bugs {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			isFound := false
			for seed := uint64(1); seed <= lastFixedSeed && !isFound; seed++ {
				synctest.Test(t, func(t *testing.T) {
					o := simulate(&run{T: t, dice: newDice(seed, 0), plant: c.plant}, seed)
					o.judge()
					isFound = slices.ContainsFunc(o.violations, func(v violation) bool { return v.rule == c.breaks })
					t.Logf("seed %d: %d violations, found: %t", seed, len(o.violations), isFound)
				})
			}
			if !isFound {
				t.Errorf("no seed has the violation %q", c.breaks)
			}
		})
	}
}

func TestElectionAfterFailedPushIsFound(t *testing.T) {
	long.Only(t, "it simulates a cluster")
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &run{T: t, dice: newDice(1, 0), plant: withdrawOnFailure}
		nodes := startNodes(r)
		defer nodes.close()
		users := newChat(r, nodes, nil)
		nodes.setNtfy(refuses, nodes.awaitLeader())
		nodes.wait(patience)
		o := newOracle(users)
		o.judge()
		if !slices.ContainsFunc(o.violations, func(v violation) bool { return v.rule == needlessVote }) {
			t.Errorf("the violations are %v", o.violations)
		}
	})
}

// staleReports offers the report that its node had some time ago, or else its first one.
type staleReports struct {
	push.Reports
	age time.Duration
}

func (s staleReports) Offer(own func() pushstate.Report) {
	var mu sync.Mutex
	var past []change[pushstate.Report]
	s.Reports.Offer(func() pushstate.Report {
		now := own()
		mu.Lock()
		defer mu.Unlock()
		past = append(past, change[pushstate.Report]{time.Now(), now})
		for len(past) > 1 && time.Since(past[1].at) >= s.age {
			past = past[1:]
		}
		return past[0].value
	})
}

func freezeReports(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	c.Push.Reports = staleReports{c.Push.Reports, 24 * time.Hour}
}

func delayReports(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	c.Push.Reports = staleReports{c.Push.Reports, 30 * time.Second}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// sendFunc sends a push to ntfy.
type sendFunc func(body []byte) (*http.Response, error)

// interceptPushes hands each push to f. Other requests pass unchanged.
func interceptPushes(c *host.Config, f func(body []byte, send sendFunc) (*http.Response, error)) {
	next := c.Push.Transport
	c.Push.Transport = roundTripper(func(req *http.Request) (*http.Response, error) {
		if !isPush(req) {
			return next.RoundTrip(req)
		}
		defer req.Body.Close()
		body, err := io.ReadAll(req.Body)
		if err != nil {
			return nil, err
		}
		return f(body, func(body []byte) (*http.Response, error) {
			sent := req.Clone(req.Context())
			sent.Body = io.NopCloser(bytes.NewReader(body))
			return next.RoundTrip(sent)
		})
	})
}

func loseSomePushes(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	var pushes atomic.Int64
	interceptPushes(c, func(body []byte, send sendFunc) (*http.Response, error) {
		if pushes.Add(1)%10 == 0 {
			return response(accepts), nil
		}
		return send(body)
	})
}

// editPushes returns a bug that replaces a text in the JSON of each push.
func editPushes(text, with string) bug {
	return func(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
		interceptPushes(c, func(body []byte, send sendFunc) (*http.Response, error) {
			return send(bytes.Replace(body, []byte(text), []byte(with), 1))
		})
	}
}

func repeatPushes(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	interceptPushes(c, func(body []byte, send sendFunc) (*http.Response, error) {
		if _, err := send(body); err != nil {
			return nil, err
		}
		return send(body)
	})
}

// misread returns a bug that replaces one answer to pushes with another.
func misread(answer, as behaviour) bug {
	return func(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
		interceptPushes(c, func(body []byte, send sendFunc) (*http.Response, error) {
			got, err := send(body)
			if err == nil && got.StatusCode == answers[answer].status {
				return response(as), nil
			}
			return got, err
		})
	}
}

// withdrawOnFailure makes a node leave its peers when it cannot reach ntfy.
func withdrawOnFailure(c *host.Config, cluster *sim.Cluster, node *sim.Node) {
	next := c.Push.Transport
	c.Push.Transport = roundTripper(func(req *http.Request) (*http.Response, error) {
		got, err := next.RoundTrip(req)
		if err != nil {
			cluster.Isolate(node)
		}
		return got, err
	})
}
