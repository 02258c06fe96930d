package sshfront

import (
	"context"
	"io"
	"strings"

	"moniker/sshfront/gate"
	"moniker/sshfront/internal/exec"
)

// exec runs a command line and returns the exit status. in is what h.ssh reads.
func (h *channel) exec(line string, in *pipe) int {
	ctx, cancel := context.WithCancelCause(h.ctx)
	out := h.commandOutput(ctx)
	ch := exec.Channel{
		Host: h.conn.srv.Host.Host, Client: h.client, In: proofReader{h.conn, h.ssh},
		Out: out.stream(h.ssh), Err: out.stream(h.stderr()),
		Env: h.term.Env, Server: h.server, Suspension: h.conn.suspension, Cancel: cancel, Go: h.wg.Go,
	}
	var ask func(context.Context, string) (string, error)
	if h.term.PTY {
		ch.In = strings.NewReader("")
		ch.Width, _ = h.term.Cells()
		keys := newKeyboard(link{h.conn, h.ssh})
		h.wg.Go(func() { keys.watch(proofReader{h.conn, h.ssh}, func() { cancel(nil) }) })
		if h.attended {
			ask = func(ctx context.Context, question string) (string, error) { return keys.ask(ctx, ch.Err, question) }
		}
	}
	if h.conn.srv.admin != nil {
		ch.Admin = func(ctx context.Context, args []string, changed func()) int {
			defer context.AfterFunc(ctx, in.abort)() // so that a server that stops does not wait for input
			return h.admin(ctx, ch, AdminRequest{Args: args, Line: strings.TrimSpace(line), Ask: ask, Changed: changed})
		}
	}
	return out.end(exec.Run(ctx, ch, line))
}

// admin completes the request of an operator, and passes it to the program.
func (h *channel) admin(ctx context.Context, ch exec.Channel, r AdminRequest) int {
	if ip, ok := gate.AddressOf(h.conn.net.RemoteAddr()); ok {
		r.Address = ip.String()
	}
	r.Stdin = wholeInput{ch.In, h}
	r.Stdout = ch.Out
	r.Stderr = ch.Err
	r.Who = h.client.Identity()
	r.Key = h.client.Key()
	r.Width = ch.Width
	r.Color = h.term.Color()
	return h.conn.srv.admin(ctx, r)
}

// wholeInput is standard input that ends with io.EOF only if the client has ended it. The library
// also returns io.EOF when the connection is lost, and a command must not act on half of a file.
type wholeInput struct {
	io.Reader
	channel *channel
}

func (in wholeInput) Read(b []byte) (int, error) {
	n, err := in.Reader.Read(b)
	if err == io.EOF {
		if _, lost := in.channel.ssh.SendRequest("keepalive@openssh.com", true, nil); lost != nil {
			err = io.ErrUnexpectedEOF
		}
	}
	return n, err
}

// proofReader reads what a client pipes in, and records each piece as a sign of life.
type proofReader struct {
	conn *conn
	r    io.Reader
}

func (p proofReader) Read(b []byte) (int, error) {
	n, err := p.r.Read(b)
	if n > 0 {
		p.conn.Heard()
	}
	return n, err
}
