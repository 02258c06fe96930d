package session

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/exec/cmdsession"
	"moniker/sshfront/terminal/line"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/terminal/screen"
)

func TestLineIsNotPostedAfterJoinFailsDuringOutage(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		var standing atomic.Int32
		standing.Store(int32(host.Serving))
		health := func() host.Health { return host.Health{State: host.HealthState(standing.Load())} }
		h := NewHost(host.Config{NodeName: "n2", Cluster: r.cluster, Archive: r.host.Archive, Health: health})
		carol, dave := connect(h, "carol", idOf("carol").First()), connectWithTerminal(h, "dave", idOf("dave").First(), &screen.Terminal{})
		defer carol.hangUp()
		defer dave.hangUp()
		becomes := func(s host.HealthState) {
			synctest.Wait()
			standing.Store(int32(s))
			for _, seat := range r.cluster.Seats() {
				seat.Wake()
			}
			synctest.Wait()
		}
		becomes(host.ReadOnly)
		carol.typeInput("/join #secret\rtext\r")
		dave.typeInput("/join #secret\ntext\n")
		becomes(host.Serving)
		if got := r.postedTexts("#lobby"); got != "" || !strings.Contains(dave.err.String(), "Not sent: text") {
			t.Errorf("said in the lobby: %q; stderr: %s", got, dave.err.String())
		}
	})
}

// connectResumed starts a session for carol with the resume state that "moniker chat" would bring from another node.
func connectResumed(r *testEnv, where resume.Where, lines ...resume.Line) *client {
	return startSession(r.host, "carol", idOf("carol").First(), wideTerminal(), &resume.State{
		Who: &resume.Who{Nick: "carol"}, Where: &where, Shown: &resume.Shown{}, Typed: &resume.Typed{Lines: lines}, Live: &line.Live{},
	})
}

func TestInFlightJoinIsRetriedAfterFailover(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		carol := connectResumed(r, resume.Where{Place: "#lobby", Room: "#lobby"},
			resume.Line{ID: "a", Text: "/join #secret", Begun: true}, resume.Line{ID: "b", Text: "text"})
		defer carol.hangUp()
		if lobby, secret := r.postedTexts("#lobby"), r.postedTexts("#secret"); lobby != "" || secret != "text" {
			t.Errorf("said in the lobby: %q, in #secret: %q", lobby, secret)
		}
	})
}

func TestResumeStateIsValidatedAsUntrustedInput(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		r.apply(fsm.Post{Session: bobSession, Token: r.token("bob"), To: "alice", Text: "psst"})
		spy := connectResumed(r, resume.Where{Place: aliceBobConversation, Room: "#lobby", With: "bob"})
		defer spy.hangUp()
		tall := connectResumed(r, resume.Where{Place: "#lobby", Room: "#lobby"}, resume.Line{Text: strings.Repeat("x\n", host.MaxLines) + "x"})
		defer tall.hangUp()
		if said, shown := r.postedTexts("#lobby"), spy.out.String(); said != "" ||
			strings.Contains(shown, "1 message") || !strings.Contains(shown, "#lobby carol> ") {
			t.Errorf("said in the lobby: %q; shown:\n%s", said, shown)
		}
	})
}

func TestPipeClientCannotEvictTerminal(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		r.apply(fsm.SetSetting{Name: setting.LimitSessions, Value: 2})
		script := connectWithTerminal(r.host, "alice", idOf("alice").First(), &screen.Terminal{})
		defer script.hangUp()
		synctest.Wait()
		if r.all[0].hasEnded() || r.all[1].hasEnded() || !script.hasEnded() || !strings.Contains(script.err.String(), "2 sessions, which is the limit") {
			t.Errorf("the script got %q", script.err.String())
		}
	})
}

func TestNicknameGeneratedForReadOnlyCommandIsNotUsedForPosting(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		as := func(name string) *host.Client {
			c := r.host.NewClient(idOf("ci").First(), name, &net.TCPAddr{})
			c.Identify()
			return c
		}
		reader := cmdsession.New(r.host.Host, as("bob"), true)
		defer reader.End()
		if err := reader.Open(t.Context()); err != nil || !strings.HasPrefix(reader.Nick().Display, "reader-") {
			t.Fatalf("the reader is %q: %v", reader.Nick().Display, err)
		}
		if name := as("deploy").DefaultNick().Display; name != "deploy" {
			t.Errorf("messages are sent as %s", name)
		}
	})
}
