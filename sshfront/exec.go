package sshfront

import (
	"bytes"
	"context"
	"io"
	"strings"

	"moniker/sshfront/gate"
	"moniker/sshfront/internal/exec"
)

// exec runs a command line and returns the exit status.
func (h *channel) exec(line string) int {
	ctx, cancel := context.WithCancelCause(h.ctx)
	out := h.commandOutput(ctx)
	ch := exec.Channel{
		Host: h.conn.srv.Host.Host, Client: h.client, In: proofReader{h.conn, h.ssh},
		Out: out.stream(h.ssh), Err: out.stream(h.stderr()),
		Server: h.server, Suspension: h.conn.suspension, Cancel: cancel, Go: h.wg.Go,
	}
	if h.term.PTY {
		ch.In = strings.NewReader("")
		ch.Width, _ = h.term.Cells()
		h.wg.Go(func() { h.interrupts(func() { cancel(nil) }) })
	}
	if h.conn.srv.admin != nil {
		ch.Admin = func(ctx context.Context, args []string) int { return h.admin(ctx, ch, args, strings.TrimSpace(line)) }
	}
	return out.end(exec.Run(ctx, ch, line))
}

// admin passes an operator's command to the program.
func (h *channel) admin(ctx context.Context, ch exec.Channel, args []string, line string) int {
	address := ""
	if ip, ok := gate.AddressOf(h.conn.net.RemoteAddr()); ok {
		address = ip.String()
	}
	return h.conn.srv.admin(ctx, AdminRequest{
		Args: args, Line: line, Stdin: wholeInput{ch.In, h}, Stdout: ch.Out, Stderr: ch.Err,
		Who: h.client.Identity(), Address: address, Width: ch.Width, Color: h.term.Color(),
	})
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

// interrupts cancels a command at a terminal when the user presses Ctrl-C. The end of input
// cancels nothing, because `ssh -tt HOST admin status </dev/null` must be answered.
func (h *channel) interrupts(cancel func()) {
	buf := make([]byte, 64)
	for {
		n, err := h.ssh.Read(buf)
		if n > 0 {
			h.conn.Heard()
		}
		if bytes.IndexByte(buf[:n], 0x03) >= 0 {
			cancel()
		}
		if err != nil {
			return
		}
	}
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
