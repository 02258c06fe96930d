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
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/test/support/rig"
)

const chatUser = "traveller"

// measureChatFailover kills the leader while `moniker chat` is connected to it. The user immediately types a message,
// and the benchmark measures how long it takes to reach a terminal on another node.
func measureChatFailover(b *bench) error {
	return b.withGroup(func(g *processGroup) error {
		listener := newClientPool()
		defer listener.disconnect()
		config, err := writeSSHConfig(g.dir)
		if err := errors.Join(err, startMoniker(g, 3, nil)); err != nil {
			return err
		}
		if err := listener.addListeners(g.clientAddrs(), 0, 1, 1); err != nil {
			return err
		}
		g.nodes[2].args = []string{childArg, "moniker", "--dir", g.dataDir(2)} // restart without --join, because the join token is already spent
		var waits []float64
		for range b.kills {
			wait, err := timeChatFailover(g, config, listener)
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

// timeChatFailover kills the third node while `moniker chat` is connected to it, and returns the milliseconds until
// the client's next message is delivered. It then restarts the node.
func timeChatFailover(g *processGroup, config string, listener *clientPool) (float64, error) {
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	if _, err := g.runAdmin("node lead " + nodeName(2)); err != nil {
		return 0, err
	}
	first, err := newInteractiveUser(g.clientAddr(2), "first") // wait until the node serves users, because moniker chat does not wait for a starting node
	if err != nil {
		return 0, err
	}
	defer first.Close()
	t, err := rig.StartInTerminal(exec.Command(self, childArg, "client", "chat", "-F", config, chatUser+"@"+g.clientAddr(2)), 80, 24)
	if err != nil {
		return 0, err
	}
	defer t.Close()
	if err := t.AwaitOutput(chatUser+"> ", defaultTimeout); err != nil {
		return 0, err
	}
	var wait float64
	for _, kills := range []bool{false, true} { // the first round sends a message without killing a node, to confirm that the new leader works
		line := listener.timestampedMessage()
		if kills {
			g.nodes[2].stop(syscall.SIGKILL)
		}
		if _, err := io.WriteString(t.Keyboard, line+"\r"); err != nil {
			return 0, err
		}
		delays, err := listener.awaitDeliveries(1)
		if err != nil {
			return 0, fmt.Errorf("%w: %q", err, t.Out.Tail())
		}
		wait = millis(delays[0])
	}
	return wait, g.nodes[2].start()
}

// writeSSHConfig writes an ssh_config that uses only files in dir, and returns its path.
func writeSSHConfig(dir string) (string, error) {
	config, keyFile := filepath.Join(dir, "ssh_config"), filepath.Join(dir, "key")
	text := fmt.Appendf(nil, "IdentityFile %q\nIdentityAgent none\nUserKnownHostsFile %q\nGlobalKnownHostsFile none\nStrictHostKeyChecking accept-new\n",
		keyFile, filepath.Join(dir, "known_hosts"))
	return config, errors.Join(writePrivateKey(keyFile, chatUser), os.WriteFile(config, text, 0o600))
}

// writePrivateKey writes the test key with the given name in OpenSSH's format.
func writePrivateKey(file, name string) error {
	key, err := ssh.MarshalPrivateKey(rig.PrivateKey(name), "")
	if err != nil {
		return err
	}
	return os.WriteFile(file, pem.EncodeToMemory(key), 0o600)
}

// runClient is the main function of a child process that runs `moniker chat` or `moniker webhook`.
func runClient(args []string) error {
	exit := app.Main(context.Background(), args, cmdio.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
	return fmt.Errorf("moniker %s has ended with exit status %d", args[0], exit)
}
