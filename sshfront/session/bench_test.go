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
	"moniker/sshfront/internal/fakecluster"
)

// counter is a terminal that counts down for its welcome and for each message.
type counter struct{ left *sync.WaitGroup }

func (c counter) Write(b []byte) (int, error) {
	for range bytes.Count(b, []byte("Welcome")) {
		c.left.Done()
	}
	return len(b), nil
}

// BenchmarkFanOut measures the way of a message from the feed to the write, without SSH.
func BenchmarkFanOut(b *testing.B) {
	const users = 200
	var left, sessions sync.WaitGroup
	defer sessions.Wait()
	keys, keyboard := io.Pipe()
	defer keyboard.Close()
	cluster := newLagging(b)
	host := NewHost(Config{NodeName: "n2", Cluster: cluster})
	token := cluster.Apply(leaderNode, fsm.Attach{Session: bobs, Identity: idOf("bob"), Nick: nameOf("bob")}).Token
	for i := range users {
		name, term := fmt.Sprint("user", i), &Terminal{PTY: true, Term: "xterm-256color"}
		term.Resize(80, 24)
		ctx, hangUp := context.WithCancel(context.Background())
		s := New(host, host.NewClient(id.Fingerprint(idOf(name)), name, &net.TCPAddr{}), liveConn{}, Channel{
			Terminal: term, Input: keys, Output: counter{&left}, Errors: io.Discard,
			Context: ctx, ServerContext: context.Background(), HangUp: hangUp, Go: sessions.Go,
		})
		left.Add(1)
		sessions.Go(func() { s.Run() })
		left.Wait()
	}
	cluster.ForgetSeats() // else each entry is compared with each seat
	for _, lines := range []int{1, 10} {
		b.Run(fmt.Sprint("lines=", lines), func(b *testing.B) {
			b.ReportAllocs()
			for n := 0; b.Loop(); {
				left.Add(lines * users)
				cluster.FallBehind()
				for range lines {
					n++
					cluster.Apply(leaderNode, fsm.Post{Session: bobs, Token: token, Room: room.Lobby, Text: fmt.Sprint("Welcome to all who came to talk number ", n)})
				}
				cluster.CatchUp(fakecluster.ByEntries)
				left.Wait()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*lines*users), "ns/delivery")
		})
	}
}
