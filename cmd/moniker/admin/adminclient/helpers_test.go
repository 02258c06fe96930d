package adminclient

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
)

// runAdmin runs the admin command with args and returns its exit status.
func runAdmin(ctx context.Context, args []string, s cmdio.Streams) (exit int) {
	cmd := Command(s, &exit)
	cmd.SetContext(ctx)
	if err := cmd.RunE(cmd, args); err != nil {
		return cli.Print(s.Err, err)
	}
	return exit
}

// adminOutput runs the admin command with empty input and captures its output.
func adminOutput(t *testing.T, args ...string) (exit int, out, errs string) {
	var o, e bytes.Buffer
	exit = runAdmin(t.Context(), args, cmdio.Streams{In: strings.NewReader(""), Out: &o, Err: &e})
	return exit, o.String(), e.String()
}
