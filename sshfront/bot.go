package sshfront

import "moniker/sshfront/bot"

// bot serves the subsystem for bots, and returns the exit status.
func (h *channel) bot() int {
	out := h.botOutput()
	_, suspended := h.conn.suspension() // the client has just been heard, so this is the next change
	return out.end(bot.Run(h.ctx, h.conn.srv.Host, h.client, bot.Channel{
		Name: h.conn.ssh.User(), Input: proofReader{h.conn, h.ssh}, Output: out.stream(h.ssh),
		Silent: suspended, Server: h.server, Go: h.wg.Go, HostKeys: h.conn.hostKeys.state,
	}))
}
