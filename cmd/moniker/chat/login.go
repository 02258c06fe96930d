package chat

import (
	"context"
	"errors"
	"fmt"
	"io"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/sshclient"
	"moniker/sshfront/lang"
	"moniker/sshfront/resume"
)

// FirstLogin is for commands that connect again and again, and can ask the user only at their start. It logs in
// once, at the first node that allows it, and returns a Dialer that is settled. Questions need a terminal as in
// and out. Errors are for the user.
func FirstLogin(ctx context.Context, nodes *sshclient.Nodes, in io.Reader, out io.Writer) (*sshclient.Dialer, error) {
	var user sshclient.Prompter = noTerminal{out}
	if t, is := openTerminal(ctx, in, out); is {
		user = t
	}
	l := language()
	nodes.Lang = l
	d, err := nodes.Dialer(user)
	if err != nil {
		return nil, err
	}
	var failed []error
	for _, name := range nodes.Names() {
		conn, err := d.Dial(ctx, name)
		if err == nil {
			d.Settle()
			conn.Close()
			return d, nil
		} else if ctx.Err() != nil {
			return nil, cli.Failf("", "%s", l.Text("interrupted."))
		}
		failed = append(failed, &resume.NodeError{Node: name, Err: err})
		if errors.Is(err, resume.ErrKey) {
			break // the next node would ask for the same passphrase
		}
	}
	return nil, explain(l, errors.Join(failed...), d.Banner())
}

// noTerminal is a Prompter that can only warn.
type noTerminal struct{ out io.Writer }

func (noTerminal) Ask(string) (string, error) {
	return "", lang.New("its host key is not known, and there is no terminal to ask at. Log in once with ssh")
}

func (noTerminal) AskSecret(string) (string, error) {
	return "", lang.New("it has a passphrase, and there is no terminal to ask at. Add it to the agent")
}

func (n noTerminal) Warn(text string) { fmt.Fprintln(n.out, language().Text("Warning: %s", text)) }
