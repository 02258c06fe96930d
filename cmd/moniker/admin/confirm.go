package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// asking gives a command that calls confirm its option.
func (c *call) asking(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&c.yes, "yes", false, "do not ask at a terminal")
	return cmd
}

// answerWithin is how long a question waits, because a script can have a terminal that looks like a user's.
const answerWithin = 30 * time.Second

// confirm shows a warning and asks a question, and returns an error unless the answer is yes. Without a
// terminal, and with --yes, it returns nil at once. An answer takes time, so confirm then checks the
// caller's right again, and returns the result of recheck.
func (c *call) confirm(ctx context.Context, warning *cli.Error, question string, recheck func() error) error {
	err := c.ask(ctx, warning, question+" [y/N] ", recheck, "y", "yes")
	if errors.Is(err, sshfront.ErrNoKeyboard) {
		return nil
	}
	return err
}

// confirmErasure is confirm for what cannot be undone. The answer is a word, and without a terminal it needs --yes.
func (c *call) confirmErasure(ctx context.Context, warning, word string) error {
	return c.insist(ctx, &cli.Error{Exit: cli.Failed, What: warning}, "Type "+safe.Line(word)+" to go on: ", word)
}

// insist is ask for a command that needs --yes without a terminal.
func (c *call) insist(ctx context.Context, warning *cli.Error, question string, yes ...string) error {
	err := c.ask(ctx, warning, question, func() error { return nil }, yes...)
	if errors.Is(err, sshfront.ErrNoKeyboard) {
		return cli.Failf(strings.TrimSpace(warning.Do+"\nNothing was changed. To go on without a terminal, add --yes"), "%s", warning.What)
	}
	return err
}

// ask is confirm with the answers that mean yes. It returns sshfront.ErrNoKeyboard if there is no terminal.
func (c *call) ask(ctx context.Context, warning *cli.Error, question string, recheck func() error, yes ...string) error {
	if c.yes {
		return nil
	} else if c.Ask == nil {
		return sshfront.ErrNoKeyboard
	}
	waiting, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	go func() {
		select {
		case <-c.config.Stopping:
			cancel()
		case <-waiting.Done():
		}
	}()
	var text strings.Builder
	cli.Print(&text, warning)
	answer, err := c.Ask(waiting, text.String()+question)
	switch {
	case errors.Is(err, sshfront.ErrNoKeyboard):
		return err
	case err != nil && errors.Is(waiting.Err(), context.DeadlineExceeded):
		return cli.Failf("To leave the question out, as a script must: add --yes", "no answer within %s, so nothing was changed.", render.Ago(answerWithin))
	case err != nil || !slices.ContainsFunc(yes, func(w string) bool { return strings.EqualFold(w, strings.TrimSpace(answer)) }):
		return c.unlessStopping(cli.Failf("", "nothing was changed."))
	}
	if err := c.changeBlind(ctx); err != nil {
		return err
	}
	return recheck()
}
