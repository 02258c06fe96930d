package main

import (
	"io"
	"net"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"moniker/test/rig"
)

// bare is the least that a chat on golang.org/x/crypto/ssh has to do. It writes what a client sends
// to all terminals, each from a goroutine of its own.
type bare struct {
	config    ssh.ServerConfig
	mu        sync.Mutex
	terminals map[chan []byte]struct{}
}

// runBare runs a child process with a bare server.
func runBare(addr string) error {
	b := &bare{terminals: map[chan []byte]struct{}{}}
	b.config.PublicKeyCallback = func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) { return nil, nil }
	b.config.AddHostKey(rig.Key("host"))
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	go obey(commands{})
	for {
		c, err := ln.Accept()
		if err != nil {
			return err
		}
		go b.serve(c)
	}
}

func (b *bare) serve(c net.Conn) {
	conn, chans, reqs, err := ssh.NewServerConn(c, &b.config)
	if err != nil {
		return
	}
	defer conn.Close()
	go ssh.DiscardRequests(reqs)
	for next := range chans {
		ch, reqs, err := next.Accept()
		if err != nil {
			return
		}
		go b.answer(ch, reqs)
		go b.read(ch)
	}
}

// answer accepts every request, and shows a first screen.
func (b *bare) answer(ch ssh.Channel, reqs <-chan *ssh.Request) {
	lines := make(chan []byte, 1)
	defer close(lines)
	go func() {
		for l := range lines {
			_, _ = ch.Write(l)
		}
	}()
	for r := range reqs {
		_ = r.Reply(true, nil)
		switch r.Type {
		case "pty-req":
			b.mu.Lock()
			b.terminals[lines] = struct{}{}
			b.mu.Unlock()
		case "shell":
			lines <- []byte("Welcome" + strings.Repeat("x", 300) + "> ")
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.terminals, lines)
}

// read passes on what a client sends.
func (b *bare) read(in io.Reader) {
	for buf := make([]byte, 2<<10); ; {
		n, err := in.Read(buf)
		if err != nil {
			return
		}
		text := slices.Clone(buf[:n])
		b.mu.Lock()
		for lines := range b.terminals {
			lines <- text
		}
		b.mu.Unlock()
	}
}
