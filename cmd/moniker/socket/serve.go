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

	"moniker/cmd/moniker/accept"
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/folder"
	"moniker/transport"
)

const (
	maxCalls    = 32               // at a time
	callWithin  = 10 * time.Second // for a client to send its call
	pauseWithin = 30 * time.Second // for a client to continue reading; it may pause longer while slots are free
	lastWithin  = time.Second      // for a client to read the end of its answer when the server ends
)

// Server answers calls.
type Server struct {
	// Run runs a call. It calls stopping if the call ends because the node is about to stop.
	Run   func(ctx context.Context, r admin.Request, stopping func(node string)) (exit int)
	Ready <-chan struct{} // closed when the node serves users
}

// Serve answers calls on l until ctx ends, and returns when all calls have ended. It closes l.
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
		<-closed // Close also removes the socket's folder, and the process may end next
	}()
	slots := make(chan struct{}, maxCalls)
	for {
		select {
		case slots <- struct{}{}: // without a free slot, new connections wait in the system's queue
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
			s.answer(ctx, client{Conn: conn, uid: userOf(conn), ctx: ctx, crowded: func() bool { return len(slots) == cap(slots) }})
		})
	}
}

// client is a connection whose other end may stop reading for a while, such as a pager or a
// terminal after Ctrl-S.
type client struct {
	net.Conn
	uid     uint32          // the local user
	ctx     context.Context // the server's
	crowded func() bool     // whether all slots are taken
}

// Write waits until the client has read p, unless another client needs the slot or the server
// ends.
func (c client) Write(p []byte) (int, error) {
	defer context.AfterFunc(c.ctx, c.hurry)()
	for sent := 0; ; {
		c.SetWriteDeadline(time.Now().Add(pauseWithin))
		if c.ctx.Err() != nil { // checked after the deadline is set, because that may replace the one of hurry
			c.hurry()
		}
		n, err := c.Conn.Write(p[sent:])
		sent += n
		if !errors.Is(err, os.ErrDeadlineExceeded) || c.ctx.Err() != nil || c.crowded() {
			return sent, err
		}
	}
}

func (c client) hurry() { c.SetWriteDeadline(time.Now().Add(lastWithin)) }

// nameOf returns the name of a local user, or "" if it has none.
func nameOf(uid uint32) string {
	u, err := user.LookupId(strconv.FormatUint(uint64(uid), 10))
	if err != nil {
		return ""
	}
	return u.Username
}

// answer serves one connection, which has one call.
func (s Server) answer(ctx context.Context, conn client) {
	ctx, cancel := context.WithCancel(ctx)
	var reader sync.WaitGroup
	defer reader.Wait()
	defer conn.Close()
	defer cancel()
	out := &output{conn: conn}
	if out.send(kindHere, nil) != nil {
		return
	}
	conn.SetReadDeadline(time.Now().Add(callWithin))
	kind, payload, err := transport.ReadFrame(conn, maxCall, nil)
	atTerminal := err == nil && kind == kindTerminal && out.send(kindTerminal, nil) == nil
	if atTerminal {
		kind, payload, err = transport.ReadFrame(conn, maxCall, nil)
	}
	if err != nil {
		return
	}
	conn.SetReadDeadline(time.Time{})
	input := &input{out: out, pieces: make(chan []byte), ctx: ctx}
	reader.Go(func() {
		defer cancel() // the client has closed the connection
		input.receive(conn)
	})
	switch kind {
	case kindReady:
		select {
		case <-s.Ready:
			out.send(kindServes, nil)
		case <-ctx.Done():
		}
	case kindCall:
		var call Call
		if folder.Strict(payload, &call) != nil {
			return
		}
		r := admin.Request{
			UID: conn.uid, User: nameOf(conn.uid), Args: call.Args, Stdin: input, Stdout: stream{out, kindOut}, Stderr: stream{out, kindErr}, Width: call.Width, Color: call.Color,
		}
		if atTerminal {
			r.Ask = input.ask
		}
		exit := s.Run(ctx, r, func(node string) { out.send(kindStopping, []byte(node)) })
		out.send(kindExit, []byte{byte(exit)})
	}
}

// output sends frames to the client, one at a time.
type output struct {
	mu   sync.Mutex // held while a frame is written, because only this call waits for it
	conn net.Conn
	err  error // of the first frame that was not written completely; nothing can follow it
}

func (o *output) send(kind byte, payload []byte) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil {
		o.err = transport.WriteFrame(o.conn, kind, payload)
	}
	return o.err
}

// stream is the call's standard output or standard error.
type stream struct {
	out  *output
	kind byte
}

// Write sends p in frames that are not too large.
func (s stream) Write(p []byte) (int, error) {
	sent := 0
	for sent < len(p) {
		n := min(len(p)-sent, maxPiece)
		if err := s.out.send(s.kind, p[sent:sent+n]); err != nil {
			return sent, err
		}
		sent += n
	}
	return sent, nil
}

// input is the call's standard input. Only one goroutine may call Read.
type input struct {
	out    *output
	pieces chan []byte
	ctx    context.Context
	rest   []byte
	ended  bool
}

// receive passes on pieces of input until the client closes the connection.
func (i *input) receive(conn net.Conn) {
	for {
		kind, piece, err := transport.ReadFrame(conn, maxPiece, nil)
		if err != nil || kind != kindInput {
			return
		}
		select {
		case i.pieces <- piece:
		case <-i.ctx.Done():
			return
		}
	}
}

// request sends a frame, and returns the piece that the client answers with.
func (i *input) request(ctx context.Context, kind byte, payload []byte) ([]byte, error) {
	if err := i.out.send(kind, payload); err != nil {
		return nil, err
	}
	select {
	case piece := <-i.pieces:
		return piece, nil
	case <-ctx.Done():
		return nil, errors.New("the client closed the connection")
	}
}

// ask has the client ask its user. ctx is that of the call, or ends before it.
func (i *input) ask(ctx context.Context, question string) (string, error) {
	answer, err := i.request(ctx, kindAsk, []byte(question))
	return string(answer), err
}

// Read requests the next piece from the client when it has none left.
func (i *input) Read(p []byte) (int, error) {
	if i.ended {
		return 0, io.EOF
	}
	if len(i.rest) == 0 {
		var err error
		if i.rest, err = i.request(i.ctx, kindWant, nil); err != nil {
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
