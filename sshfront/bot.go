package sshfront

import "moniker/sshfront/bot"

// runBot serves the subsystem for bots, and returns the exit status.
func (h *channel) runBot() int {
	out := h.botOutput()
	_, suspended := h.conn.watchSuspension() // the client was just active, so the next change of its suspension state means that it is suspended
	return out.finish(bot.Run(h.ctx, h.conn.srv.Host.Host, h.client, bot.Channel{
		Input: activityReader{h.conn, h.in}, Output: out.stream(h.stdout()),
		Silent: suspended, Server: h.serverCtx, Go: h.wg.Go, HostKeys: h.conn.hostKeys.state,
	}))
}
