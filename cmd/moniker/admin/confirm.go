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
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

// withYesFlag adds the --yes flag to a command that asks for confirmation.
func (c *call) withYesFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&c.yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// promptTimeout limits how long a prompt waits for an answer, because a script may run with a terminal and never
// answer.
const promptTimeout = 30 * time.Second

// confirmIfTerminal shows a warning and a yes/no question, and returns an error unless the answer is yes. It returns
// nil immediately if there is no terminal or --yes is set, so it must not guard an erasure. The state can change during
// the prompt. After a yes, it therefore authorizes the caller again and returns the result of the recheck callback.
func (c *call) confirmIfTerminal(ctx context.Context, warning *cli.Error, question string, recheck func() error) error {
	err := c.prompt(ctx, warning, question+" [y/N] ", recheck, "y", "yes")
	if errors.Is(err, sshfront.ErrNoKeyboard) {
		return nil
	}
	return err
}

// requireYes shows a warning and a yes/no question, and returns an error unless the answer is yes. Without a terminal
// it fails unless --yes is set.
func (c *call) requireYes(ctx context.Context, warning *cli.Error, question string) error {
	return c.requireConfirmation(ctx, warning, question+" [y/N] ", "y", "yes")
}

// confirmIrreversible asks the operator to confirm an irreversible action by typing the given word. Without a
// terminal it fails unless --yes is set.
func (c *call) confirmIrreversible(ctx context.Context, warning, word string) error {
	return c.requireConfirmation(ctx, &cli.Error{Exit: cli.Failed, What: warning}, "Type "+safe.Line(word)+" to continue: ", word)
}

// requireConfirmation prompts the operator and returns an error unless the reply is one of the accepted answers.
// Without a terminal it fails unless --yes is set.
func (c *call) requireConfirmation(ctx context.Context, warning *cli.Error, question string, accepted ...string) error {
	err := c.prompt(ctx, warning, question, func() error { return nil }, accepted...)
	if errors.Is(err, sshfront.ErrNoKeyboard) {
		return cli.Failf(strings.TrimSpace(warning.Do+"\nNothing was changed. To continue without a terminal, add --yes"), "%s", warning.What)
	}
	return err
}

// prompt shows a warning and a question, and returns an error unless the reply is one of the accepted answers. It
// then authorizes the caller again and runs the recheck callback. With --yes, it returns nil without asking. If there
// is no terminal and --yes is not set, it returns sshfront.ErrNoKeyboard.
func (c *call) prompt(ctx context.Context, warning *cli.Error, question string, recheck func() error, accepted ...string) error {
	if c.yes {
		return nil
	}
	err := c.ask(ctx, warning, question, accepted...)
	if errors.Is(err, errNoAnswer) {
		return cli.Failf("To skip the question in a script: add --yes", "no answer within %s, so nothing was changed.", render.Ago(promptTimeout))
	} else if err != nil {
		return err
	}
	if err := c.beginAuditedChange(ctx); err != nil {
		return err
	}
	return recheck()
}

var errNoAnswer = errors.New("the question was not answered")

// ask shows a warning and a question, and returns an error unless the reply is one of the accepted answers. The error
// is sshfront.ErrNoKeyboard without a terminal, and errNoAnswer after promptTimeout.
func (c *call) ask(ctx context.Context, warning *cli.Error, question string, accepted ...string) error {
	if c.Ask == nil {
		return sshfront.ErrNoKeyboard
	}
	waiting, cancel := context.WithTimeout(ctx, promptTimeout)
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
		return errNoAnswer
	case err != nil || !slices.ContainsFunc(accepted, func(w string) bool { return strings.EqualFold(w, strings.TrimSpace(answer)) }):
		return c.preferShutdownError(cli.Failf("", "nothing was changed."))
	}
	return nil
}
