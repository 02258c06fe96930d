package bridge

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/sshclient"
	"moniker/cmd/moniker/internal/webhook"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
)

// hook is a run of `moniker webhook`.
type hook struct {
	rooms                      []string
	listen, secret, secretFile string
	in                         io.Reader
	out, errs                  io.Writer
}

// Webhook returns the command.
func Webhook(in io.Reader, out, errs io.Writer) *cobra.Command {
	var o sshclient.Options
	h := hook{in: in, out: out, errs: errs}
	cmd := cli.Command("webhook USER@HOST,HOST,...", "say in a room what programs post to a Slack webhook", func(cmd *cobra.Command, args []string) (err error) {
		if len(h.rooms) == 0 {
			return cli.UsageErrorf(cmd, "--room is missing.")
		}
		if o.Key == "" {
			return &cli.Error{
				Exit: cli.Usage, What: "-i KEY is missing. The webhook needs a key of its own, because its user becomes a bot.",
				Do: "To make one: ssh-keygen -t ed25519 -N '' -f alerts.key",
			}
		}
		for i, typed := range h.rooms {
			if h.rooms[i], err = chat.Room(strings.TrimSpace(typed)); err != nil {
				return cli.UsageErrorf(cmd, "--room %q: %v", typed, err)
			}
		}
		if _, _, err := net.SplitHostPort(h.listen); err != nil {
			return cli.UsageErrorf(cmd, "--listen must be HOST:PORT, such as 127.0.0.1:8065.")
		}
		nodes, err := sshclient.Find(args[0], o)
		if err != nil {
			return err
		}
		if err := h.run(cmd.Context(), nodes); cmd.Context().Err() == nil {
			return err
		}
		return nil
	})
	cmd.Long = "Take Slack's incoming-webhook JSON at a secret path, and say it in a room as plain text. The answer is\n" +
		"200 when the cluster has accepted the message. When a node dies, the bot continues at another one.\n" +
		"It needs a key of its own. known_hosts and ~/.ssh/config are those of OpenSSH.\n\n" +
		"  moniker webhook -i alerts.key alerts@chat1,chat2,chat3 --room ops"
	o.AddFlags(cmd.Flags())
	cmd.Flags().StringSliceVar(&h.rooms, "room", nil, "room to post in; a post's channel can pick a further one")
	cmd.Flags().StringVar(&h.listen, "listen", "127.0.0.1:8065", "address for HTTP")
	cli.PathVar(cmd.Flags(), &h.secretFile, "secret-file", "file with the secret path, made if missing (default moniker/webhook-secret in your configuration folder)")
	return cmd
}

// run serves until ctx ends or the bot may not stay.
func (h *hook) run(ctx context.Context, nodes *sshclient.Nodes) (err error) {
	if h.secret, h.secretFile, err = secretIn(h.secretFile, "webhook-secret"); err != nil {
		return err
	}
	l, err := net.Listen("tcp", h.listen)
	if err != nil {
		return cli.Failf("Name another address with --listen.", "cannot listen on %s: %v.", h.listen, cli.Reason(err))
	}
	defer l.Close()
	config, wait, err := connect(ctx, nodes, h.in, h.errs)
	if err != nil {
		return err
	}
	defer wait()
	config.Trouble = client.LogTo(h.errs)
	c := client.New(config)

	// The client outlives ctx, so that the posts in flight get their answers.
	session, endSession := context.WithCancel(context.WithoutCancel(ctx))
	defer endSession()
	ctx, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		ended <- c.Run(session)
		stop()
	}()
	err = h.serve(ctx, c, l)
	defer time.AfterFunc(time.Second, endSession).Stop()
	c.Send(client.Request{Do: "quit"}, nil)
	return cmp.Or(explain(<-ended), err)
}

// serve registers the name and joins the rooms, and then answers posts until ctx ends.
func (h *hook) serve(ctx context.Context, c *client.Client, l net.Listener) error {
	offer := client.Request{Do: "offer"}
	var hello client.Event
	for hello = range c.Events(ctx) {
		break
	}
	if hello.Event == "" {
		return nil // the client has stopped, and Run says why
	}
	c.Send(offer, nil)
	// The name comes first, because an invitation needs it, and so does a room for registered users.
	if err := registerName(ctx, c, hello); isRefusal(err) {
		fmt.Fprintf(h.errs, "The name %s may pass to another user while the webhook is stopped, because the webhook cannot register it. %v\n", hello.Nick, err)
	}
	for _, room := range h.rooms {
		if _, err := c.Do(ctx, client.Request{Do: "join", Room: room}); err != nil {
			return joinError(hello.Nick, room, err)
		}
	}
	handler := webhook.New(c, hello, h.secret, h.rooms, h.errs)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	sharer := newRoomSharer(c, h.rooms, h.errs)
	sharer.observe(hello)
	running.Go(func() { sharer.run(ctx) })
	running.Go(func() {
		for e := range c.Events(ctx) {
			sharer.observe(e)
			if e.Event == "hello" {
				handler.SetLimits(e)
				c.Send(offer, nil)
			}
		}
	})
	path := "<the secret in " + cli.Path(h.secretFile) + ">"
	if f, is := h.out.(*os.File); is && term.IsTerminal(int(f.Fd())) {
		path = h.secret
	}
	fmt.Fprintf(h.out, "%s posts in %s. Listening on http://%s/%s\n", hello.Nick, strings.Join(h.rooms, ", "), l.Addr(), path)
	if err := handler.Serve(ctx, l); err != nil {
		return cli.Failf("", "cannot accept connections on %s: %v.", l.Addr(), err)
	}
	return nil
}
