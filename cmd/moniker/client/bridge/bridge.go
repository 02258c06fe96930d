// Package bridge implements the commands that translate another protocol to moniker-json: `moniker irc` and `moniker
// webhook`. They run on the user's machine with the user's key, and the cluster enforces all rules. This package
// contains their command-line handling and shared helpers. Packages irc and webhook implement the
// protocols.
package bridge

import (
	"context"
	"errors"
	"io"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/client/chat"
	"moniker/cmd/moniker/client/sshclient"
	"moniker/sshfront/bot/client"
)

// connect logs in once, so that any host key or passphrase prompts appear at startup. It returns the client
// configuration for dialing the nodes. The caller must call wait after all its clients have stopped.
func connect(ctx context.Context, nodes *sshclient.Nodes, in io.Reader, errs io.Writer) (_ client.Config, wait func(), _ error) {
	d, err := chat.FirstLogin(ctx, nodes, in, errs)
	if err != nil {
		return client.Config{}, nil, err
	}
	return client.Config{
		Nodes: d.Names,
		Dial: func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
			conn, err := d.Dial(ctx, node)
			if err != nil {
				return nil, err
			}
			defer context.AfterFunc(ctx, func() { conn.Close() })() // the node may fall silent during Open
			return client.Open(conn)
		},
	}, d.Wait, nil
}

// toCLIError converts an error from client.Client.Run to a user-facing error.
func toCLIError(err error) error {
	var bye *client.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &bye) && error(bye) == err:
		return cli.Failf("", "%s", bye.Text)
	}
	return &cli.Error{Exit: cli.NoLeader, What: "No node accepts your login.", Do: err.Error()}
}
