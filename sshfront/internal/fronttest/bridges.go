package fronttest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/bridge/bridgetest"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/fake"
)

// runBridge runs a bridge whose first connection is c. It shows the bridge's error, as the program does.
func (v *Visit) runBridge(c *ssh.Client, serve func(client.Config) error) {
	config := client.Config{
		Nick:    cmp.Or(v.User, "alice"),
		Nodes:   func() []string { return []string{"n1"} },
		Trouble: client.LogTo(&v.Out),
		Dial: func(context.Context, string) (_ io.ReadWriteCloser, err error) {
			if c == nil {
				c, err = v.Dial()
			}
			if err != nil {
				return nil, err
			}
			defer func() { c = nil }()
			return client.Open(c)
		},
	}
	v.background(func() int {
		if err := serve(config); err != nil {
			fmt.Fprintln(&v.Out, err)
			return 1
		}
		return 0
	})
	run := v.Runs[len(v.Runs)-1]
	v.Cleanup(func() { <-run.ended })
}

// connectIRC runs moniker irc for a client with tags, which it needs to get reactions.
func (v *Visit) connectIRC(c *ssh.Client) {
	lines, input := io.Pipe()
	v.runBridge(c, func(config client.Config) error {
		return bridgetest.ServeIRC(v.Context(), config, struct {
			io.ReadCloser
			io.Writer
		}{lines, &v.Out})
	})
	v.Input = func(text string) { _, _ = io.WriteString(input, text) } // the bridge may have ended
	v.Input("CAP REQ message-tags\nCAP END\n")
}

// connectWebhook runs moniker webhook for the visit's room, or else for #ops. Each input is the body of a post, and
// the output has the answers.
func (v *Visit) connectWebhook(c *ssh.Client) {
	l, room := fake.Listen(), "#"+v.place
	if strings.HasPrefix(v.place, "@") {
		room = "#ops"
	}
	v.runBridge(c, func(config client.Config) error {
		return bridgetest.ServeWebhook(v.Context(), config, l, "secret", room)
	})
	sender := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return l.Dial(netip.MustParseAddr(AliceAddress))
		},
	}}
	post := func(body string) {
		answer, err := sender.Post("http://webhook.invalid/secret", "application/json", strings.NewReader(body))
		if err != nil {
			fmt.Fprintln(&v.Out, err)
			return
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		fmt.Fprintln(&v.Out, answer.StatusCode, string(text))
	}
	v.Input = func(body string) {
		if body != "\n" { // the way has no first input
			go post(body) // it ends with the webhook
		}
	}
}
