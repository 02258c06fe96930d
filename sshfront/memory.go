package sshfront

import (
	"io"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/sshfront/internal/budget"
	"moniker/sshfront/lang"
)

// What channels cost, and what happens to a connection that holds too much. Package budget counts.
const (
	defaultClientMemory = 1 << 30

	// channelBytes is charged for each channel. It covers what has a fixed bound: the drafts, undo,
	// history and waiting lines of a terminal, the lines of a bot, and output that is not written yet.
	channelBytes = 512 << 10
	// pipeBytes is how much of what a command has read stays charged, because send reads ahead.
	pipeBytes = 1<<20 + 256<<10
	// stateCopies is how many times its size the state of moniker chat is charged: as it came, decoded,
	// in the session, and on its way back to the client.
	stateCopies = 4

	exitOverBudget = 1
)

// keep charges n more bytes until the channel is over.
func (h *channel) keep(n int) {
	if h.kept.Add(int64(n)) > 0 { // else release was first
		h.conn.account.Keep(int64(n))
	}
}

// release gives back what keep has charged, and makes later calls of keep do nothing.
func (h *channel) release() { h.conn.account.Keep(-h.kept.Swap(math.MinInt64)) }

// overBudget counts and logs that a connection holds too much, and returns the text for its user.
func (s *Server) overBudget(why budget.Reason, held int64, who ...any) *lang.Phrase {
	text := lang.New("%s is short of memory, and this connection holds the most", s.NodeName)
	if why == budget.ConnectionFull {
		text = lang.New("a connection may hold %d MiB of memory, and this one holds more", budget.MaxConnection>>20)
	}
	s.counts.overBudget.Add(1)
	s.LogSeldom(hclog.Warn, "client holds too much memory", text.Error(), append(who, "bytes", held)...)
	return lang.New("moniker: %s. Send less at a time, or try again later.", text)
}

// shed ends channels because the connection holds too much. It does not block. The connection takes
// no new channel for Limits.Goodbye, and is dropped if those channels are not closed by then.
func (c *conn) shed(why budget.Reason, held int64) {
	text := c.srv.overBudget(why, held, "who", c.name(), "from", c.net.RemoteAddr())
	c.refusal.Store(text)
	ended := expendable(c.openChannels())
	giveUp := func() {
		c.drop(muchMemory)
		c.account.Close()
	}
	if len(ended) == 0 {
		giveUp()
		return
	}
	for _, h := range ended {
		h.evict(text)
	}
	time.AfterFunc(c.srv.Limits.Goodbye, func() {
		open := c.openChannels()
		if slices.ContainsFunc(ended, func(h *channel) bool { return slices.Contains(open, h) }) {
			giveUp()
			return
		}
		c.refusal.Store(nil)
		c.account.Pardon()
	})
}

// expendable returns the channels to end first. Terminals that keep up with their input go last, and
// the oldest one at the very last, so that a script on a shared connection does not end its user's
// terminal.
func expendable(open []*channel) []*channel {
	others := slices.DeleteFunc(slices.Clone(open), func(h *channel) bool { return h.terminal.Load() && !h.in.Behind() })
	switch {
	case len(others) > 0:
		return others
	case len(open) > 1:
		return open[1:]
	}
	return open
}

// evict has the channel end with a text. It does not block.
func (h *channel) evict(text *lang.Phrase) {
	if h.eviction.CompareAndSwap(nil, text) {
		close(h.evicted)
	}
}

// giveUp ends what runs on an evicted channel, and frees its input.
func (h *channel) giveUp() {
	h.hangUp()
	h.wg.Go(h.in.Discard)
	h.dropState()
	h.start(func() int { return exitOverBudget })
	h.launch()
}

// reportEviction writes why the channel was evicted, if it was, and returns the exit status.
func (h *channel) reportEviction(status int) int {
	text := h.eviction.Load()
	if text == nil || h.abandoned.Load() {
		return status
	}
	line := text.In(h.client.Lang()) + "\n"
	if h.term.PTY {
		line = "\r\n" + text.In(h.client.Lang()) + "\r\n"
	}
	_, _ = io.WriteString(h.ssh.Stderr(), line) // an error means that the channel is over
	return exitOverBudget
}
