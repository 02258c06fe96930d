package app

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/amount"
)

// variable returns an environment variable without the line end, blanks and quotes that an environment
// file may leave around its value.
func variable(name string) string { return strings.Trim(os.Getenv(name), " \t\r\n\"'") }

// variableOf returns the name of an option's environment variable.
func variableOf(flag string) string {
	return "MONIKER_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// readEnvironment gives each option that the command line lacks, or has empty, the value of its variable.
// It leaves out the options in except, the token and the secret, whose variables may have what a command line must not.
func readEnvironment(flags *pflag.FlagSet, except ...string) (err error) {
	except = append(except, "help", "token", "secret")
	flags.VisitAll(func(f *pflag.Flag) {
		value := variable(variableOf(f.Name))
		if err != nil || value == "" || f.Hidden || (f.Changed && f.Value.String() != "") || slices.Contains(except, f.Name) {
			return
		}
		if wrong := setOption(f, value); wrong != nil {
			err = usageError(fmt.Sprintf("invalid %s: %s.", variableOf(f.Name), shown(value)), fmt.Sprintf("It is the value of --%s: %s.", f.Name, strings.TrimRight(wrong.Error(), ".")))
		}
	})
	return err
}

func setOption(f *pflag.Flag, value string) error {
	if f.Value.Type() != "bool" {
		return f.Value.Set(value)
	}
	on, err := amount.Switch(value)
	if err != nil {
		return err
	}
	return f.Value.Set(strconv.FormatBool(on))
}

// unusedOptions returns warnings of options of serve that have no effect. An empty option is no error,
// because scripts use it for one that only some nodes have.
func unusedOptions(flags *pflag.FlagSet) (warnings []string) {
	flags.Visit(func(f *pflag.Flag) {
		if f.Value.String() == "" {
			warnings = append(warnings, fmt.Sprintf("--%s is empty, so it counts as not given.", f.Name))
		}
	})
	return append(warnings, mistypedVariables(flags, os.Environ())...)
}

// mistypedVariables returns warnings of variables that are nearly an option's. Others are left alone, because
// Kubernetes and scripts set some that begin with MONIKER_ as well.
func mistypedVariables(flags *pflag.FlagSet, environment []string) (warnings []string) {
	var known cobra.Command // only for its suggestions
	flags.VisitAll(func(f *pflag.Flag) {
		known.AddCommand(&cobra.Command{Use: variableOf(f.Name), Hidden: f.Hidden, Run: func(*cobra.Command, []string) {}})
	})
	for _, entry := range environment {
		name, _, _ := strings.Cut(entry, "=")
		option, ours := strings.CutPrefix(name, "MONIKER_")
		known.SuggestionsMinimumDistance = min(len(option)/3, 2)
		if near := known.SuggestionsFor(name); ours && len(near) > 0 && !slices.Contains(near, name) {
			warnings = append(warnings, fmt.Sprintf("%s is no option, so it is ignored. Did you mean %s?", shown(name), strings.Join(near, " or ")))
		}
	}
	return warnings
}

// withServiceHint adds where the options come from to an error about them, if systemd has started this
// process. systemd passes over a line of that file that it cannot read.
func withServiceHint(err error) error {
	var e *cli.Error
	if os.Getenv("NOTIFY_SOCKET") == "" || !errors.As(err, &e) || e.Exit != cli.Usage {
		return err
	}
	return usageError(e.What, strings.TrimLeft(e.Do+"\n", "\n")+"moniker.service takes its options from the variables in /etc/default/moniker.\n"+
		"A line there has no # or export before it, and no comment after it.")
}
