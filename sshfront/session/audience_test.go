package session

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/host"
)

func TestOnlyConcernedSessionsAreWoken(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		var woken atomic.Bool
		client := r.host.NewClient(idOf("zoe").First(), "zoe", &net.TCPAddr{})
		client.Identify()
		zoe := client.Attach(host.Terminal, func() {}, func() { woken.Store(true) })
		defer zoe.Close(fsm.LinkLost, "", time.Second)
		zoe.NewReader()
		if _, err := zoe.Login(t.Context(), nameOf("zoe")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		second := id.Session{Incarnation: leaderNode, Number: 999}
		for _, step := range []struct {
			command fsm.Command
			wakes   bool
		}{
			{fsm.Post{Session: bobs, Token: r.token("bob"), Room: "#ops", Text: "elsewhere"}, false},
			{fsm.Post{Session: bobs, Token: r.token("bob"), Room: room.Lobby, Text: "here"}, true},
			{fsm.Detach{Session: bobs}, false},
			{fsm.Attach{Session: second, Identity: idOf("bob"), Nick: nameOf("bob")}, false},
			{fsm.Claim{Session: second, Nick: nameOf("robert")}, true},
		} {
			woken.Store(false)
			before := r.cluster.feed.Head()
			r.do(step.command)
			synctest.Wait()
			if events := r.cluster.feed.Head() - before; events == 0 || woken.Load() != step.wakes {
				t.Errorf("%#v: %d events, woken: %v", step.command, events, woken.Load())
			}
		}
	})
}

func TestQuietSessionDoesNotFallOffTheFeed(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.do(fsm.Join{Session: bobs, Token: r.token("bob"), Room: "#loud", Skeletons: [2]string{"loud", "loud"}})
		synctest.Wait()
		r.do(fsm.Post{Session: bobs, Token: r.token("bob"), Room: "#loud", Text: "noise"})
		synctest.Wait()
		r.cluster.feed.Lose()
		r.bobSays("at last")
		if !alice.shows("at last") || r.host.Counts().Skipped > 0 {
			t.Errorf("%d events are skipped:\n%s", r.host.Counts().Skipped, alice.out.String())
		}
	})
}
