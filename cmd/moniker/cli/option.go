package cli

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Execute runs a command line. It removes the carriage returns that a script with Windows line ends
// leaves, and checks the options with CheckOptions.
func Execute(ctx context.Context, root *cobra.Command, args []string) error {
	clean := make([]string, len(args)) // never nil, because cobra would use the arguments of the process
	for i, arg := range args {
		if arg == "\r" { // after a backslash, the shell has run only the first line of the command
			return &Error{Exit: Usage, What: "the command line has a carriage return.", Do: "Save the script with LF as its line end, not CRLF."}
		}
		clean[i] = strings.TrimSuffix(arg, "\r")
	}
	if err := CheckOptions(root, clean); err != nil {
		return err
	}
	root.SetArgs(clean)
	return WrapUsageError(root, root.ExecuteContext(ctx))
}

// CheckOptions refuses a command line whose options would be misread. It sets no option, and leaves
// unknown ones to cobra. These rules hold for all commands:
//
//   - Only the last value of an option counts, unless it is a list. See Overridden.
//   - A value is not empty, as an unset shell variable leaves it, unless AllowEmpty says so.
//   - An option is not taken for the value of the one before it.
//   - An option with wrong dashes, and the word after a switch, are not taken for arguments.
func CheckOptions(root *cobra.Command, args []string) error {
	cmd, args, given := parse(root, args)
	if cmd == nil {
		return nil
	}
	if err := checkWords(cmd, args); err != nil {
		return err
	}
	for _, o := range given {
		switch {
		case o.overridden:
		case o.value == "" && o.flag.Annotations[mayBeEmpty] == nil:
			return &Error{Exit: Usage, What: "the value of --" + o.flag.Name + " is empty.", Do: "If it comes from a variable, that is not set."}
		case o.flag.Value.Type() == "int" && octal.MatchString(o.value):
			return UsageErrorf(cmd, "--%s takes a number without zeros before it, not %s.", o.flag.Name, Redact(o.value))
		}
	}
	return nil
}

// Overridden returns a warning for each option that a command line repeats with another value. With names,
// it looks only at these options. A warning has no value, because that may be a secret.
func Overridden(root *cobra.Command, args []string, names ...string) (warnings []string) {
	_, _, given := parse(root, args)
	for _, o := range given {
		if o.overridden && (len(names) == 0 || slices.Contains(names, o.flag.Name)) {
			warnings = append(warnings, "--"+o.flag.Name+" is given more than once, so its last value counts.")
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// givenOption is an option at one place of a command line.
type givenOption struct {
	flag       *pflag.Flag
	value      string
	overridden bool // another value follows, and replaces this one
}

// parse returns the command of a line, its words, and the options before the first wrong one. It sets no
// option. cmd is nil if the command is unknown or parses its options itself.
func parse(root *cobra.Command, args []string) (cmd *cobra.Command, words []string, given []givenOption) {
	root.InitDefaultCompletionCmd(args...)
	cmd, words, err := root.Find(args)
	if err != nil || cmd.DisableFlagParsing {
		return nil, nil, nil
	}
	cmd.InitDefaultHelpFlag() // it also adds the inherited options
	last := map[*pflag.Flag]string{}
	cmd.Flags().ParseAll(words, func(f *pflag.Flag, value string) error {
		given = append(given, givenOption{flag: f, value: value})
		last[f] = value
		return nil
	})
	for i, o := range given {
		_, list := o.flag.Value.(pflag.SliceValue)
		given[i].overridden = !list && o.value != last[o.flag]
	}
	return cmd, words, given
}

// octal matches the numbers that pflag would read as another one.
var octal = regexp.MustCompile(`^0+[1-9][0-9]`)

// checkWords looks for words that pflag would take for something other than what they look like.
// cmd and args are results of parse.
func checkWords(cmd *cobra.Command, args []string) error {
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		f, typed, right := optionIn(cmd, args[i])
		switch {
		case f == nil:
		case typed != right:
			return UsageErrorf(cmd, "%s has the wrong dashes. Type %s, with the minus key.", typed, right)
		case strings.HasPrefix(args[i], typed+" ") && typed[1] == '-':
			return UsageErrorf(cmd, "%s and what follows it are one argument. Leave out the quotes around them.", typed)
		case typed != args[i] || i+1 == len(args):
		case f.NoOptDefVal == "":
			i++
			if next, typed, right := optionIn(cmd, args[i]); next != nil && typed == right && !strings.Contains(args[i], " ") {
				return UsageErrorf(cmd, "--%s requires a value, and %s is another option.", f.Name, right)
			}
		case needsEachArgument(cmd): // a user may be called true
		case strings.EqualFold(args[i+1], "true") || strings.EqualFold(args[i+1], "false"):
			return UsageErrorf(cmd, "--%s is a switch. Give it alone, leave it out, or write --%[1]s=%s.", f.Name, strings.ToLower(args[i+1]))
		}
	}
	return nil
}

// needsEachArgument reports whether a parsed command has just the arguments that it requires.
func needsEachArgument(cmd *cobra.Command) bool {
	required, _, _ := strings.Cut(cmd.Use, "[")
	return cmd.Flags().NArg() == len(strings.Fields(required))-1
}

// dashes has the minus key's character, and those that word processors and input methods put in its place.
const dashes = "-\u2010\u2011\u2012\u2013\u2014\u2015\u2212\uff0d"

// optionIn returns the option that a word begins with, or nil. typed is its name with the dashes that
// the word has, and right is the name with those that it needs.
func optionIn(cmd *cobra.Command, word string) (f *pflag.Flag, typed, right string) {
	typed, _, _ = strings.Cut(word, "=")
	if strings.HasPrefix(typed, "--") {
		typed, _, _ = strings.Cut(typed, " ")
	}
	switch name := strings.TrimLeft(typed, dashes); {
	case name == typed:
		return nil, "", ""
	case len(name) == 1:
		return cmd.Flags().ShorthandLookup(name), typed, "-" + name
	default:
		return cmd.Flags().Lookup(name), typed, "--" + name
	}
}

const mayBeEmpty = "may be empty" // an annotation of options

// AllowEmpty lets options have an empty value.
func AllowEmpty(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		flags.Lookup(name).Annotations = map[string][]string{mayBeEmpty: {"yes"}}
	}
}

// PathVar defines an option whose value is a file or a folder, as ExpandPath returns it. *path is its default.
func PathVar(flags *pflag.FlagSet, path *string, name, usage string) {
	flags.Var((*pathValue)(path), name, usage)
}

type pathValue string

func (p *pathValue) String() string { return string(*p) }
func (p *pathValue) Type() string   { return "string" }

func (p *pathValue) Set(typed string) error {
	*p = pathValue(ExpandPath(typed))
	return nil
}

// ExpandPath returns the path that the user means. It expands ~, which a shell leaves in quotes and after
// = or @. A file that has exactly the typed name comes first, and so does one that a script with Windows
// line ends has made, because a node must find its data again.
func ExpandPath(typed string) string {
	for _, path := range []string{typed, typed + "\r"} {
		if _, err := os.Lstat(path); err == nil {
			return path
		}
	}
	if home, err := os.UserHomeDir(); err == nil && (typed == "~" || strings.HasPrefix(filepath.ToSlash(typed), "~/")) {
		return home + typed[1:]
	}
	return typed
}
