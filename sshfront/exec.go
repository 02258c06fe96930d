package sshfront

import (
	"context"
	"io"
	"strings"
	"time"

	"moniker/sshfront/exec"
	"moniker/sshfront/limit/gate"
	"moniker/sshfront/text/words"
)

// exec runs a command line with the given input, and returns the exit status.
func (h *channel) exec(line string, in *pipe) int {
	outlivesClient := exec.OutlivesClient(line)
	ctx, cancel := h.commandContext(outlivesClient)
	out := h.commandOutput(ctx)
	out.ignoresErrors = outlivesClient
	ch := exec.Channel{
		Host: h.conn.srv.Host.Host, Client: h.client, In: activityReader{h.conn, in},
		Out: out.stream(h.stdout()), Err: out.stream(h.stderr()),
		Env: h.term.Env, Server: h.serverCtx, Suspension: h.conn.watchSuspension, Cancel: cancel, Go: h.wg.Go,
	}
	var ask func(context.Context, string) (string, error)
	if h.term.PTY {
		ch.In = strings.NewReader("")
		ch.Width, _ = h.term.Cells()
		keys := newKeyboard(channelConn{conn: h.conn, channel: h.ssh})
		h.wg.Go(func() { keys.readKeys(activityReader{h.conn, in}, func() { cancel(nil) }) })
		if h.term.Kind().IsTerminal() {
			ask = func(ctx context.Context, question string) (string, error) { return keys.ask(ctx, ch.Err, question) }
		}
	}
	if h.conn.srv.admin != nil {
		ch.Admin = func(ctx context.Context, args []string, changed func()) int {
			defer context.AfterFunc(ctx, in.abort)() // abort the input, so that shutdown does not wait for it
			return h.runAdmin(ctx, ch, AdminRequest{
				Args: args, Line: strings.TrimSpace(line), EndsEmpty: words.EndsWithEmptyArgument(line), Ask: ask, Changed: changed,
			})
		}
	}
	return out.finish(exec.Run(ctx, ch, line))
}

// commandContext returns the context of a command, which ends with the channel. For a command that outlives its client
// it ends exec.Linger later, unless the command was aborted.
func (h *channel) commandContext(outlivesClient bool) (context.Context, context.CancelCauseFunc) {
	if !outlivesClient {
		return context.WithCancelCause(h.ctx)
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(h.ctx))
	h.wg.Go(func() {
		defer cancel(nil)
		<-h.ctx.Done()
		if h.aborted.Load() {
			return
		}
		select {
		case <-time.After(exec.Linger):
		case <-ctx.Done():
		}
	})
	return ctx, cancel
}

// runAdmin fills in the remaining fields of an admin request, passes it to Config.Admin and returns the exit status.
func (h *channel) runAdmin(ctx context.Context, ch exec.Channel, r AdminRequest) int {
	if ip, ok := gate.AddressOf(h.conn.net.RemoteAddr()); ok {
		r.Address = ip.String()
	}
	r.Stdin = strictEOFReader{ch.In, h}
	r.Stdout = ch.Out
	r.Stderr = ch.Err
	r.Who = h.client.Identity()
	r.Key = h.client.Key()
	r.Width = ch.Width
	r.Color = h.term.Color()
	return h.conn.srv.admin(ctx, r)
}

// strictEOFReader wraps standard input so that it returns io.EOF only if the client really sent EOF. The SSH library
// also returns io.EOF when the connection is lost, and a command must not act on a truncated file.
type strictEOFReader struct {
	io.Reader
	channel *channel
}

func (in strictEOFReader) Read(b []byte) (int, error) {
	n, err := in.Reader.Read(b)
	if err == io.EOF {
		if _, lost := in.channel.ssh.SendRequest("keepalive@openssh.com", true, nil); lost != nil {
			err = io.ErrUnexpectedEOF
		}
	}
	return n, err
}

// activityReader reads a client's input and records each non-empty read as client activity.
type activityReader struct {
	conn *conn
	r    io.Reader
}

func (a activityReader) Read(b []byte) (int, error) {
	n, err := a.r.Read(b)
	if n > 0 {
		a.conn.Heard()
	}
	return n, err
}
