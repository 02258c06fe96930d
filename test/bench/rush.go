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

// rush counts the outcomes of clients that all connect at once.
type rush struct {
	in, told, closed float64 // clients, by the end of their first attempt
	last             float64 // milliseconds until all have a prompt
}

// measureRush lets the users of a large room come back to one node at once, each from an address of its own.
// The limits of handshakes are the default ones.
func measureRush(b *bench) error {
	users := 3 * b.users
	measure := func(r *rush, start func(*group) error) error {
		return b.withGroup(func(g *group) error {
			if err := start(g); err != nil {
				return err
			}
			c := newCrowd()
			defer c.leave()
			_, err := g.cpu("rush", func() (err error) { *r, err = c.rush(g.clientAddr(0), users); return err })
			return err
		})
	}
	var ours, bare rush
	err := errors.Join(
		measure(&ours, func(g *group) error { return startWith(g, 1, crowded(users, users, users)) }),
		measure(&bare, func(g *group) error { return g.start("bare", g.clientAddr(0)) }),
	)
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d clients at once: get in at the first attempt", users), "", ours.in).beside("bare SSH", bare.in)
	b.add("are told to wait", "", ours.told)
	b.add("see only a closed connection", "", ours.closed)
	b.add("until all have a prompt, if those try again each second", "ms", ours.last).beside("bare SSH", bare.last)
	return nil
}

// rush logs in users at once. One who fails tries again after about a second.
func (c *crowd) rush(addr string, users int) (r rush, err error) {
	first, last := make([]error, users), make([]error, users)
	var wg sync.WaitGroup
	began := time.Now()
	for i := range users {
		wg.Go(func() {
			from := &net.TCPAddr{IP: net.IPv4(127, 1, byte(i/250), byte(1+i%250))}
			first[i] = c.login(addr, userName(i), true, from)
			for last[i] = first[i]; last[i] != nil && time.Since(began) < patience; last[i] = c.login(addr, userName(i), true, from) {
				<-time.After(time.Second/2 + rand.N(time.Second))
			}
		})
	}
	wg.Wait()
	r.last = millis(time.Since(began))
	for _, err := range first {
		switch {
		case err == nil:
			r.in++
		case strings.Contains(err.Error(), "ssh: disconnect, reason"): // package ssh has no type for it
			r.told++
		default:
			r.closed++
		}
	}
	return r, cmp.Or(last...)
}
