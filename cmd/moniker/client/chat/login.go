package chat

import (
	"context"
	"fmt"
	"io"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/client/sshclient"
	"moniker/sshfront/reconnect"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
)

// FirstLogin logs in once, at the first node that accepts the login, and returns a Dialer that no longer prompts. It
// is intended for commands that reconnect repeatedly but can prompt the user only at startup. Prompts require both in
// and out to be a terminal. The returned errors are user-facing.
func FirstLogin(ctx context.Context, nodes *sshclient.Nodes, in io.Reader, out io.Writer) (*sshclient.Dialer, error) {
	var prompter sshclient.Prompter = nonInteractivePrompter{out}
	if t, is := openTerminal(ctx, in, out); is {
		prompter = t
	}
	l := localeLanguage()
	nodes.Lang = l
	d, err := nodes.Dialer(prompter)
	if err != nil {
		return nil, err
	}
	first, err := reconnect.First(ctx, nodes.Names(), func(ctx context.Context, name string) (login, error) {
		conn, err := d.Dial(ctx, name)
		if err != nil {
			return login{}, &resume.NodeError{Node: name, Err: err}
		}
		return login{conn, name}, nil
	}, d.Waiting)
	switch {
	case err == nil:
		d.Settle(first.node)
		first.Close()
		return d, nil
	case ctx.Err() != nil:
		return nil, cli.Failf("", "%s", l.Text("interrupted."))
	}
	return nil, toCLIError(l, err, d.Banner())
}

// login is a connection to a node.
type login struct {
	io.Closer
	node string
}

// nonInteractivePrompter is a Prompter that prints warnings and fails every prompt.
type nonInteractivePrompter struct{ out io.Writer }

func (nonInteractivePrompter) Ask(string) (string, error) {
	return "", lang.New("its host key is not known, and there is no terminal to ask at. Log in once with ssh")
}

func (nonInteractivePrompter) AskSecret(string) (string, error) {
	return "", lang.New("it has a passphrase, and there is no terminal to ask at. Add it to the agent")
}

func (n nonInteractivePrompter) Warn(text string) {
	fmt.Fprintln(n.out, localeLanguage().Text("Warning: %s", text))
}
