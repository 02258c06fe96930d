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

	"moniker/cmd/moniker/client/irc"
	"moniker/sshfront/bot/client"
	"moniker/test/support/fake"
)

// runBridge runs a bridge whose first connection is c. It writes the bridge's error to the output, as the real
// program does.
func (v *Client) runBridge(c *ssh.Client, serve func(client.Config) error) {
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
	v.runInBackground(func() int {
		if err := serve(config); err != nil {
			fmt.Fprintln(&v.Out, err)
			return 1
		}
		return 0
	})
	run := v.Runs[len(v.Runs)-1]
	v.Cleanup(func() { <-run.ended })
}

// connectIRC runs moniker irc for an IRC client with the message-tags capability, which is needed to receive
// reactions.
func (v *Client) connectIRC(c *ssh.Client) {
	lines, input := io.Pipe()
	v.runBridge(c, func(config client.Config) error {
		return (&irc.Server{Cluster: config}).ServeConn(v.Context(), struct {
			io.ReadCloser
			io.Writer
		}{lines, &v.Out})
	})
	v.Input = func(text string) { _, _ = io.WriteString(input, text) } // the error is ignored, because the bridge may have exited
	v.Input("CAP REQ message-tags\nCAP END\n")
}

// connectWebhook runs moniker webhook for the client's room, or for #ops if its place is not a room. Each input
// becomes the body of an HTTP POST, and the responses are written to the output.
func (v *Client) connectWebhook(c *ssh.Client) {
	l, room := fake.Listen(), "#"+v.place
	if strings.HasPrefix(v.place, "@") {
		room = "#ops"
	}
	v.runBridge(c, func(config client.Config) error {
		return ServeWebhook(v.Context(), config, l, "secret", room)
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
		if body != "\n" { // skip the empty initial input
			go post(body) // the goroutine exits when the webhook stops, at the latest
		}
	}
}
