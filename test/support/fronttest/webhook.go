package fronttest

import (
	"context"
	"io"
	"net"
	"sync"

	"moniker/cmd/moniker/client/webhook"
	"moniker/sshfront/bot/client"
)

// ServeWebhook handles HTTP posts to the path /<secret> until ctx is done or the bot's session ends. It closes l.
// Room names must include the "#", and the first room is the default. The bot joins none of the rooms, so that the
// test controls its memberships.
func ServeWebhook(ctx context.Context, cluster client.Config, l net.Listener, secret string, rooms ...string) error {
	defer l.Close()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	c := client.New(cluster)
	ended := make(chan error, 1)
	running.Go(func() {
		ended <- c.Run(ctx)
		stop()
	})
	var handler *webhook.Handler
	for e := range c.Events(ctx) {
		if e.Event != "hello" {
			continue
		}
		c.Send(client.Request{Do: "offer"}, nil)
		if handler == nil {
			handler = webhook.New(c, e, secret, rooms, io.Discard)
			running.Go(func() {
				_ = handler.Serve(ctx, l) // Serve fails if the test closes l
				stop()
			})
		}
		handler.SetLimits(e)
	}
	return <-ended
}
