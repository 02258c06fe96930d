package main

import (
	"io"
	"net"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// bareServer is a minimal chat server on golang.org/x/crypto/ssh that serves as a baseline. It broadcasts each
// client's input to all terminals, using one writer goroutine per terminal.
type bareServer struct {
	config    ssh.ServerConfig
	mu        sync.Mutex
	terminals map[chan []byte]struct{}
}

// runBareServer is the main function of a child process that runs a bareServer.
func runBareServer(addr string) error {
	b := &bareServer{terminals: map[chan []byte]struct{}{}}
	b.config.PublicKeyCallback = func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) { return nil, nil }
	b.config.AddHostKey(rig.Key("host"))
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	go serveParent(commandHandlers{})
	for {
		c, err := ln.Accept()
		if err != nil {
			return err
		}
		go b.serve(c)
	}
}

func (b *bareServer) serve(c net.Conn) {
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
		go b.handleRequests(ch, reqs)
		go b.broadcastInput(ch)
	}
}

// handleRequests accepts every channel request, and sends a welcome screen when the shell starts.
func (b *bareServer) handleRequests(ch ssh.Channel, reqs <-chan *ssh.Request) {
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

// broadcastInput forwards a client's input to all terminals.
func (b *bareServer) broadcastInput(in io.Reader) {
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
