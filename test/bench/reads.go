package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"moniker/fsm"
)

const (
	readerNick     = "reader" // nickname of the measured user, who is in the lobby and in all rooms with unread messages
	numUnreadRooms = 49
)

// measureReads measures the cost of one user's read operations on a node whose lobby has many members, all in their
// grace period.
func measureReads(b *bench) error {
	members := 100 * b.users
	state := newPopulatedBuilder(members+2, 2, 2) // the first two users share a separate room
	state.addUnreadRooms(b.users)
	return b.withGroup(func(g *processGroup) error {
		if err := startClusterFromState(g, 1, state); err != nil {
			return err
		}
		state = nil
		u, err := newInteractiveUser(g.clientAddr(0), "newcomer")
		if err != nil {
			return err
		}
		defer u.Close()
		marks := 0
		press := func(keys string) error { // types keys followed by a marker, and waits until the marker is echoed
			marks++
			mark := string(rune('一' + marks))
			return u.typeAndWait("\x15"+keys+mark, mark)
		}
		tab := func() error { return press(fmt.Sprint("zz-", marks, "\t")) }
		var tabs []time.Duration
		for range 5 {
			_, err := g.nodes[0].call("settle")
			began := time.Now()
			if err := errors.Join(err, tab()); err != nil {
				return err
			}
			tabs = append(tabs, time.Since(began))
		}
		b.add(fmt.Sprintf("Tab on a word that none of %d members has, p50", members), "ms", millis(percentile(tabs, 50)))
		return b.measureLockHoldTimes(g, []readOp{
			{"Tab", tab},
			{"/names, /who and /rooms", func() error { return errors.Join(press("/names\r"), press("/who\r"), press("/rooms\r")) }},
			{fmt.Sprintf("a login with %d rooms of %d unread messages, and /search all", numUnreadRooms, b.users), func() error {
				r, err := newInteractiveUser(g.clientAddr(0), readerNick)
				if err != nil {
					return err
				}
				defer r.Close()
				return r.typeAndWait("/search all qqq\r", "Nothing found")
			}},
			{"admin nick list and room show", func() error {
				_, nicks := g.runAdmin("nick list")
				_, room := g.runAdmin("room show lobby")
				return errors.Join(nicks, room)
			}},
		})
	})
}

// readOp is an operation that holds the state lock for reading.
type readOp struct {
	name string
	do   func() error
}

// measureLockHoldTimes measures how long each read operation blocks log entries from being applied. To produce
// entries, a user posts a new message as soon as the previous message is delivered.
func (b *bench) measureLockHoldTimes(g *processGroup, reads []readOp) error {
	c, node := newClientPool(), g.nodes[0]
	defer c.disconnect()
	err := errors.Join(c.addListeners(g.clientAddrs(), 0, 1, 1), c.addSpeakers(g.clientAddrs(), 1, func(int) string { return userName(1) }))
	if err != nil {
		return err
	}
	for _, r := range reads {
		_, err := node.call("hold-begin")
		done := make(chan error, 1)
		go func() { done <- r.do() }()
		for err == nil && len(done) == 0 {
			if err = c.postMessage(); err == nil {
				_, err = c.awaitDeliveries(1)
			}
		}
		if err := errors.Join(err, <-done); err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		longest, err := node.call("hold-end")
		_, settled := node.call("settle")
		if err := errors.Join(settled, err); err != nil {
			return err
		}
		b.add("longest hold of the state's lock: "+r.name, "ms", longest)
	}
	return nil
}

// addUnreadRooms adds the measured user to numUnreadRooms rooms, each with the given number of unread messages. The
// messages are in Chinese, which is the slowest to search.
func (b *stateBuilder) addUnreadRooms(messages int) {
	text := strings.Repeat("数据库的备份在四点钟完成了，请查看日志。", 2)
	readerSession, readerToken := b.login(readerNick)
	writerSession, writerToken := b.login("writer")
	for i := range numUnreadRooms {
		place := fmt.Sprint("#unread", i)
		b.join(readerSession, readerToken, place)
		b.join(writerSession, writerToken, place)
		for range messages {
			b.addCommand(fsm.Post{Session: writerSession, Token: writerToken, Room: place, Text: text})
		}
	}
}
