package sshfront

import (
	"errors"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/member"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/terminal/resume"
)

// This file handles the requests of moniker chat, which moves a terminal from node to node. See package resume.

// handleReadyRequest replies with whether this node is ready to serve a terminal. allowed reports whether the request is
// within the rate limit, above which the reply has no message of the day.
func (c *conn) handleReadyRequest(r *ssh.Request, allowed bool) {
	if !r.WantReply {
		return
	}
	ready := resume.Ready{Node: c.srv.NodeName, Trouble: c.srv.Trouble()}
	if allowed && ready.Trouble != "" {
		if motd := c.newClient().Motd(); motd.Text != "" {
			ready.Motd = ssh.Marshal(resume.Motd{Nick: motd.Nick, Text: motd.Text})
		}
	}
	_ = r.Reply(true, ssh.Marshal(ready))
}

// handleAccountRequest replies with the account of a login through an authority, or else with the certificate's fault.
func (c *conn) handleAccountRequest(r *ssh.Request) {
	switch {
	case c.cert != nil:
		_ = r.Reply(true, []byte(c.pair.Owner))
	case c.certificateFault != nil:
		_ = r.Reply(false, []byte(c.certificateFault.Cause.Error()))
	default:
		reply(r, false)
	}
}

// handleNodesRequest replies with the addresses of all nodes, if the client is admitted to the chat. A starting or
// removed node cannot know that.
func (c *conn) handleNodesRequest(r *ssh.Request) {
	health := c.srv.Health()
	if !r.WantReply || health.State == host.Starting || health.Removed || c.newClient().NotAdmitted() != "" {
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

// appendResumeState buffers one chunk of a terminal's resume state, and reports whether it was accepted.
func (h *channel) appendResumeState(chunk []byte) bool {
	if h.started || h.stateErr != nil {
		return false
	}
	if n := int64(len(chunk)); h.conn.resumeStateBytes.Add(n) > resume.MaxStateBytes {
		h.conn.resumeStateBytes.Add(-n)
		return false
	}
	h.chargeMemory(stateCopies * len(chunk))
	h.state = append(h.state, chunk...)
	return true
}

var errStateGap = errors.New("a piece of the state was refused")

// refuseResumeState makes every later ResumeRequest on the channel fail, so that no session starts from a partial
// state.
func (h *channel) refuseResumeState(reason error) {
	h.chargeMemory(-stateCopies * len(h.state))
	h.dropResumeState()
	h.stateErr = reason
}

// dropResumeState frees the buffered resume state. It is called when the session takes over the state or will never
// start.
func (h *channel) dropResumeState() {
	h.conn.resumeStateBytes.Add(-int64(len(h.state)))
	h.state = nil
}

// resumeSession starts a session from the resume state that the client has sent, and reports whether it succeeded.
func (h *channel) resumeSession() bool {
	if h.started || !h.term.PTY {
		return false
	}
	state, err := resume.Decode(h.state)
	if err != nil {
		h.refuseResumeState(err)
	}
	if h.stateErr != nil {
		h.conn.srv.LogSeldom(hclog.Info, "terminal not resumed", nil, "why", h.stateErr, "who", h.conn.key, "from", h.conn.net.RemoteAddr())
		return false
	}
	h.dropResumeState()
	return h.startSession(&state)
}
