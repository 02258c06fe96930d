package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestHelpListsSwitchesWithoutValue(t *testing.T) {
	cmd := &cobra.Command{Use: "status"}
	cmd.Flags().BoolP("strict", "s", false, "exit with 6 if degraded")
	cmd.Flags().String("output", "table", "the `format`")
	var help strings.Builder
	cmd.SetOut(&help)
	PrintHelp(cmd, nil)
	const want = `
Flags:
      --output format   the format (default "table")
  -s, --strict          exit with 6 if degraded
`
	if !strings.HasSuffix(help.String(), want) {
		t.Errorf("the help is:\n%s\nwant it to end with:%s", &help, want)
	}
}
