package sshfront

import (
	"errors"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/member"
	"moniker/sshfront/resume"
)

// The requests of moniker chat, which carries a terminal from node to node: see package resume.

// tellReady answers whether this node can take a terminal.
func (c *conn) tellReady(r *ssh.Request) {
	if r.WantReply {
		_ = r.Reply(true, ssh.Marshal(resume.Ready{Node: c.srv.NodeName, Trouble: c.srv.Trouble()}))
	}
}

// listNodes answers with the addresses of all nodes, if the client is admitted to the chat.
func (c *conn) listNodes(r *ssh.Request) {
	if !r.WantReply || c.srv.NewClient(c.key, c.ssh.User(), c.net.RemoteAddr()).NotAdmitted() != "" {
		reply(r, false)
		return
	}
	var nodes resume.Nodes
	c.srv.View(func(st *fsm.State) {
		for _, m := range st.Members().Members() {
			if m.Role != member.Removed && len(nodes.Addresses) < resume.MaxNodes {
				nodes.Addresses = append(nodes.Addresses, m.SSH)
			}
		}
	})
	_ = r.Reply(true, ssh.Marshal(nodes))
}

// addState takes a piece of the state of a terminal.
func (h *channel) addState(piece []byte) bool {
	if h.started || h.stateErr != nil {
		return false
	}
	if n := int64(len(piece)); h.conn.states.Add(n) > resume.MostState {
		h.conn.states.Add(-n)
		return false
	}
	h.keep(stateCopies * len(piece))
	h.state = append(h.state, piece...)
	return true
}

var errStateGap = errors.New("a piece of the state was refused")

// refuseState makes every later ResumeRequest of the channel fail, so that no session starts from a
// part of a state.
func (h *channel) refuseState(why error) {
	h.keep(-stateCopies * len(h.state))
	h.dropState()
	h.stateErr = why
}

// dropState forgets the state, because the session has it now or will never begin.
func (h *channel) dropState() {
	h.conn.states.Add(-int64(len(h.state)))
	h.state = nil
}

// resume starts a session that continues with the state that was sent before.
func (h *channel) resume() bool {
	if h.started || !h.term.PTY {
		return false
	}
	was, err := resume.Decode(h.state)
	if err != nil {
		h.refuseState(err)
	}
	if h.stateErr != nil {
		h.conn.srv.LogSeldom(hclog.Info, "terminal not resumed", nil, "why", h.stateErr, "who", h.conn.key, "from", h.conn.net.RemoteAddr())
		return false
	}
	h.dropState()
	return h.startSession(&was)
}
