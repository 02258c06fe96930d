package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"moniker/test/support/rig"
)

const (
	webhookUser   = "alerts"
	webhookSecret = "secret-of-the-benchmark"
)

// farClient is a running client program that is ready to post.
type farClient struct {
	*rig.Process
	send       func(text string) error
	stop       func()
	showsLines bool // the program prints the lines of other users
}

// clientCommand returns the command for a client program. All nodes have one host key, which it knows under one name.
func (f *farBench) clientCommand(name, user string, hosts []string, options ...string) *exec.Cmd {
	line := append([]string{}, f.program...)
	line = append(line, name, "-F", f.sshConfig, "-o", "HostKeyAlias=moniker", user+"@"+strings.Join(hosts, ","))
	return rig.Command(nil, append(line, options...)...)
}

// startChat starts `moniker chat` on a terminal, and waits for its prompt.
func (f *farBench) startChat(hosts []string) (*farClient, error) {
	t, err := rig.StartInTerminal(f.clientCommand("chat", chatUser, hosts), 80, 24)
	if err != nil {
		return nil, err
	}
	if err := t.AwaitOutput(chatUser+monikerPrompt, defaultTimeout); err != nil {
		t.Close()
		return nil, err
	}
	send := func(text string) error {
		_, err := io.WriteString(t.Keyboard, text+"\r")
		return err
	}
	return &farClient{Process: t.Process, send: send, stop: t.Close, showsLines: true}, nil
}

// startWebhook starts `moniker webhook`, and waits until it serves posts.
func (f *farBench) startWebhook(hosts []string) (*farClient, error) {
	key, secret := filepath.Join(f.dir, "webhook-key"), filepath.Join(f.dir, "webhook-secret")
	if err := errors.Join(writePrivateKey(key, webhookUser), os.WriteFile(secret, []byte(webhookSecret), 0o600)); err != nil {
		return nil, err
	}
	addr := f.clientAddr(len(f.nodes)) // a reserved port without a node
	p, err := rig.Start(f.clientCommand("webhook", webhookUser, hosts, "-i", key, "--room", "lobby", "--listen", addr, "--secret-file", secret))
	if err != nil {
		return nil, err
	}
	if err := p.AwaitOutput("Listening on", defaultTimeout); err != nil {
		p.Kill()
		return nil, err
	}
	send := func(text string) error { return postToWebhook("http://"+addr+"/"+webhookSecret, text) }
	return &farClient{Process: p, send: send, stop: p.Kill}, nil
}

// postToWebhook posts a text once, and returns an error unless the cluster has accepted it.
func postToWebhook(url, text string) error {
	client := &http.Client{Timeout: defaultTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Post(url, "application/json", strings.NewReader(fmt.Sprintf(`{"text":%q}`, text)))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the webhook has answered %s: %s", response.Status, body)
	}
	return err
}
