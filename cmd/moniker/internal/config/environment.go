package config

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/sshfront/amount"
)

// Getenv returns an environment variable without the line end, blanks and quotes that an environment
// file may leave around its value.
func Getenv(name string) string { return strings.Trim(os.Getenv(name), " \t\r\n\"'") }

// variableOf returns the name of an option's environment variable.
func variableOf(flag string) string {
	return "MONIKER_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// ReadEnvironment gives each option that the command line lacks, or has empty, the value of its variable.
// It leaves out the options in except, the token and the secret, whose variables may have what a command line must not.
func ReadEnvironment(flags *pflag.FlagSet, except ...string) (err error) {
	except = append(except, "help", "token", "secret")
	flags.VisitAll(func(f *pflag.Flag) {
		value := Getenv(variableOf(f.Name))
		if err != nil || value == "" || f.Hidden || (f.Changed && f.Value.String() != "") || slices.Contains(except, f.Name) {
			return
		}
		if wrong := setOption(f, value); wrong != nil {
			err = clierror.Usage(fmt.Sprintf("invalid %s: %s.", variableOf(f.Name), shown(value)), fmt.Sprintf("It is the value of --%s: %s.", f.Name, cli.Redact(strings.TrimRight(wrong.Error(), "."))))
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

// EmptyOptions returns warnings of options of serve that have no value. An empty option is no error,
// because scripts use it for one that only some nodes have.
func EmptyOptions(flags *pflag.FlagSet) (warnings []string) {
	flags.Visit(func(f *pflag.Flag) {
		if f.Value.String() == "" {
			warnings = append(warnings, fmt.Sprintf("--%s is empty, so it counts as not given.", f.Name))
		}
	})
	return warnings
}

var (
	// ourVariable matches the name of a variable. It ends at any sign, because a line such as "NAME: VALUE"
	// makes the value a part of the name.
	ourVariable = regexp.MustCompile(`(?i)^MONIKER_[\w-]*`)
	// foreignVariable matches the variable of the systemd unit, and those that Kubernetes sets for a service.
	foreignVariable = regexp.MustCompile(`^MONIKER_OPTIONS=|^\w+_(SERVICE_(HOST|PORT)|PORT_\d+_(TCP|UDP|SCTP)|PORT=\w+://)`)
)

// UnknownVariables returns a warning for each variable that begins with MONIKER_ and is no option's. A
// warning has no value, because that may be a secret.
func UnknownVariables(flags *pflag.FlagSet, environment []string) (warnings []string) {
	var known []string
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			known = append(known, variableOf(f.Name))
		}
	})
	for _, entry := range environment {
		switch name := ourVariable.FindString(entry); {
		case name == "" || foreignVariable.MatchString(entry):
		case !strings.HasPrefix(entry, name+"="):
			warnings = append(warnings, name+" has no = right after its name, so it is ignored.")
		case !slices.Contains(known, name):
			warnings = append(warnings, name+" is no option, so it is ignored. "+variableHint(name, known))
		}
	}
	return warnings
}

// variableHint says what to write in the place of an unknown variable.
func variableHint(name string, known []string) string {
	for _, secret := range []string{"MONIKER_SECRET", "MONIKER_TOKEN"} {
		if strings.HasPrefix(name, secret+"_") {
			return "To name a file: " + secret + "=@FILE"
		}
	}
	speller := cobra.Command{SuggestionsMinimumDistance: min((len(name)-len("MONIKER_"))/3, 2)}
	for _, option := range known {
		speller.AddCommand(&cobra.Command{Use: option, Run: func(*cobra.Command, []string) {}})
	}
	if near := speller.SuggestionsFor(name); len(near) > 0 {
		return "Did you mean " + strings.Join(near, " or ") + "?"
	}
	return "See 'moniker serve --help' for options, and 'moniker admin setting list' for settings."
}

// WithServiceHint adds where the options come from to an error about them, if systemd has started this
// process. systemd passes over a line of that file that it cannot read.
func WithServiceHint(err error) error {
	var e *cli.Error
	if os.Getenv("NOTIFY_SOCKET") == "" || !errors.As(err, &e) || e.Exit != cli.Usage {
		return err
	}
	return clierror.Usage(e.What, strings.TrimLeft(e.Do+"\n", "\n")+"moniker.service takes its options from the variables in /etc/default/moniker.\n"+
		"A line there has no # or export before it, and no comment after it.")
}
