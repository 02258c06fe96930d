package verdict

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/support/ledger"
)

// The users of exampleRun. alice owns the nickname nova, and bob tries to claim it.
const (
	alice = "SHA256:alice"
	bob   = "SHA256:bob"
)

func secs(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// exampleRun returns a small run in which every invariant holds. The tests modify it to violate invariants.
//
//	 1 s  alice logs in as nova through n1, with token 5
//	 2 s  bob is refused nova and logs in as bob
//	 5 s  alice loses her network (keepalive timeout 9 s, so her session ends by 17 s; grace 5 s)
//	 8 s  bob is refused nova, which is held; at 15 s it is in its grace period
//	20 s  alice logs in as alice, disconnects and reconnects immediately
//	21 s  bob is granted nova, with token 9
//	30 s  the leader n1 is killed; it is restarted at 40 s
//	45 s  the clients leave
func exampleRun() *record.Run {
	r := &record.Run{
		Seed: 1, TTL: secs(10), Grace: secs(5), KeepaliveTimeout: secs(9), Took: secs(70),
		End: record.FinalState{
			Applied: map[string]uint64{"n1": 900, "n2": 900, "n3": 900}, Digest: map[string]string{"n1": "d", "n2": "d", "n3": "d"},
			Sessions: map[string]int{"n1": 0, "n2": 0, "n3": 0},
			Views:    map[string]record.NodeView{}, Configurations: map[string][]record.Configuration{},
		},
	}
	for i := range 70 {
		s := record.Sample{
			At: secs(float64(i)), Leader: "n1", Accepted: 1,
			Files: map[string]int{"n1": 40, "n2": 40, "n3": 40}, Goroutines: map[string]int{"n1": 90, "n2": 90, "n3": 90},
		}
		s.Views = map[string]record.NodeView{}
		s.Indexes = map[string]record.RaftIndexes{"n2": {Applied: uint64(10 * i), Last: uint64(10 * i)}}
		for _, n := range []string{"n1", "n2", "n3"} {
			s.Views[n] = record.NodeView{Applied: uint64(10 * i), Voters: []string{"n1", "n2", "n3"}}
		}
		if i >= 30 {
			s.Leader = "n2"
		}
		r.Samples = append(r.Samples, s)
	}
	for _, n := range []string{"n1", "n2", "n3"} {
		r.End.Views[n] = record.NodeView{Applied: 900, Voters: []string{"n1", "n2", "n3"}}
		r.End.Configurations[n] = []record.Configuration{voterConfiguration(1, 4, "n1", "n2"), voterConfiguration(5, 900, "n1", "n2", "n3")}
	}
	r.Probes = []record.StatusProbe{{From: secs(50), First: record.ProbeRound{Passed: []string{"n1", "n2", "n3"}}}}
	r.ProgressChecks = []record.ProgressCheck{{What: "n1 is killed", From: secs(30), Nodes: []string{"n2", "n3"}, Took: map[string]time.Duration{"n2": secs(1), "n3": secs(1.1)}}}
	op := func(client, session int, kind, name string, call, ret float64, outcome record.Outcome, more ...func(*record.Op)) {
		who := map[int]string{0: "operator", 1: alice, 2: bob}[client]
		o := record.Op{
			ID: len(r.Ops) + 1, Client: client, Session: session, Identity: who, Kind: kind, Name: name, Node: "n1",
			Call: secs(call), Return: secs(ret), Outcome: outcome,
		}
		if client == 2 {
			o.Node = "n2"
		}
		if kind == record.Claim {
			o.Began = secs(call - 0.1)
		}
		for _, m := range more {
			m(&o)
		}
		r.Ops = append(r.Ops, o)
	}
	owner := func(who, state, token string) func(*record.Op) {
		return func(o *record.Op) { o.Owner, o.State, o.Token = who, state, token }
	}
	text := func(t string) func(*record.Op) {
		return func(o *record.Op) { o.Text, o.Place = t, "#lobby" }
	}
	reason := func(w string, proof float64) func(*record.Op) {
		return func(o *record.Op) { o.Reason, o.LastAcked = w, secs(proof) }
	}
	op(1, 1, record.Claim, "nova", 1, 1.1, record.OK)
	op(0, 0, record.Read, "nova", 1.2, 1.3, record.OK, owner(alice, "held", "5"))
	op(2, 1, record.Claim, "nova", 2, 2.1, record.Refused, owner(alice, "held", ""))
	op(2, 2, record.Claim, "bob", 2.5, 2.6, record.OK)
	op(0, 0, record.Read, "bob", 2.7, 2.8, record.OK, owner(bob, "held", "6"))
	op(1, 1, record.Post, "nova", 3, 3.1, record.OK, text("a1"))
	op(2, 2, record.Post, "bob", 4, 4.1, record.OK, text("b1"))
	op(1, 1, record.Drop, "nova", 5, 32, record.OK, reason(record.Silent, 4.5))
	op(2, 3, record.Claim, "nova", 8, 8.1, record.Refused, owner(alice, "held", ""))
	op(2, 2, record.Direct, "nova", 9, 9.1, record.OK, text("b2"))
	op(2, 4, record.Claim, "nova", 15, 15.1, record.Refused, owner(alice, "grace", ""))
	op(2, 2, record.Post, "bob", 16, 16.1, record.OK, text("b3"))
	op(1, 2, record.Claim, "alice", 20, 20.1, record.OK)
	op(0, 0, record.Read, "alice", 20.2, 20.3, record.OK, owner(alice, "held", "8"))
	op(1, 2, record.Drop, "alice", 20.5, 20.6, record.OK, reason(record.Closed, 20.4))
	op(1, 3, record.Claim, "alice", 20.8, 20.9, record.OK)
	op(2, 5, record.Claim, "nova", 21, 21.1, record.OK)
	op(0, 0, record.Read, "nova", 22, 22.1, record.OK, owner(bob, "held", "9"))
	op(2, 5, record.Post, "nova", 23, 23.1, record.OK, text("b4"))
	op(1, 3, record.Post, "alice", 29, 29.1, record.OK, text("a2"))
	op(1, 3, record.Drop, "alice", 30, 30.1, record.OK, reason(record.Ended, 29))
	op(1, 4, record.Claim, "alice", 30.5, 31.2, record.OK)
	op(1, 4, record.Post, "alice", 31.3, 31.4, record.OK, text("a3"))
	op(2, 5, record.Post, "nova", 44, 44.1, record.OK, text("b5"))
	op(2, 5, record.Quit, "nova", 45, 45.1, record.OK)
	op(2, 2, record.Quit, "bob", 45, 45.1, record.OK)
	op(1, 4, record.Quit, "alice", 50, 50.1, record.OK)
	op(0, 0, record.Read, "nova", 51, 51.1, record.OK, owner("", "", ""))

	line := func(client, session int, seconds float64, text string, old, below bool) {
		from := map[byte]string{'a': "alice", 'b': "bob"}[text[0]]
		if text == "a1" || text == "b4" || text == "b5" {
			from = "nova"
		}
		place := "#lobby"
		if text == "b2" {
			place = "@nova"
		}
		r.Lines = append(r.Lines, record.ScreenMessage{
			Client: client, Session: session, At: secs(seconds), Place: place, From: from, Text: text, IsHistory: old, BelowMarker: below, RoomEntries: 1,
		})
	}
	line(1, 1, 3.1, "a1", false, false)
	line(2, 2, 3.1, "a1", false, false)
	line(1, 1, 4.1, "b1", false, false)
	line(2, 2, 4.1, "b1", false, false)
	line(2, 2, 9.1, "b2", false, false)
	line(2, 2, 16.1, "b3", false, false)
	for _, session := range []int{2, 3} {
		line(1, session, 20.1, "a1", true, false)
		line(1, session, 20.1, "b1", true, false)
		line(1, session, 20.1, "b2", true, true)
		line(1, session, 20.1, "b3", true, true)
	}
	for _, t := range []string{"a1", "b1", "b2", "b3"} {
		line(2, 5, 21.1, t, true, false)
	}
	line(1, 3, 23.1, "b4", false, false)
	line(2, 2, 23.1, "b4", false, false)
	line(2, 5, 23.1, "b4", false, false)
	line(1, 3, 29.1, "a2", false, false)
	line(2, 2, 29.1, "a2", false, false)
	line(2, 5, 29.1, "a2", false, false)
	for _, t := range []string{"a1", "b1", "b2", "b3", "b4"} {
		line(1, 4, 31.2, t, true, false)
	}
	line(1, 4, 31.2, "a2", true, true)
	for _, t := range []string{"a3", "b5"} {
		when := map[string]float64{"a3": 31.4, "b5": 44.1}[t]
		line(1, 4, when, t, false, false)
		line(2, 2, when, t, false, false)
		line(2, 5, when, t, false, false)
	}
	for _, t := range []string{"a1", "b1", "b3", "b4", "a2", "a3", "b5"} {
		r.End.History = append(r.End.History, record.ScreenMessage{Place: "#lobby", Text: t})
	}
	r.Archives = exampleArchives()
	r.Faults = []record.Fault{
		{Kind: "client-cable", What: "alice's cable", From: secs(5), To: secs(32)},
		{Kind: "kill", What: "n1 is killed", Node: []string{"n1"}, From: secs(30), To: secs(40)},
	}
	return r
}

// exampleArchives returns a ledger with every kind of action, followed by one export. The export contains the texts
// "new", "k0", "k1" and so on.
func exampleArchives() record.ArchiveResults {
	var acts []ledger.Op
	for _, text := range []string{"old", "deleted", "cleared", "forgotten", "roomless", "expired", "expired too"} {
		acts = append(acts, ledger.Op{Kind: ledger.Post, Who: text, Place: "#" + text[:3], Text: text})
	}
	export := ledger.Observation{Span: ledger.Span{From: 1000, To: 1001}, Complete: true, Texts: []string{"new"}}
	for i := range minRetainedMessages {
		export.Texts = append(export.Texts, fmt.Sprint("k", i))
		acts = append(acts, ledger.Op{Kind: ledger.Post, Who: alice, Place: "#kept", Text: export.Texts[i+1]})
	}
	acts = append(acts,
		ledger.Op{Kind: ledger.Edit, Of: "old", Text: "new"}, ledger.Op{Kind: ledger.Delete, Of: "deleted"},
		ledger.Op{Kind: ledger.Clear, Who: "cleared", Place: "#cle"}, ledger.Op{Kind: ledger.Forget, Who: "forgotten"},
		ledger.Op{Kind: ledger.DeleteRoom, Place: "#roo"}, ledger.Op{Kind: ledger.Expire, Place: "#exp", Through: 10})
	for i := range acts {
		acts[i].From, acts[i].To, acts[i].Outcome = int64(i+1), int64(i+1), ledger.Done
	}
	return record.ArchiveResults{Ledger: ledger.Ledger{Ops: acts, Looks: []ledger.Observation{export}}, ReadAtEnd: true}
}

// voterConfiguration returns a raft configuration in which all given nodes are voters.
func voterConfiguration(from, to uint64, voters ...string) record.Configuration {
	c := record.Configuration{From: from, To: to}
	for _, n := range voters {
		c.Servers = append(c.Servers, record.Server{ID: n, Address: n + ":7201", Voter: true})
	}
	return c
}

// modifyNodeViews modifies a node's view in each sample in the range [from, to). There is one sample per second.
func modifyNodeViews(r *record.Run, node string, from, to int, change func(*record.NodeView)) {
	for _, s := range r.Samples[from:to] {
		v := s.Views[node]
		change(&v)
		s.Views[node] = v
	}
}

// shortenLog sets node n2's last log index below its applied index in the given samples.
func shortenLog(r *record.Run, samples ...int) {
	for _, i := range samples {
		r.Samples[i].Indexes["n2"] = record.RaftIndexes{Applied: 32, Last: 18}
	}
}

// probeRoundWithWrongStatus returns a probe round in which the status of n1 passes although n2 accepts no message.
func probeRoundWithWrongStatus() record.ProbeRound {
	return record.ProbeRound{Passed: []string{"n1"}, Refused: []string{"n2"}}
}

func setTwoVoters(v *record.NodeView) { v.Voters = []string{"n1", "n2"} }

// findOp returns the first operation of a client with that kind, name and outcome.
func findOp(r *record.Run, client int, kind, name string, outcome record.Outcome) *record.Op {
	i := slices.IndexFunc(r.Ops, func(o record.Op) bool {
		return o.Client == client && o.Kind == kind && o.Name == name && o.Outcome == outcome
	})
	return &r.Ops[i]
}

// findAliceReconnect returns the login with which alice reconnects after her node is killed.
func findAliceReconnect(r *record.Run) *record.Op {
	return &r.Ops[slices.IndexFunc(r.Ops, func(o record.Op) bool { return o.Kind == record.Claim && o.Client == 1 && o.Session == 4 })]
}

func findPost(r *record.Run, text string) *record.Op {
	return &r.Ops[slices.IndexFunc(r.Ops, func(o record.Op) bool { return o.Text == text })]
}

// findScreenMessageIndex returns the index of the first line with that text in a session.
func findScreenMessageIndex(r *record.Run, client, session int, text string) int {
	return slices.IndexFunc(r.Lines, func(l record.ScreenMessage) bool {
		return l.Client == client && l.Session == session && l.Text == text
	})
}

func setOpTimes(o *record.Op, call, ret float64) { o.Call, o.Return = secs(call), secs(ret) }

func TestCorrectRunSatisfiesEveryInvariant(t *testing.T) {
	for _, f := range CheckInvariants(exampleRun(), "") {
		if !f.Held {
			t.Errorf("%s: %s", f.Law, f.What)
		}
	}
}

// TestEveryInjectedViolationIsDetected modifies a correct record to violate an invariant and checks that the
// violation is reported.
func TestEveryInjectedViolationIsDetected(t *testing.T) {
	for _, s := range violatingMutations() {
		t.Run(s.invariant+"/"+s.name, func(t *testing.T) {
			r := exampleRun()
			s.change(r)
			for _, f := range CheckInvariants(r, t.TempDir()) {
				if f.Law == s.invariant {
					if !f.Broken() {
						t.Errorf("%s was not detected", s.name)
					}
					return
				}
			}
			t.Fatalf("there is no invariant %q", s.invariant)
		})
	}
}

func TestUnusualButCorrectRunsSatisfyEveryInvariant(t *testing.T) {
	for _, s := range legalMutations() {
		t.Run(s.invariant+"/"+s.name, func(t *testing.T) {
			r := exampleRun()
			s.change(r)
			for _, f := range CheckInvariants(r, "") {
				if !f.Held {
					t.Errorf("%s: %s", f.Law, f.What)
				}
			}
		})
	}
}

type runMutation struct {
	invariant, name string
	change          func(*record.Run)
}
