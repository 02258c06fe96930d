package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// measureMorning lets users return to a room with more unread messages than a login reads. The session of each then
// searches the rest for mentions, while two other users talk elsewhere.
func measureMorning(b *bench) error {
	const perSecond = 10
	users, unread := b.users/10, 30*b.users
	return b.withGroup(func(g *group) error {
		if err := startWith(g, 1, crowded(users+1, users+1, users+1)); err != nil {
			return err
		}
		if err := g.postMany(userName(users), unread); err != nil {
			return err
		}
		others, back := newCrowd(), newCrowd()
		defer others.leave()
		defer back.leave()
		addrs := g.clientAddrs()
		if err := errors.Join(others.come(addrs, users+1, 1, 1), others.addSpeakers(addrs, 1, speakerName)); err != nil {
			return err
		}
		before, err := g.converse(others, perSecond, 1, b.length)
		if err != nil {
			return err
		}
		delays, err := others.talkDuring(perSecond, 1, func() error { return back.come(addrs, 0, users, users) })
		if err != nil {
			return err
		}
		during, err := g.stretch(others, perSecond, 1, 5*b.length)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%d users are back to %d unread messages: ", users, unread)
		b.add(what+"longest delay of others during the logins", "ms", millis(slices.Max(delays)))
		b.add(what+"their delay afterwards, p50", "ms", during.p50).beside("before", before.p50)
		b.add(what+"their delay afterwards, p99", "ms", during.p99).beside("before", before.p99)
		b.add(what+"CPU of the node afterwards", "% of a core", 100*sum(during.busy)).beside("before", 100*sum(before.busy))
		return nil
	})
}

// postMany has a user say so many lines in their room.
func (g *group) postMany(name string, lines int) error {
	client, err := dial(g.clientAddr(0), name, nil)
	if err != nil {
		return err
	}
	defer client.Close()
	defer time.AfterFunc(patience, func() { client.Close() }).Stop()
	s, err := client.NewSession()
	if err != nil {
		return err
	}
	s.Stdin = strings.NewReader(strings.Repeat(sentence+"\n", lines))
	if err := s.Shell(); err != nil {
		return err
	}
	return s.Wait()
}
