package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

const (
	sampleMessage    = "the backup finished at four"
	timestampMarker  = '~'  // precedes the send timestamp in a message, and appears nowhere else in the output
	loginConcurrency = 8    // default number of concurrent logins
	monikerPrompt    = "> " // the end of moniker's prompt
)

// clientPool is a set of SSH clients. Listeners have an 80x24 terminal and record message latency. Speakers have no
// terminal and post the messages.
type clientPool struct {
	startedAt time.Time
	padTo     int  // size in bytes to which messages are padded for the bare server; zero for moniker
	mentions  bool // each message mentions the next listener
	readers   sync.WaitGroup

	deliveryTimeout time.Duration                                        // how long awaitDeliveries waits
	onLogin         func(name string, in io.Writer, out io.Reader) error // runs for each user after the welcome screen; may be nil
	onTimestamp     func(listener int, sent time.Duration)               // runs for each timestamp on a terminal; listener is an index of keyboards

	mu        sync.Mutex
	clients   []*ssh.Client
	keyboards []io.Writer // standard input of each listener
	speakers  []io.Writer
	posted    int             // number of messages so far
	delays    []time.Duration // latency of each delivery since the last call to awaitDeliveries
	wanted    int
	reached   chan struct{} // signaled when len(delays) reaches the wanted count
}

func newClientPool() *clientPool {
	c := &clientPool{startedAt: time.Now(), deliveryTimeout: defaultTimeout, reached: make(chan struct{}, 1)}
	c.onTimestamp = func(_ int, sent time.Duration) { c.recordDelay(time.Since(c.startedAt) - sent) }
	return c
}

func userName(i int) string { return fmt.Sprint("p", i) }

func speakerName(i int) string { return fmt.Sprint("speaker", i) }

// addListeners logs in the given number of users with terminals, spread over addrs and with limited concurrency. The
// users are numbered consecutively from the given starting number.
func (c *clientPool) addListeners(addrs []string, first, users, concurrency int) error {
	return runConcurrently(users, concurrency, func(i int) error {
		return retry(func() error { return c.login(addrs[i%len(addrs)], userName(first+i), true, nil) })
	})
}

// runConcurrently calls f for each number below count, with limited concurrency. It returns the first error.
func runConcurrently(count, concurrency int, f func(i int) error) error {
	slots, errs := make(chan struct{}, concurrency), make([]error, count)
	var wg sync.WaitGroup
	for i := range count {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = f(i)
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// addSpeakers logs in the given number of speakers, spread over addrs. name(i) is the nickname of speaker i.
func (c *clientPool) addSpeakers(addrs []string, speakers int, name func(int) string) error {
	for i := range speakers {
		if err := retry(func() error { return c.login(addrs[i%len(addrs)], name(i), false, nil) }); err != nil {
			return err
		}
	}
	return nil
}

// dial opens an SSH connection with the cipher that OpenSSH prefers. localAddr is the source address and may be nil.
func dial(addr, name string, localAddr net.Addr) (*ssh.Client, error) {
	conn, err := (&net.Dialer{LocalAddr: localAddr, Timeout: defaultTimeout}).Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return handshake(conn, name)
}

// handshake authenticates the named user on a connection.
func handshake(conn net.Conn, name string) (*ssh.Client, error) {
	defer time.AfterFunc(defaultTimeout, func() { conn.Close() }).Stop()
	c, channels, requests, err := ssh.NewClientConn(conn, "server", &ssh.ClientConfig{ // NewClientConn closes conn on failure
		Config: ssh.Config{Ciphers: []string{ssh.CipherChaCha20Poly1305}},
		User:   name, Auth: []ssh.AuthMethod{ssh.PublicKeys(rig.Key(name))}, HostKeyCallback: ssh.InsecureIgnoreHostKey(),
	})
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(c, channels, requests), nil
}

// login connects one client and waits for its welcome screen.
func (c *clientPool) login(addr, name string, terminal bool, localAddr net.Addr) error {
	client, err := dial(addr, name, localAddr)
	if err != nil {
		return err
	}
	return c.addSession(client, name, terminal)
}

// addSession starts a client's shell and waits for its welcome screen. It closes the client if that fails.
func (c *clientPool) addSession(client *ssh.Client, name string, terminal bool) error {
	defer time.AfterFunc(defaultTimeout, func() { client.Close() }).Stop()
	in, out, err := startShell(client, terminal, monikerPrompt)
	if err == nil && c.onLogin != nil {
		err = c.onLogin(name, in, out)
	}
	if err != nil {
		client.Close()
		return fmt.Errorf("%s: %w", name, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clients = append(c.clients, client)
	if terminal {
		listener := len(c.keyboards)
		c.keyboards = append(c.keyboards, in)
		c.readers.Go(func() { c.recordDeliveries(listener, out) })
	} else {
		c.speakers = append(c.speakers, in)
		c.readers.Go(func() { _, _ = io.Copy(io.Discard, out) })
	}
	return nil
}

// startShell starts a shell session and reads its welcome screen.
func startShell(client *ssh.Client, terminal bool, prompt string) (io.Writer, io.Reader, error) {
	s, err := client.NewSession()
	if err != nil {
		return nil, nil, err
	}
	in, inErr := s.StdinPipe()
	out, err := s.StdoutPipe()
	end := "Welcome"
	if terminal {
		end, err = prompt, errors.Join(err, s.RequestPty("xterm-256color", 24, 80, nil))
	}
	if err := errors.Join(inErr, err, s.Shell()); err != nil {
		return nil, nil, err
	}
	return in, out, readUntil(out, end)
}

// readUntil reads a session's output until the given text appears.
func readUntil(out io.Reader, text string) error {
	var screen []byte
	for buf := make([]byte, 4<<10); !bytes.Contains(screen, []byte(text)); {
		n, err := out.Read(buf)
		screen = append(screen[max(0, len(screen)-len(buf)):], buf[:n]...)
		if err != nil {
			return fmt.Errorf("%w, and %q has not come: %q", err, text, screen[max(0, len(screen)-300):])
		}
	}
	return nil
}

// interactiveUser is a client with a terminal that types commands. It reads output only while it waits for a
// response.
type interactiveUser struct {
	*ssh.Client
	in  io.Writer
	out io.Reader
}

// newInteractiveUser logs in with a terminal. The caller must close the connection.
func newInteractiveUser(addr, name string) (*interactiveUser, error) {
	client, err := dial(addr, name, nil)
	if err != nil {
		return nil, err
	}
	defer time.AfterFunc(defaultTimeout, func() { client.Close() }).Stop()
	u := &interactiveUser{Client: client}
	if u.in, u.out, err = startShell(client, true, monikerPrompt); err != nil {
		client.Close()
		return nil, err
	}
	return u, nil
}

// typeAndWait sends keys and waits until text appears in the output.
func (u *interactiveUser) typeAndWait(keys, text string) error {
	defer time.AfterFunc(defaultTimeout, func() { u.Close() }).Stop()
	if _, err := io.WriteString(u.in, keys); err != nil {
		return err
	}
	return readUntil(u.out, text)
}

// recordDeliveries passes each timestamp in a terminal's output to onTimestamp, until the connection closes.
func (c *clientPool) recordDeliveries(listener int, out io.Reader) {
	sent := time.Duration(-1) // the timestamp being parsed; negative while the parser is not inside a timestamp
	for buf := make([]byte, 4<<10); ; {
		n, err := out.Read(buf)
		for _, b := range buf[:n] {
			switch {
			case b == timestampMarker:
				sent = 0
			case sent < 0:
			case '0' <= b && b <= '9':
				sent = 10*sent + time.Duration(b-'0')
			default:
				c.onTimestamp(listener, sent)
				sent = -1
			}
		}
		if err != nil {
			return
		}
	}
}

func (c *clientPool) recordDelay(delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delays = append(c.delays, delay)
	if len(c.delays) == c.wanted {
		c.reached <- struct{}{} // does not block, because the channel is buffered
	}
}

// timestampedMessage returns a message text that contains the current time.
func (c *clientPool) timestampedMessage() string { return messageSentAt(time.Since(c.startedAt)) }

func messageSentAt(sent time.Duration) string {
	return fmt.Sprintf("%s %c%012d", sampleMessage, timestampMarker, sent)
}

// postMessage posts one message from the next speaker.
func (c *clientPool) postMessage() error {
	c.posted++
	text := c.timestampedMessage()
	if c.mentions {
		text = userName(c.posted%len(c.keyboards)) + ": " + text
	}
	_, err := fmt.Fprintf(c.speakers[c.posted%len(c.speakers)], "%*s", c.padTo, text+"\n")
	return err
}

// postAtRate posts perSecond messages per second until the end channel fires or is closed. It then waits until each
// message has reached the given number of readers, and returns the latency of every delivery.
func (c *clientPool) postAtRate(perSecond, readers int, end <-chan time.Time) ([]time.Duration, error) {
	sent := 0
	for range atRate(perSecond, end) {
		if err := c.postMessage(); err != nil {
			return nil, err
		}
		sent++
	}
	return c.awaitDeliveries(sent * readers)
}

// atRate yields at once, and then perSecond times per second until the end channel fires or is closed.
func atRate(perSecond int, end <-chan time.Time) func(yield func() bool) {
	return func(yield func() bool) {
		began := time.Now()
		for sent := 1; yield(); sent++ {
			// compute each send time from the start time, because a ticker would skip messages when the sender falls behind
			next := began.Add(time.Duration(sent) * time.Second / time.Duration(perSecond))
			select {
			case <-time.After(time.Until(next)):
			case <-end:
				return
			}
		}
	}
}

// postDuring posts perSecond messages per second while action runs, and returns the latency of every delivery.
func (c *clientPool) postDuring(perSecond, readers int, action func() error) ([]time.Duration, error) {
	var actionErr error
	done := make(chan time.Time)
	go func() {
		defer close(done)
		actionErr = action()
	}()
	delays, err := c.postAtRate(perSecond, readers, done)
	<-done
	return delays, errors.Join(actionErr, err)
}

// awaitDeliveries waits for the given number of deliveries and returns their latencies.
func (c *clientPool) awaitDeliveries(deliveries int) (delays []time.Duration, err error) {
	c.mu.Lock()
	c.wanted = deliveries
	waits := len(c.delays) < deliveries
	c.mu.Unlock()
	if waits {
		select {
		case <-c.reached:
		case <-time.After(c.deliveryTimeout):
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delays, c.delays, c.wanted = c.delays, nil, 0
	if len(delays) != deliveries {
		return nil, fmt.Errorf("%d lines have arrived instead of %d", len(delays), deliveries)
	}
	return delays, nil
}

// disconnect closes all clients and waits for their reader goroutines.
func (c *clientPool) disconnect() {
	for _, client := range c.clients {
		client.Close()
	}
	c.readers.Wait()
}
