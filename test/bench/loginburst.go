package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"time"
)

// loginBurstResult counts the outcomes of clients that all connect at once.
type loginBurstResult struct {
	admitted, askedToWait, closed float64 // number of clients, by the outcome of their first attempt
	totalMillis                   float64 // time until all clients have a prompt
}

// measureLoginBurst reconnects all users of a large room to one node simultaneously, each from a different source
// address. The handshake limits have their default values.
func measureLoginBurst(b *bench) error {
	users := 3 * b.users
	measure := func(r *loginBurstResult, start func(*processGroup) error) error {
		return b.withGroup(func(g *processGroup) error {
			if err := start(g); err != nil {
				return err
			}
			c := newClientPool()
			defer c.disconnect()
			_, err := g.measureCPU("rush", func() (err error) { *r, err = c.loginBurst(g.clientAddr(0), users); return err })
			return err
		})
	}
	var ours, bare loginBurstResult
	err := errors.Join(
		measure(&ours, func(g *processGroup) error {
			return startClusterFromState(g, 1, newPopulatedBuilder(users, users, users))
		}),
		measure(&bare, func(g *processGroup) error { return g.start("bare", g.clientAddr(0)) }),
	)
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d clients at once: get in at the first attempt", users), "", ours.admitted).withBaseline("bare SSH", bare.admitted)
	b.add("are told to wait", "", ours.askedToWait)
	b.add("see only a closed connection", "", ours.closed)
	b.add("until all have a prompt, if those try again each second", "ms", ours.totalMillis).withBaseline("bare SSH", bare.totalMillis)
	return nil
}

// sourceAddr returns a loopback address that only user i has.
func sourceAddr(i int) net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 1, byte(i/250), byte(1+i%250))}
}

// retryPause returns how long a user waits after a failed login.
func retryPause() time.Duration { return time.Second/2 + rand.N(time.Second) }

// loginBurst logs in the given number of users simultaneously. A failed login is retried after about a second.
func (c *clientPool) loginBurst(addr string, users int) (r loginBurstResult, err error) {
	first, last := make([]error, users), make([]error, users)
	var wg sync.WaitGroup
	began := time.Now()
	for i := range users {
		wg.Go(func() {
			from := sourceAddr(i)
			first[i] = c.login(addr, userName(i), true, from)
			for last[i] = first[i]; last[i] != nil && time.Since(began) < defaultTimeout; last[i] = c.login(addr, userName(i), true, from) {
				<-time.After(retryPause())
			}
		})
	}
	wg.Wait()
	r.totalMillis = millis(time.Since(began))
	for _, err := range first {
		switch {
		case err == nil:
			r.admitted++
		case strings.Contains(err.Error(), "ssh: disconnect, reason"): // package ssh exports no error type for a disconnect message
			r.askedToWait++
		default:
			r.closed++
		}
	}
	return r, cmp.Or(last...)
}
