package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"moniker/fsm"
)

const (
	reader      = "reader" // is in the lobby, and in unreadRooms more
	unreadRooms = 49
)

// measureReads measures what one user reads on a node whose lobby has many members, all in grace.
func measureReads(b *bench) error {
	members := 100 * b.users
	state := crowded(members+2, 2, 2) // the first two have a room of their own
	state.addUnread(b.users)
	return b.withGroup(func(g *group) error {
		if err := startWith(g, 1, state); err != nil {
			return err
		}
		state = nil
		u, err := newUser(g.clientAddr(0), "newcomer")
		if err != nil {
			return err
		}
		defer u.Close()
		marks := 0
		press := func(keys string) error { // until a key that follows is echoed
			marks++
			mark := string(rune('一' + marks))
			return u.enter("\x15"+keys+mark, mark)
		}
		tab := func() error { return press(fmt.Sprint("zz-", marks, "\t")) }
		var tabs []time.Duration
		for range 5 {
			_, err := g.nodes[0].ask("settle")
			began := time.Now()
			if err := errors.Join(err, tab()); err != nil {
				return err
			}
			tabs = append(tabs, time.Since(began))
		}
		b.add(fmt.Sprintf("Tab on a word that none of %d members has, p50", members), "ms", millis(percentile(tabs, 50)))
		return b.holds(g, []read{
			{"Tab", tab},
			{"/names, /who and /rooms", func() error { return errors.Join(press("/names\r"), press("/who\r"), press("/rooms\r")) }},
			{fmt.Sprintf("a login with %d rooms of %d unread messages, and /search all", unreadRooms, b.users), func() error {
				r, err := newUser(g.clientAddr(0), reader)
				if err != nil {
					return err
				}
				defer r.Close()
				return r.enter("/search all qqq\r", "Nothing found")
			}},
			{"admin nick list and room show", func() error {
				_, nicks := g.admin("nick list")
				_, room := g.admin("room show lobby")
				return errors.Join(nicks, room)
			}},
		})
	})
}

// read is something that takes the state's lock for reading.
type read struct {
	what string
	do   func() error
}

// holds measures for how long each read keeps an entry from being applied. Entries come from a user who
// says a line whenever the last one has arrived.
func (b *bench) holds(g *group, reads []read) error {
	c, node := newCrowd(), g.nodes[0]
	defer c.leave()
	_, err := node.ask("hold-begin")
	err = errors.Join(err, c.come(g.clientAddrs(), 0, 1, 1), c.addSpeakers(g.clientAddrs(), 1, func(int) string { return userName(1) }))
	if err != nil {
		return err
	}
	for _, r := range reads {
		done := make(chan error, 1)
		go func() { done <- r.do() }()
		for err == nil && len(done) == 0 {
			if err = c.say(); err == nil {
				_, err = c.await(1)
			}
		}
		if err := errors.Join(err, <-done); err != nil {
			return fmt.Errorf("%s: %w", r.what, err)
		}
		_, settled := node.ask("settle")
		longest, err := node.ask("hold")
		if err := errors.Join(settled, err); err != nil {
			return err
		}
		b.add("longest hold of the state's lock: "+r.what, "ms", longest)
	}
	return nil
}

// addUnread puts the reader into rooms with so many unread messages each. They are in Chinese, which
// takes longest to search.
func (b *builder) addUnread(messages int) {
	text := strings.Repeat("数据库的备份在四点钟完成了，请查看日志。", 2)
	reading, readers := b.login(reader)
	writing, writers := b.login("writer")
	for i := range unreadRooms {
		place := fmt.Sprint("#unread", i)
		b.join(reading, readers, place)
		b.join(writing, writers, place)
		for range messages {
			b.do(fsm.Post{Session: writing, Token: writers, Room: place, Text: text})
		}
	}
}
