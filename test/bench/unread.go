package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// measureUnreadBacklog logs users in to a room that has more unread messages than a session loads at login. Each
// session then scans the remaining messages for mentions. Meanwhile, the benchmark measures latency between two users
// in another room.
func measureUnreadBacklog(b *bench) error {
	const perSecond = 10
	users, unread := b.users/10, 30*b.users
	return b.withGroup(func(g *processGroup) error {
		if err := startClusterFromState(g, 1, newPopulatedBuilder(users+1, users+1, users+1)); err != nil {
			return err
		}
		if err := g.postMany(userName(users), unread); err != nil {
			return err
		}
		others, back := newClientPool(), newClientPool()
		defer others.disconnect()
		defer back.disconnect()
		addrs := g.clientAddrs()
		if err := errors.Join(others.addListeners(addrs, users+1, 1, 1), others.addSpeakers(addrs, 1, speakerName)); err != nil {
			return err
		}
		before, err := g.warmUpAndMeasureTraffic(others, perSecond, 1, b.duration)
		if err != nil {
			return err
		}
		delays, err := others.postDuring(perSecond, 1, func() error { return back.addListeners(addrs, 0, users, users) })
		if err != nil {
			return err
		}
		during, err := g.measureTraffic(others, perSecond, 1, 5*b.duration)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%d users are back to %d unread messages: ", users, unread)
		b.add(what+"longest delay of others during the logins", "ms", millis(slices.Max(delays)))
		b.add(what+"their delay afterwards, p50", "ms", during.p50).withBaseline("before", before.p50)
		b.add(what+"their delay afterwards, p99", "ms", during.p99).withBaseline("before", before.p99)
		b.add(what+"CPU of the node afterwards", "% of a core", 100*sum(during.cores)).withBaseline("before", 100*sum(before.cores))
		return nil
	})
}

// postMany logs in as the named user and posts the given number of messages in that user's room.
func (g *processGroup) postMany(name string, lines int) error {
	client, err := dial(g.clientAddr(0), name, nil)
	if err != nil {
		return err
	}
	defer client.Close()
	defer time.AfterFunc(defaultTimeout, func() { client.Close() }).Stop()
	s, err := client.NewSession()
	if err != nil {
		return err
	}
	s.Stdin = strings.NewReader(strings.Repeat(sampleMessage+"\n", lines))
	if err := s.Shell(); err != nil {
		return err
	}
	return s.Wait()
}
