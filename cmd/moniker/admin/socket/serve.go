package socket

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/user"
	"strconv"
	"sync"
	"time"

	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront"
	"moniker/transport"
	"moniker/transport/accept"
)

const (
	maxCalls             = 32               // max concurrent calls
	callReadTimeout      = 10 * time.Second // how long a client may take to send its call
	stallTimeout         = 30 * time.Second // how long a client may stop reading; enforced only while the server is running maxCalls concurrent calls
	shutdownWriteTimeout = time.Second      // how long a client may take to read the rest of its response at shutdown
)

// Server serves admin calls on a node's local socket.
type Server struct {
	// Run executes a call. It invokes the stopping callback if the call ends because the node is shutting down.
	Run   func(ctx context.Context, r sshfront.AdminRequest, stopping func(node string)) (exit int)
	Ready <-chan struct{} // closed when the node serves users
}

// Serve handles calls on l until ctx is done, and returns when all calls have finished. It closes l.
func (s Server) Serve(ctx context.Context, l net.Listener) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	closed := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(closed)
		l.Close()
	})
	defer func() {
		if stop() {
			l.Close()
			return
		}
		<-closed // wait until Close has removed the socket's temporary directory, because the process may exit next
	}()
	slots := make(chan struct{}, maxCalls)
	for {
		select {
		case slots <- struct{}{}: // without a free slot, new connections wait in the listen backlog
		case <-ctx.Done():
			return nil
		}
		conn, err := accept.Next(ctx, l)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		calls.Go(func() {
			defer func() { <-slots }()
			s.serveConn(ctx, clientConn{Conn: conn, uid: peerUID(conn), ctx: ctx, slotsFull: func() bool { return len(slots) == cap(slots) }})
		})
	}
}

// clientConn is the server's connection to a client. It tolerates a client that stops reading for a while, for
// example because of a pager or Ctrl-S.
type clientConn struct {
	net.Conn
	uid       uint32          // the client's OS user ID
	ctx       context.Context // the server's context
	slotsFull func() bool     // reports whether all call slots are in use
}

// Write blocks until the client has read p. It times out only if the server has reached its limit of concurrent calls
// or is shutting down.
func (c clientConn) Write(p []byte) (int, error) {
	defer context.AfterFunc(c.ctx, c.setShutdownDeadline)()
	for sent := 0; ; {
		c.SetWriteDeadline(time.Now().Add(stallTimeout))
		if c.ctx.Err() != nil { // check for shutdown after calling SetWriteDeadline, because that call may have overwritten the shutdown deadline
			c.setShutdownDeadline()
		}
		n, err := c.Conn.Write(p[sent:])
		sent += n
		if !errors.Is(err, os.ErrDeadlineExceeded) || c.ctx.Err() != nil || c.slotsFull() {
			return sent, err
		}
	}
}

func (c clientConn) setShutdownDeadline() { c.SetWriteDeadline(time.Now().Add(shutdownWriteTimeout)) }

// lookupUsername returns the name of a local user, or "" if it has none.
func lookupUsername(uid uint32) string {
	u, err := user.LookupId(strconv.FormatUint(uint64(uid), 10))
	if err != nil {
		return ""
	}
	return u.Username
}

// serveConn serves one connection. Each connection carries a single call.
func (s Server) serveConn(ctx context.Context, conn clientConn) {
	ctx, cancel := context.WithCancel(ctx)
	var reader sync.WaitGroup
	defer reader.Wait()
	defer conn.Close()
	defer cancel()
	out := &frameSender{conn: conn}
	if out.send(kindHello, nil) != nil {
		return
	}
	conn.SetReadDeadline(time.Now().Add(callReadTimeout))
	kind, payload, err := transport.ReadFrame(conn, maxCallBytes, nil)
	atTerminal := err == nil && kind == kindTerminal && out.send(kindTerminal, nil) == nil
	if atTerminal {
		kind, payload, err = transport.ReadFrame(conn, maxCallBytes, nil)
	}
	if err != nil {
		return
	}
	conn.SetReadDeadline(time.Time{})
	input := &inputStream{out: out, chunks: make(chan []byte), ctx: ctx}
	reader.Go(func() {
		defer cancel() // the client has closed the connection
		input.receiveLoop(conn)
	})
	switch kind {
	case kindAwaitReady:
		select {
		case <-s.Ready:
			out.send(kindServing, nil)
		case <-ctx.Done():
		}
	case kindCall:
		var call Call
		if datadir.Strict(payload, &call) != nil {
			return
		}
		r := sshfront.AdminRequest{
			UID: conn.uid, User: lookupUsername(conn.uid), Args: call.Args, Stdin: input, Stdout: outputStream{out, kindOut},
			Stderr: outputStream{out, kindErr}, Width: call.Width, Color: call.Color,
		}
		if atTerminal {
			r.Ask = input.promptUser
		}
		exit := s.Run(ctx, r, func(node string) { out.send(kindStopping, []byte(node)) })
		out.send(kindExit, []byte{byte(exit)})
	}
}

// frameSender sends frames to the client, one at a time.
type frameSender struct {
	mu   sync.Mutex // held while writing to conn; a stalled client therefore blocks only its own call
	conn net.Conn
	err  error // first write error; later sends fail too, because no frame can follow a partial frame
}

func (s *frameSender) send(kind byte, payload []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = transport.WriteFrame(s.conn, kind, payload)
	}
	return s.err
}

// outputStream is the call's standard output or standard error.
type outputStream struct {
	out  *frameSender
	kind byte
}

// Write sends p in frames of at most maxChunkBytes.
func (s outputStream) Write(p []byte) (int, error) {
	sent := 0
	for sent < len(p) {
		n := min(len(p)-sent, maxChunkBytes)
		if err := s.out.send(s.kind, p[sent:sent+n]); err != nil {
			return sent, err
		}
		sent += n
	}
	return sent, nil
}

// inputStream is the call's standard input. Only one goroutine may call Read.
type inputStream struct {
	out    *frameSender
	chunks chan []byte
	ctx    context.Context
	rest   []byte
	ended  bool
}

// receiveLoop forwards input frames to the chunks channel until the client closes the connection.
func (i *inputStream) receiveLoop(conn net.Conn) {
	for {
		kind, chunk, err := transport.ReadFrame(conn, maxChunkBytes, nil)
		if err != nil || kind != kindInput {
			return
		}
		select {
		case i.chunks <- chunk:
		case <-i.ctx.Done():
			return
		}
	}
}

// request sends a frame to the client and returns the payload of the reply.
func (i *inputStream) request(ctx context.Context, kind byte, payload []byte) ([]byte, error) {
	if err := i.out.send(kind, payload); err != nil {
		return nil, err
	}
	select {
	case chunk := <-i.chunks:
		return chunk, nil
	case <-ctx.Done():
		return nil, errors.New("the client closed the connection")
	}
}

// promptUser makes the client show a question to its user, and returns the answer. ctx must be the call's context or
// be derived from it.
func (i *inputStream) promptUser(ctx context.Context, question string) (string, error) {
	answer, err := i.request(ctx, kindAsk, []byte(question))
	return string(answer), err
}

// Read returns buffered input, and requests the next chunk from the client when the buffer is empty.
func (i *inputStream) Read(p []byte) (int, error) {
	if i.ended {
		return 0, io.EOF
	}
	if len(i.rest) == 0 {
		var err error
		if i.rest, err = i.request(i.ctx, kindWantInput, nil); err != nil {
			return 0, err
		}
		if len(i.rest) == 0 {
			i.ended = true
			return 0, io.EOF
		}
	}
	n := copy(p, i.rest)
	i.rest = i.rest[n:]
	return n, nil
}
