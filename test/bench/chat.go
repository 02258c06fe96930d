package main

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/app"
	"moniker/test/rig"
)

const chatUser = "traveller"

// measureChat kills the leader while moniker chat is connected to it. The user types a line at once, and
// a terminal on another node waits for it.
func measureChat(b *bench) error {
	return b.withGroup(func(g *group) error {
		listener := newCrowd()
		defer listener.leave()
		config, err := writeSSHConfig(g.dir)
		if err := errors.Join(err, startMoniker(g, 3, "")); err != nil {
			return err
		}
		if err := listener.come(g.clientAddrs(), 0, 1, 1); err != nil {
			return err
		}
		g.nodes[2].args = []string{asChild, "moniker", "--dir", g.folder(2)} // its token is used
		var waits []float64
		for range b.kills {
			wait, err := killUnderChat(g, config, listener)
			if err != nil {
				return err
			}
			waits = append(waits, wait)
		}
		b.add("moniker chat on the killed leader: until its next line is read, p50", "ms", percentile(waits, 50))
		b.add("the same, longest", "ms", percentile(waits, 100))
		return nil
	})
}

// killUnderChat returns the milliseconds from the kill of the third node to the line, and starts the node again.
func killUnderChat(g *group, config string, listener *crowd) (float64, error) {
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	if _, err := g.admin("node lead " + nodeName(2)); err != nil {
		return 0, err
	}
	first, err := newUser(g.clientAddr(2), "first") // moniker chat does not wait for a node that starts
	if err != nil {
		return 0, err
	}
	defer first.Close()
	t, err := rig.StartInTerminal(exec.Command(self, asChild, "chat", "-F", config, chatUser+"@"+g.clientAddr(2)), 80, 24)
	if err != nil {
		return 0, err
	}
	defer t.Close()
	if err := t.AwaitOutput(chatUser+"> ", patience); err != nil {
		return 0, err
	}
	var wait float64
	for _, kills := range []bool{false, true} { // the first line shows that the new leader works
		line := listener.line()
		if kills {
			g.nodes[2].end(syscall.SIGKILL)
		}
		if _, err := io.WriteString(t.Keyboard, line+"\r"); err != nil {
			return 0, err
		}
		delays, err := listener.await(1)
		if err != nil {
			return 0, fmt.Errorf("%w: %q", err, t.Out.Tail())
		}
		wait = millis(delays[0])
	}
	return wait, g.nodes[2].start()
}

// writeSSHConfig writes an ssh_config that uses only files in dir, and returns its path.
func writeSSHConfig(dir string) (string, error) {
	key, err := ssh.MarshalPrivateKey(rig.PrivateKey(chatUser), "")
	if err != nil {
		return "", err
	}
	config, keyFile := filepath.Join(dir, "ssh_config"), filepath.Join(dir, "key")
	text := fmt.Appendf(nil, "IdentityFile %q\nIdentityAgent none\nUserKnownHostsFile %q\nGlobalKnownHostsFile none\nStrictHostKeyChecking accept-new\n",
		keyFile, filepath.Join(dir, "known_hosts"))
	return config, errors.Join(os.WriteFile(keyFile, pem.EncodeToMemory(key), 0o600), os.WriteFile(config, text, 0o600))
}

// runChat runs a child process with moniker chat.
func runChat(args []string) error {
	exit := app.Main(context.Background(), append([]string{"chat"}, args...), app.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
	return fmt.Errorf("moniker chat has ended with exit status %d", exit)
}
