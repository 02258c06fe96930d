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
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/sshfront/text/amount"
)

// Getenv returns the value of an environment variable, trimmed of the whitespace and quotes that an environment file
// may leave around it.
func Getenv(name string) string { return trimValue(os.Getenv(name)) }

func trimValue(value string) string { return strings.Trim(value, " \t\r\n\"'") }

// envVarName returns the name of an option's environment variable.
func envVarName(flag string) string {
	return "MONIKER_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// ReadEnvironment sets flags from their environment variables if they are absent or empty on the command line. It
// ignores the flags in skipFlags. It also ignores the flags of secrets, because their variables may hold the secret
// itself, which the flags do not accept.
func ReadEnvironment(flags *pflag.FlagSet, skipFlags ...string) (err error) {
	skipFlags = slices.Concat(skipFlags, secretFlags(), []string{"help"})
	flags.VisitAll(func(f *pflag.Flag) {
		value := Getenv(envVarName(f.Name))
		if err != nil || value == "" || f.Hidden || (f.Changed && f.Value.String() != "") || slices.Contains(skipFlags, f.Name) {
			return
		}
		if setErr := setOption(f, value); setErr != nil {
			err = cmdio.UsageError(fmt.Sprintf("invalid %s: %s.", envVarName(f.Name), formatInvalidValue(value)),
				fmt.Sprintf("It is the value of --%s: %s.", f.Name, cli.Redact(strings.TrimRight(setErr.Error(), "."))))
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

// EmptyOptionWarnings returns a warning for each option that was given an empty value. An empty value is not an
// error, because scripts pass one for options that apply to only some nodes.
func EmptyOptionWarnings(flags *pflag.FlagSet) (warnings []string) {
	flags.Visit(func(f *pflag.Flag) {
		if f.Value.String() == "" {
			warnings = append(warnings, fmt.Sprintf("--%s is empty, so it counts as not given.", f.Name))
		}
	})
	return warnings
}

var (
	// monikerEnvPattern matches the name of a MONIKER_ variable. The match stops at punctuation, because a malformed
	// line such as "NAME: VALUE" makes the value part of the name.
	monikerEnvPattern = regexp.MustCompile(`(?i)^MONIKER_[\w-]*`)
	// ignoredEnvPattern matches variables that are not options but need no warning. These are the systemd unit's
	// MONIKER_OPTIONS and the variables that Kubernetes sets for a service.
	ignoredEnvPattern = regexp.MustCompile(`^MONIKER_OPTIONS=|^\w+_(SERVICE_(HOST|PORT)|PORT_\d+_(TCP|UDP|SCTP)|PORT=\w+://)`)
)

// UnknownEnvWarnings returns a warning for each MONIKER_ variable that matches no option. The warnings omit the
// values, which may be secrets.
func UnknownEnvWarnings(flags *pflag.FlagSet, environment []string) (warnings []string) {
	var known []string
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			known = append(known, envVarName(f.Name))
		}
	})
	for _, entry := range environment {
		switch name := monikerEnvPattern.FindString(entry); {
		case name == "" || ignoredEnvPattern.MatchString(entry):
		case !strings.HasPrefix(entry, name+"="):
			warnings = append(warnings, name+" has no = right after its name, so it is ignored.")
		case !slices.Contains(known, name):
			warnings = append(warnings, name+" is no option, so it is ignored. "+unknownEnvHint(name, known))
		}
	}
	return warnings
}

// unknownEnvHint suggests a replacement for an unknown environment variable.
func unknownEnvHint(name string, known []string) string {
	for _, flag := range secretFlags() {
		if secret := envVarName(flag); strings.HasPrefix(name, secret+"_") {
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

// IsService reports whether systemd started this process.
func IsService() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// WithSystemdHint adds a hint about /etc/default/moniker to a usage error if systemd started this process. The hint
// describes the file's syntax, because systemd skips lines that it cannot parse.
func WithSystemdHint(err error) error {
	var e *cli.Error
	if !IsService() || !errors.As(err, &e) || e.Exit != cli.Usage {
		return err
	}
	return cmdio.UsageError(e.What, strings.TrimLeft(e.Do+"\n", "\n")+"moniker.service takes its options from the variables in /etc/default/moniker.\n"+
		"A line there has no # or export before it, and no comment after it.")
}
