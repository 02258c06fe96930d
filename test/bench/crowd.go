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

	"moniker/test/rig"
)

const (
	sentence = "the backup finished at four"
	sign     = '~' // stands before the time at which a line was sent, and nowhere else
	calmly   = 8   // logins at a time, if users are in no hurry
)

// crowd is a set of clients: users with terminals of 80 by 24 that only listen, and speakers without
// a terminal.
type crowd struct {
	born    time.Time
	bare    int // for a bare server, the bytes that a line is filled up to; else zero
	readers sync.WaitGroup

	patience time.Duration                                        // for a line
	entering func(name string, in io.Writer, out io.Reader) error // what each user does after the first screen; may be nil

	mu        sync.Mutex
	clients   []*ssh.Client
	keyboards []io.Writer // of the terminals
	speakers  []io.Writer
	turn      int             // of the next speaker
	delays    []time.Duration // of each line at each terminal, since the last call of await
	wanted    int
	reached   chan struct{} // receives when there are as many delays as wanted
}

func newCrowd() *crowd {
	return &crowd{born: time.Now(), patience: patience, reached: make(chan struct{}, 1)}
}

func userName(i int) string { return fmt.Sprint("p", i) }

func speakerName(i int) string { return fmt.Sprint("speaker", i) }

// come logs in the users with the numbers from first on, spread over addrs, atOnce at a time.
func (c *crowd) come(addrs []string, first, users, atOnce int) error {
	slots, errs := make(chan struct{}, atOnce), make([]error, users)
	var wg sync.WaitGroup
	for i := range users {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = retry(func() error { return c.login(addrs[i%len(addrs)], userName(first+i), true, nil) })
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// addSpeakers logs in so many speakers, spread over addrs. name returns the name of each.
func (c *crowd) addSpeakers(addrs []string, speakers int, name func(int) string) error {
	for i := range speakers {
		if err := retry(func() error { return c.login(addrs[i%len(addrs)], name(i), false, nil) }); err != nil {
			return err
		}
	}
	return nil
}

// dial logs in with the cipher that OpenSSH prefers. It connects from a local address, unless that is nil.
func dial(addr, name string, from net.Addr) (*ssh.Client, error) {
	conn, err := (&net.Dialer{LocalAddr: from, Timeout: patience}).Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer time.AfterFunc(patience, func() { conn.Close() }).Stop()
	c, channels, requests, err := ssh.NewClientConn(conn, addr, &ssh.ClientConfig{ // it closes conn if it fails
		Config: ssh.Config{Ciphers: []string{ssh.CipherChaCha20Poly1305}},
		User:   name, Auth: []ssh.AuthMethod{ssh.PublicKeys(rig.Key(name))}, HostKeyCallback: ssh.InsecureIgnoreHostKey(),
	})
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(c, channels, requests), nil
}

// login connects one client, and waits for its first screen.
func (c *crowd) login(addr, name string, terminal bool, from net.Addr) error {
	client, err := dial(addr, name, from)
	if err != nil {
		return err
	}
	defer time.AfterFunc(patience, func() { client.Close() }).Stop()
	in, out, err := shell(client, terminal)
	if err == nil && c.entering != nil {
		err = c.entering(name, in, out)
	}
	if err != nil {
		client.Close()
		return fmt.Errorf("%s: %w", name, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clients = append(c.clients, client)
	if terminal {
		c.keyboards = append(c.keyboards, in)
		c.readers.Go(func() { c.read(out) })
	} else {
		c.speakers = append(c.speakers, in)
		c.readers.Go(func() { _, _ = io.Copy(io.Discard, out) })
	}
	return nil
}

// shell begins a session and reads its first screen.
func shell(client *ssh.Client, terminal bool) (io.Writer, io.Reader, error) {
	s, err := client.NewSession()
	if err != nil {
		return nil, nil, err
	}
	in, inErr := s.StdinPipe()
	out, err := s.StdoutPipe()
	end := "Welcome"
	if terminal {
		end, err = "> ", errors.Join(err, s.RequestPty("xterm-256color", 24, 80, nil))
	}
	if err := errors.Join(inErr, err, s.Shell()); err != nil {
		return nil, nil, err
	}
	return in, out, readUntil(out, end)
}

// readUntil reads until a text has come.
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

// user is one terminal that types. It reads only while it waits for an answer.
type user struct {
	*ssh.Client
	in  io.Writer
	out io.Reader
}

// newUser logs in. The caller closes the connection.
func newUser(addr, name string) (*user, error) {
	client, err := dial(addr, name, nil)
	if err != nil {
		return nil, err
	}
	defer time.AfterFunc(patience, func() { client.Close() }).Stop()
	u := &user{Client: client}
	if u.in, u.out, err = shell(client, true); err != nil {
		client.Close()
		return nil, err
	}
	return u, nil
}

// enter types keys, and waits for a text.
func (u *user) enter(keys, text string) error {
	defer time.AfterFunc(patience, func() { u.Close() }).Stop()
	if _, err := io.WriteString(u.in, keys); err != nil {
		return err
	}
	return readUntil(u.out, text)
}

// read notes how late each line is, until the connection ends.
func (c *crowd) read(out io.Reader) {
	sent := time.Duration(-1) // negative outside of a time
	for buf := make([]byte, 4<<10); ; {
		n, err := out.Read(buf)
		for _, b := range buf[:n] {
			switch {
			case b == sign:
				sent = 0
			case sent < 0:
			case '0' <= b && b <= '9':
				sent = 10*sent + time.Duration(b-'0')
			default:
				c.note(time.Since(c.born) - sent)
				sent = -1
			}
		}
		if err != nil {
			return
		}
	}
}

func (c *crowd) note(delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delays = append(c.delays, delay)
	if len(c.delays) == c.wanted {
		c.reached <- struct{}{} // it has room
	}
}

// line returns a line with the present time.
func (c *crowd) line() string { return fmt.Sprintf("%s %c%012d", sentence, sign, time.Since(c.born)) }

// say sends a line from the next speaker.
func (c *crowd) say() error {
	c.turn = (c.turn + 1) % len(c.speakers)
	_, err := fmt.Fprintf(c.speakers[c.turn], "%*s", c.bare, c.line()+"\n")
	return err
}

// talk says so many lines a second until end is closed or receives. It returns how late they were at the
// terminals, of which readers get each line.
func (c *crowd) talk(perSecond, readers int, end <-chan time.Time) ([]time.Duration, error) {
	began := time.Now()
	for said := 1; ; said++ {
		if err := c.say(); err != nil {
			return nil, err
		}
		next := began.Add(time.Duration(said) * time.Second / time.Duration(perSecond)) // a ticker would drop late lines
		select {
		case <-time.After(time.Until(next)):
		case <-end:
			return c.await(said * readers)
		}
	}
}

// talkDuring says so many lines a second for as long as an act takes, and returns how late they were.
func (c *crowd) talkDuring(perSecond, readers int, act func() error) ([]time.Duration, error) {
	var actErr error
	done := make(chan time.Time)
	go func() {
		defer close(done)
		actErr = act()
	}()
	delays, err := c.talk(perSecond, readers, done)
	<-done
	return delays, errors.Join(actErr, err)
}

// await waits for so many deliveries, and returns how late each was.
func (c *crowd) await(deliveries int) (delays []time.Duration, err error) {
	c.mu.Lock()
	c.wanted = deliveries
	waits := len(c.delays) < deliveries
	c.mu.Unlock()
	if waits {
		select {
		case <-c.reached:
		case <-time.After(c.patience):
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

// leave disconnects all clients.
func (c *crowd) leave() {
	for _, client := range c.clients {
		client.Close()
	}
	c.readers.Wait()
}
