package session

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/terminal/screen"
	"moniker/test/support/fakecluster"
)

// countdownWriter is a fake terminal that decrements a WaitGroup for its welcome text and for each message.
type countdownWriter struct{ left *sync.WaitGroup }

func (c countdownWriter) Write(b []byte) (int, error) {
	for range bytes.Count(b, []byte("Welcome")) {
		c.left.Done()
	}
	return len(b), nil
}

// BenchmarkFanOut measures the delivery of a message from the feed to each session's write, without SSH.
func BenchmarkFanOut(b *testing.B) {
	const users = 200
	var left, sessions sync.WaitGroup
	defer sessions.Wait()
	keys, keyboard := io.Pipe()
	defer keyboard.Close()
	cluster := newLaggingNode(b)
	host := NewHost(host.Config{NodeName: "n2", Cluster: cluster, Archive: &cluster.Log.Archive})
	token := cluster.Apply(leaderNode, fsm.Attach{Session: bobSession, Identity: idOf("bob"), Nick: nameOf("bob")}).Token
	for i := range users {
		name, term := fmt.Sprint("user", i), &screen.Terminal{PTY: true, Term: "xterm-256color"}
		term.Resize(80, 24)
		ctx, hangUp := context.WithCancel(context.Background())
		s := New(host, host.NewClient(id.Fingerprint(idOf(name)), name, &net.TCPAddr{}), responsiveConn{}, Channel{
			Terminal: term, Input: keys, Output: countdownWriter{&left}, Errors: io.Discard,
			Context: ctx, ServerContext: context.Background(), HangUp: hangUp, Go: sessions.Go,
		})
		left.Add(1)
		sessions.Go(func() { s.Run() })
		left.Wait()
	}
	cluster.ForgetSeats() // Otherwise the fake cluster would check every seat for every log entry.
	for _, lines := range []int{1, 10} {
		b.Run(fmt.Sprint("lines=", lines), func(b *testing.B) {
			b.ReportAllocs()
			for n := 0; b.Loop(); {
				left.Add(lines * users)
				cluster.FallBehind()
				for range lines {
					n++
					cluster.Apply(leaderNode, fsm.Post{Session: bobSession, Token: token, Room: room.Lobby, Text: fmt.Sprint("Welcome to all who came to talk number ", n)})
				}
				cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
				left.Wait()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*lines*users), "ns/delivery")
		})
	}
}
