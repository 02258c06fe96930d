package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Group returns a command that only has subcommands. Its help lists them in the given order.
func Group(name, short string, children ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, DisableFlagsInUseLine: true}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		hint := subcommandsHint(cmd)
		if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
			hint = "Did you mean " + cmd.CommandPath() + " " + near[0] + "?\n" + hint
		}
		return &Error{Exit: Usage, What: fmt.Sprintf("unknown command: %s %s.", cmd.CommandPath(), Redact(args[0])), Do: hint}
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !cmd.HasParent() {
			return cmd.Help()
		}
		return &Error{Exit: Usage, What: fmt.Sprintf("%s requires a subcommand.", cmd.CommandPath()), Do: subcommandsHint(cmd)}
	}
	cmd.SuggestionsMinimumDistance = 2
	addInOrder(cmd, children)
	return cmd
}

func subcommandsHint(cmd *cobra.Command) string {
	var names []string
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() {
			names = append(names, child.Name())
		}
	}
	return "Commands: " + strings.Join(names, ", ")
}

// Command returns a command that calls run. The use string gives the command's name and arguments, such as "reserve
// NAME KEY". All arguments are required.
func Command(use, short string, run func(cmd *cobra.Command, args []string) error) *cobra.Command {
	want := len(strings.Fields(use)) - 1
	return &cobra.Command{
		Use: use, Short: short, DisableFlagsInUseLine: true, RunE: run,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) < want:
				return UsageErrorf(cmd, "%s is missing.", strings.Fields(use)[1+len(args)])
			case len(args) > want:
				return UsageErrorf(cmd, "unexpected argument: %s.", Redact(args[want]))
			}
			return nil
		},
	}
}

// HelpCommand returns a replacement for cobra's help command. Cobra's version may call os.Exit, which would terminate
// a node that runs the command for a client.
func HelpCommand() *cobra.Command {
	return &cobra.Command{
		Use: "help [COMMAND]", Short: "explain a command", DisableFlagsInUseLine: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			found, rest, err := cmd.Root().Find(args)
			if err == nil && found.DisableFlagParsing { // the command parses its own subcommands
				found.SetContext(cmd.Context())
				return found.RunE(found, append(rest, "--help"))
			}
			if err != nil || len(rest) > 0 {
				return &Error{Exit: Usage, What: "unknown command: " + Redact(strings.Join(args, " ")) + ".", Do: subcommandsHint(cmd.Root())}
			}
			return found.Help()
		},
	}
}

// UsageErrorf returns an Error with exit status Usage and the usage line of cmd as its hint.
func UsageErrorf(cmd *cobra.Command, format string, args ...any) error {
	return &Error{Exit: Usage, What: fmt.Sprintf(format, args...), Do: "Usage: " + cmd.UseLine()}
}

// FlagError converts a pflag error into a usage error. Pass it to cobra's SetFlagErrorFunc.
func FlagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	var bare *pflag.ValueRequiredError
	var bad *pflag.InvalidValueError
	switch {
	case errors.As(err, &unknown):
		name := "--" + unknown.GetSpecifiedName()
		if unknown.GetSpecifiedShortnames() != "" {
			name = "-" + unknown.GetSpecifiedName()
		}
		return UsageErrorf(cmd, "%s has no option %s.", cmd.CommandPath(), Redact(name))
	case errors.As(err, &bare):
		return UsageErrorf(cmd, "--%s requires a value.", bare.GetFlag().Name)
	case errors.As(err, &bad):
		return UsageErrorf(cmd, "invalid value for --%s: %s.", bad.GetFlag().Name, Redact(bad.GetValue()))
	}
	return UsageErrorf(cmd, "the options cannot be read. If a text begins with dashes, put -- before it.")
}

// WrapUsageError converts an error from executing the root command into an *Error. If err is nil or already an
// *Error, it is returned unchanged. Any other error is assumed to be a usage error from cobra and gets exit status
// Usage.
func WrapUsageError(root *cobra.Command, err error) error {
	var e *Error
	if err == nil || errors.As(err, &e) {
		return err
	}
	return &Error{Exit: Usage, What: err.Error(), Do: "To list all commands: " + root.CommandPath() + " --help"}
}
