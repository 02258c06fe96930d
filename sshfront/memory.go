package sshfront

import (
	"io"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/sshfront/limit/budget"
	"moniker/sshfront/text/lang"
)

// This file defines the memory cost of channels and handles connections that exceed their budget. Package budget does
// the accounting.
const (
	defaultClientMemory = 1 << 30

	// channelBytes is charged for each channel. It covers all buffers with a fixed bound: a terminal's drafts, undo
	// stack, history and queued lines, a bot's lines, and unwritten output.
	channelBytes = 512 << 10
	// pipeBytes is the maximum number of input bytes that stay charged to the connection after a command has read
	// them. Input stays charged because the send command reads ahead and holds the input in memory.
	pipeBytes = 1<<20 + 256<<10
	// stateCopies is the number of copies of a resume state that are charged to the connection: the received bytes,
	// the decoded state, the session's copy and the copy being sent back to the client.
	stateCopies = 4

	exitOverBudget = 1
)

// chargeMemory charges n more bytes to the connection until the channel closes.
func (h *channel) chargeMemory(n int) {
	if h.chargedBytes.Add(int64(n)) > 0 { // chargedBytes is negative once releaseMemory has run
		h.conn.account.Charge(int64(n))
	}
}

// releaseMemory releases all bytes charged by chargeMemory, and turns later calls of chargeMemory into no-ops.
func (h *channel) releaseMemory() { h.conn.account.Charge(-h.chargedBytes.Swap(math.MinInt64)) }

// recordOverBudget counts and logs that a connection exceeds its memory budget, and returns the message for its user.
func (s *Server) recordOverBudget(reason budget.Reason, held int64, who ...any) *lang.Phrase {
	text := lang.New("%s is short of memory, and this connection holds the most", s.NodeName)
	if reason == budget.ConnectionFull {
		text = lang.New("a connection may hold %d MiB of memory, and this one holds more", budget.MaxConnection>>20)
	}
	s.counts.overBudget.Add(1)
	s.LogSeldom(hclog.Warn, "client holds too much memory", text.Error(), append(who, "bytes", held)...)
	return lang.New("moniker: %s. Send less at a time, or try again later.", text)
}

// shedChannels evicts channels because the connection holds too much memory. It does not block. The connection
// refuses new channels for Limits.Goodbye, and is dropped if the evicted channels are still open after that time.
func (c *conn) shedChannels(reason budget.Reason, held int64) {
	text := c.srv.recordOverBudget(reason, held, "who", c.nameForLog(), "from", c.net.RemoteAddr())
	c.refusal.Store(text)
	ended := selectChannelsToEvict(c.openChannels())
	dropConn := func() {
		c.drop(dropOverBudget)
		c.account.Close()
	}
	if len(ended) == 0 {
		dropConn()
		return
	}
	for _, h := range ended {
		h.evict(text)
	}
	time.AfterFunc(c.srv.Limits.Goodbye, func() {
		open := c.openChannels()
		if slices.ContainsFunc(ended, func(h *channel) bool { return slices.Contains(open, h) }) {
			dropConn()
			return
		}
		c.refusal.Store(nil)
		c.account.EndEviction()
	})
}

// selectChannelsToEvict returns the channels to evict first. Terminals that keep up with their input are evicted only
// if no other channel is open, and the oldest terminal is evicted last. This prevents a script on a shared connection
// from ending its user's terminal.
func selectChannelsToEvict(open []*channel) []*channel {
	others := slices.DeleteFunc(slices.Clone(open), func(h *channel) bool { return h.isSession.Load() && !h.in.IsBacklogged() })
	switch {
	case len(others) > 0:
		return others
	case len(open) > 1:
		return open[1:]
	}
	return open
}

// evict signals the channel to close and show text to the user. It does not block.
func (h *channel) evict(text *lang.Phrase) {
	if h.evictionText.CompareAndSwap(nil, text) {
		close(h.evicted)
	}
}

// handleEviction stops the session or command of an evicted channel, and frees its buffered input.
func (h *channel) handleEviction() {
	h.abort()
	h.wg.Go(h.in.Discard)
	h.dropResumeState()
	h.scheduleRun(func() int { return exitOverBudget })
	h.launchPending()
}

// reportEviction returns the channel's exit status. If the channel was evicted, it first writes the reason to the
// client.
func (h *channel) reportEviction(status int) int {
	text := h.evictionText.Load()
	if text == nil || h.abandoned.Load() {
		return status
	}
	line := text.In(h.client.Lang()) + "\n"
	if h.term.PTY {
		line = "\r\n" + text.In(h.client.Lang()) + "\r\n"
	}
	_, _ = io.WriteString(h.ssh.Stderr(), line) // an error means that the channel has closed
	return exitOverBudget
}
