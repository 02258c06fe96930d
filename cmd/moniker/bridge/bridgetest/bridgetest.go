// Package bridgetest runs the IRC bridge and the webhook on connections that a test provides, also in virtual time.
// The front end's tests need it, because the bridges and the fake cluster are internal to different folders.
// Only tests may import it.
package bridgetest

import (
	"context"
	"io"
	"net"
	"sync"

	"moniker/cmd/moniker/internal/irc"
	"moniker/cmd/moniker/internal/webhook"
	"moniker/sshfront/bot/client"
)

// ServeIRC serves one IRC client without a password, until conn or ctx ends. It closes conn. The error says why
// the cluster has ended or refused the session.
func ServeIRC(ctx context.Context, cluster client.Config, conn io.ReadWriteCloser) error {
	srv := &irc.Server{Cluster: cluster}
	return srv.ServeConn(ctx, conn)
}

// ServeWebhook answers posts to the path /secret, until ctx or the bot's session ends. It closes l. rooms are names
// with "#", and the first is the default. The bot joins none of them, so that the test decides where it is a member.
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
				_ = handler.Serve(ctx, l) // it fails if the test closes l
				stop()
			})
		}
		handler.SetLimits(e)
	}
	return <-ended
}
