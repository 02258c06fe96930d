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

// Execute runs a command line. It first strips the carriage returns left by scripts with Windows line endings, and
// validates the flags with CheckOptions.
func Execute(ctx context.Context, root *cobra.Command, args []string) error {
	clean := make([]string, len(args)) // the slice must not be nil, because cobra replaces nil arguments with os.Args
	for i, arg := range args {
		if arg == "\r" { // a lone CR is left when a script line ends in a backslash and CRLF; the shell then drops the continuation line from the command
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

// CheckOptions returns an error if the flags in a command line would be misinterpreted. It does not set any flag, and
// leaves unknown flags for cobra to report. The following rules apply to all commands:
//
//   - If a flag is repeated, only its last value is used, unless the flag takes a list. See Overridden.
//   - An empty value is rejected unless AllowEmpty permits it, because it usually comes from an unset shell variable.
//   - If a flag needs a value but is followed by another flag, the command line is rejected.
//   - A flag typed with the wrong dashes is rejected rather than treated as an argument. The same applies to a
//     separate "true" or "false" after a boolean flag.
func CheckOptions(root *cobra.Command, args []string) error {
	cmd, args, given := scanCommandLine(root, args)
	if cmd == nil {
		return nil
	}
	if err := checkFlagSyntax(cmd, args); err != nil {
		return err
	}
	for _, o := range given {
		switch {
		case o.overridden:
		case o.value == "" && o.flag.Annotations[annotationAllowEmpty] == nil:
			return &Error{Exit: Usage, What: "the value of --" + o.flag.Name + " is empty.", Do: "If it comes from a variable, that variable is not set."}
		case o.flag.Value.Type() == "int" && octalPattern.MatchString(o.value):
			return UsageErrorf(cmd, "--%s takes a number without leading zeros, not %s.", o.flag.Name, Redact(o.value))
		}
	}
	return nil
}

// Overridden returns a warning for each flag that a command line repeats with a different value. If names are given,
// it checks only those flags. The warnings omit the values, which may be secrets.
func Overridden(root *cobra.Command, args []string, names ...string) (warnings []string) {
	_, _, given := scanCommandLine(root, args)
	for _, o := range given {
		if o.overridden && (len(names) == 0 || slices.Contains(names, o.flag.Name)) {
			warnings = append(warnings, "--"+o.flag.Name+" is given more than once, so its last value counts.")
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// flagOccurrence is one occurrence of a flag in a command line.
type flagOccurrence struct {
	flag       *pflag.Flag
	value      string
	overridden bool // a later occurrence sets a different value
}

// scanCommandLine returns the command that args select, the remaining words, and the flags up to the first invalid
// one. It does not set any flag. cmd is nil if the command is unknown or parses its own flags.
func scanCommandLine(root *cobra.Command, args []string) (cmd *cobra.Command, words []string, given []flagOccurrence) {
	root.InitDefaultCompletionCmd(args...)
	cmd, words, err := root.Find(args)
	if err != nil || cmd.DisableFlagParsing {
		return nil, nil, nil
	}
	cmd.InitDefaultHelpFlag() // this also merges in the inherited flags
	last := map[*pflag.Flag]string{}
	cmd.Flags().ParseAll(words, func(f *pflag.Flag, value string) error {
		given = append(given, flagOccurrence{flag: f, value: value})
		last[f] = value
		return nil
	})
	for i, o := range given {
		_, list := o.flag.Value.(pflag.SliceValue)
		given[i].overridden = !list && o.value != last[o.flag]
	}
	return cmd, words, given
}

// octalPattern matches numbers with leading zeros that pflag would misread as octal.
var octalPattern = regexp.MustCompile(`^0+[1-9][0-9]`)

// checkFlagSyntax returns an error for mistakes that pflag would misinterpret, such as wrong dashes or a flag in
// place of a value. cmd and args must come from scanCommandLine.
func checkFlagSyntax(cmd *cobra.Command, args []string) error {
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		f, typed, canonical := lookupFlag(cmd, args[i])
		switch {
		case f == nil:
		case typed != canonical:
			return UsageErrorf(cmd, "%s has the wrong dashes. Type %s, with the minus key.", typed, canonical)
		case strings.HasPrefix(args[i], typed+" ") && typed[1] == '-':
			return UsageErrorf(cmd, "%s and what follows it are one argument. Leave out the quotes around them.", typed)
		case typed != args[i] || i+1 == len(args):
		case f.NoOptDefVal == "":
			i++
			if next, typed, canonical := lookupFlag(cmd, args[i]); next != nil && typed == canonical && !strings.Contains(args[i], " ") {
				return UsageErrorf(cmd, "--%s requires a value, and %s is another option.", f.Name, canonical)
			}
		case hasExactlyRequiredArgs(cmd): // accept "true" or "false" here, because the word is a required argument, such as a nickname
		case strings.EqualFold(args[i+1], "true") || strings.EqualFold(args[i+1], "false"):
			return UsageErrorf(cmd, "--%s is a switch. Give it alone, leave it out, or write --%[1]s=%s.", f.Name, strings.ToLower(args[i+1]))
		}
	}
	return nil
}

// hasExactlyRequiredArgs reports whether a parsed command received exactly as many arguments as it requires.
func hasExactlyRequiredArgs(cmd *cobra.Command) bool {
	required, _, _ := strings.Cut(cmd.Use, "[")
	return cmd.Flags().NArg() == len(strings.Fields(required))-1
}

// dashes contains the ASCII hyphen and the Unicode dashes that word processors and input methods substitute for it.
const dashes = "-\u2010\u2011\u2012\u2013\u2014\u2015\u2212\uff0d"

// lookupFlag returns the flag that word begins with, or nil. It also returns the flag's name twice, first with the
// dashes as typed and then with the correct dashes.
func lookupFlag(cmd *cobra.Command, word string) (f *pflag.Flag, typed, canonical string) {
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

const annotationAllowEmpty = "may be empty" // flag annotation set by AllowEmpty

// AllowEmpty makes CheckOptions accept an empty value for the named flags.
func AllowEmpty(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		flags.Lookup(name).Annotations = map[string][]string{annotationAllowEmpty: {"yes"}}
	}
}

// PathVar defines a flag whose value is a file or directory path, expanded with ExpandPath. The current value of
// *path is the default.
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

// ExpandPath expands a leading ~ in a path, because shells do not expand it inside quotes or after = or @. If a file
// exists under the unexpanded path, ExpandPath returns that file's path instead, so that a node still finds data that
// it stored there. It also looks for the path with a trailing carriage return, which a script with Windows line
// endings adds.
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
