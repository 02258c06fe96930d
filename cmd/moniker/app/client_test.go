package app

import (
	"bytes"
	"context"
	"io"
	"strings"
	"syscall"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/sshfront"
	"moniker/test/support/cmdtest"
)

// diskFullWriter fails every write with ENOSPC.
type diskFullWriter struct{}

func (diskFullWriter) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestStdoutWriteFailureIsReported(t *testing.T) {
	dir := t.TempDir()
	cmdtest.StartFakeNode(t, dir, "n1", func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
		io.WriteString(r.Stdout, "the answer\n")
		return cli.Done
	})
	const lost = "moniker: cannot write to standard output: no space left on device.\n"
	const lostWithHint = lost + "  If the command changes something, check the current state before you repeat it.\n"
	for line, want := range map[string]struct {
		exit int
		err  string
	}{
		"admin --dir DIR token create":       {cli.Unknown, lostWithHint},
		"admin --dir DIR/n1 ban add mallory": {cli.Unknown, lostWithHint},
		"admin --dir DIR --json nick list":   {cli.Failed, lost},
		"admin --dir DIR/n1 status":          {cli.Failed, lost},
		"admin --dir DIR watch":              {cli.Failed, lost},
		"admin --help":                       {cli.Failed, lost},
		"admin nick list --help":             {cli.Failed, lost},
		"--help":                             {cli.Failed, lost},
		"version":                            {cli.Failed, lost},
	} {
		var errs bytes.Buffer
		var args []string
		for word := range strings.FieldsSeq(line) {
			args = append(args, strings.ReplaceAll(word, "DIR", dir))
		}
		exit := Main(t.Context(), args, cmdio.Streams{Out: diskFullWriter{}, Err: &errs})
		if exit != want.exit || errs.String() != want.err {
			t.Errorf("%s: exit status %d\n%s", line, exit, errs.String())
		}
	}
}
