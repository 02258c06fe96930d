package bridge

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/client/sshclient"
	"moniker/cmd/moniker/client/webhook"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/record"
	"moniker/transport"
)

// webhookCommand holds the options and I/O streams of one run of `moniker webhook`.
type webhookCommand struct {
	rooms                      []string
	listen, secret, secretFile string
	in                         io.Reader
	out, errs                  io.Writer
}

// Webhook returns the command moniker webhook.
func Webhook(in io.Reader, out, errs io.Writer) *cobra.Command {
	o := sshclient.Options{OnlyKey: true}
	h := webhookCommand{in: in, out: out, errs: errs}
	cmd := cli.Command("webhook USER@HOST,HOST,...", "relay Slack-style webhook posts to a room", func(cmd *cobra.Command, args []string) (err error) {
		if len(h.rooms) == 0 {
			return cli.UsageErrorf(cmd, "--room is missing.")
		}
		if o.Key() == "" {
			return &cli.Error{
				Exit: cli.Usage, What: "-i KEY is missing. The webhook needs a key of its own, because its user becomes a bot.",
				Do: "To create one: ssh-keygen -t ed25519 -N '' -f alerts.key",
			}
		}
		for i, typed := range h.rooms {
			if h.rooms[i], err = chat.ParseRoom(strings.TrimSpace(typed)); err != nil {
				return cli.UsageErrorf(cmd, "--room %q: %v", typed, err)
			}
		}
		if _, _, err := net.SplitHostPort(h.listen); err != nil {
			return cli.UsageErrorf(cmd, "--listen must be HOST:PORT, such as 127.0.0.1:8065.")
		}
		nodes, err := sshclient.Resolve(args[0], o)
		if err != nil {
			return err
		}
		if err := h.run(cmd.Context(), nodes); cmd.Context().Err() == nil {
			return err
		}
		return nil
	})
	cmd.Long = "Accept Slack's incoming-webhook JSON at a secret path, and send it to a room as\n" +
		"plain text. The HTTP status is 200 when the cluster has accepted the message.\n" +
		"When a node fails, the bot continues on another node.\n\n" +
		"The bot creates no room, and a private room needs an /invite. The webhook exits\n" +
		"if it can join none of its rooms. If a post's channel is none of them, the post\n" +
		"goes to the first, unless another one is private or missing.\n\n" +
		"The bot needs a key of its own. It uses OpenSSH's known_hosts and ~/.ssh/config."
	cmd.Example = "  ssh-keygen -t ed25519 -N '' -f alerts.key\n" +
		"  moniker webhook -i alerts.key -p 2222 alerts@chat1,chat2,chat3 --room ops"
	o.AddFlags(cmd.Flags())
	cmd.Flags().StringSliceVar(&h.rooms, "room", nil, "existing room to post in; if there are several, a post's channel selects one, and the first is the default")
	cmd.Flags().StringVar(&h.listen, "listen", "127.0.0.1:8065", "HOST:PORT to listen on for HTTP")
	cli.PathVar(cmd.Flags(), &h.secretFile, "secret-file",
		"file with the secret path, created if missing (default moniker/webhook-secret in your configuration folder)")
	return cmd
}

// run serves the webhook until ctx is done or the cluster ends the bot's session.
func (w *webhookCommand) run(ctx context.Context, nodes *sshclient.Nodes) (err error) {
	if w.secret, w.secretFile, err = loadOrCreateSecret(w.secretFile, "webhook-secret"); err != nil {
		return err
	}
	tcp := net.ListenConfig{Control: transport.LimitSegmentSize} // transport.TCP would give up on a sender after 5 s
	tcp.SetMultipathTCP(false)
	l, err := tcp.Listen(context.Background(), "tcp", w.listen)
	if err != nil {
		return cli.Failf("Name another address with --listen.", "cannot listen on %s: %v.", w.listen, cli.Reason(err))
	}
	defer l.Close()
	config, wait, err := connect(ctx, nodes, w.in, w.errs)
	if err != nil {
		return err
	}
	defer wait()
	config.Trouble = client.LogTo(w.errs)
	c := client.New(config)

	// The client outlives ctx, so that HTTP requests in flight still get their responses.
	session, endSession := context.WithCancel(context.WithoutCancel(ctx))
	defer endSession()
	ctx, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		ended <- c.Run(session)
		stop()
	}()
	err = w.serve(ctx, c, l)
	defer time.AfterFunc(time.Second, endSession).Stop()
	c.Send(client.Request{Do: "quit"}, nil)
	return cmp.Or(toCLIError(<-ended), err)
}

// serve registers the bot's nickname, joins the rooms, and then handles HTTP requests until ctx is done.
func (w *webhookCommand) serve(ctx context.Context, c *client.Client, l net.Listener) error {
	offer := client.Request{Do: "offer"}
	var hello client.Event
	for hello = range c.Events(ctx) {
		break
	}
	if hello.Event == "" {
		return nil // the client has stopped, and its Run method returns the reason
	}
	c.Send(offer, nil)
	// Register the nickname before joining, because invitations and registered-only rooms both require a registered
	// nickname.
	if err := registerBotNick(ctx, c, hello.Nick); isRefusal(err) {
		fmt.Fprintf(w.errs, "The nickname %s may pass to another user while the webhook is stopped, because the webhook cannot register it. %v\n", hello.Nick, err)
	}
	missing, err := joinRooms(ctx, c, hello.Nick, w.rooms, w.errs)
	if err != nil {
		return err
	}
	handler := webhook.New(c, hello, w.secret, w.rooms, w.errs)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for _, room := range missing {
		running.Go(func() { joinWhenPossible(ctx, c, hello.Nick, room, w.errs) })
	}
	running.Go(func() {
		for e := range c.Events(ctx) {
			switch {
			case e.Event == "hello":
				handler.SetLimits(e)
				c.Send(offer, nil)
			case e.Event == record.Left && slices.Contains(w.rooms, e.Room):
				warnIfUnread(ctx, c, e.Room, w.errs)
			}
		}
	})
	path := "<the secret in " + cli.Path(w.secretFile) + ">"
	if f, is := w.out.(*os.File); is && term.IsTerminal(int(f.Fd())) {
		path = w.secret
	}
	joined := slices.DeleteFunc(slices.Clone(w.rooms), func(room string) bool { return slices.Contains(missing, room) })
	fmt.Fprintf(w.out, "%s posts in %s. Listening on http://%s/%s\n", hello.Nick, strings.Join(joined, ", "), l.Addr(), path)
	if err := handler.Serve(ctx, l); err != nil {
		return cli.Failf("", "cannot accept connections on %s: %v.", l.Addr(), err)
	}
	return nil
}
