package app

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
)

// variable returns an environment variable without the line end, blanks and quotes that an environment
// file may leave around its value.
func variable(name string) string { return strings.Trim(os.Getenv(name), " \t\r\n\"'") }

// unusedOptions returns warnings of what looks like an option of serve and has no effect. An empty option is no
// error, because scripts use it for one that only some nodes have.
func unusedOptions(flags *pflag.FlagSet) (warnings []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		name := "MONIKER_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		switch value := f.Value.String(); {
		case f.Changed && (value == "" || value == "[]"):
			warnings = append(warnings, fmt.Sprintf("--%s is empty, so it counts as not given.", f.Name))
		case !f.Changed && variable(name) != "" && !strings.Contains(f.Usage, name):
			warnings = append(warnings, fmt.Sprintf("%s is not read. The option is --%s.", name, f.Name))
		}
	})
	return warnings
}

// withServiceHint adds where the options come from to an error about them, if systemd has started this
// process. systemd passes over a line of that file that it cannot read.
func withServiceHint(err error) error {
	var e *cli.Error
	if os.Getenv("NOTIFY_SOCKET") == "" || !errors.As(err, &e) || e.Exit != cli.Usage {
		return err
	}
	return usageError(e.What, strings.TrimLeft(e.Do+"\n", "\n")+"moniker.service takes its options from the line MONIKER_OPTIONS=... in /etc/default/moniker.\n"+
		"That line has no # or export before it, and no comment after it.")
}
