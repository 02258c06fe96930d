package admin

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/safe"
)

// Operand is the kind of a command's last argument, for commands that can read that argument from standard input.
type Operand string

// The kinds of operands.
const (
	Keys Operand = "keys"   // keys or key files; defaults to standard input
	User Operand = "person" // a nickname, a key, or the path of a file with one key
	Team Operand = "team"   // a file of nicknames and keys; defaults to standard input
	Text Operand = "text"   // free-form text; defaults to standard input
)

const annotationOperand = "operand" // annotation key whose value is the command's Operand

// withOperand declares the kind of a command's last argument. The operand may arrive as several words, because a
// shell or ssh splits an unquoted key.
func withOperand(kind Operand, cmd *cobra.Command) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[annotationOperand] = string(kind)
	exact, before := cmd.Args, len(strings.Fields(cmd.Use))-2
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case kind == User && len(args) > 1 && !pubkey.Resembles(args[0]) && pubkey.Resembles(strings.Join(args, " ")):
			return &cli.Error{Exit: cli.Usage, What: "this command takes one nickname or key, as one argument.", Do: "To give the line of a .pub file: " + cmd.CommandPath() + " - < FILE"}
		case kind == User || len(args) < before:
			return exact(cmd, args)
		}
		return nil
	}
	return cmd
}

// checkOperandContiguous returns an error if a flag appears between the words of an operand. Such a flag was probably
// meant as part of the operand's text, or it has a multi-word value that was not quoted.
func (c *call) checkOperandContiguous(operand []string) error {
	before := escapeKeyDashes(c.Args)
	for i := len(operand) - 1; i > 0; i-- { // search backwards, because the text may repeat the command's own words
		at := len(before) - 1
		for at > 0 && strings.TrimSuffix(before[at], "\r") != operand[i] {
			at--
		}
		before = before[:max(at, 0)]
		if at > 0 && strings.TrimSuffix(before[at-1], "\r") != operand[i-1] && !pubkey.Resembles(operand[i]) {
			return &cli.Error{
				Exit: cli.Usage, What: "unexpected argument after an option: " + safe.Line(operand[i]) + ".",
				Do: `Put a text in quotes. Over SSH it needs two pairs: "'TEXT'"`,
			}
		}
	}
	return nil
}

// escapeKeyDashes prevents the leading dashes of PuTTY and PEM keys from being parsed as flags. It prefixes them with
// a byte-order mark, which all the text parsers strip.
func escapeKeyDashes(args []string) []string {
	args = slices.Clone(args)
	if slices.ContainsFunc(args, func(a string) bool { return strings.Contains(a, "BEGIN") }) {
		for i, a := range args {
			if strings.HasPrefix(a, "---") {
				args[i] = "\ufeff" + a
			}
		}
	}
	return args
}

// SplitOperand splits a command line into the words of its operand and the remaining arguments. The caller can append
// a replacement operand to rest. kind is empty if the command takes no operand or the command line is invalid.
func SplitOperand(args []string) (kind Operand, rest, words []string) {
	root, args := (&call{}).rootCommand(), escapeKeyDashes(args)
	cmd, after, err := root.Find(args)
	if err != nil || cmd.Annotations[annotationOperand] == "" || cli.CheckOptions(root, args) != nil {
		return "", nil, nil
	}
	for up := cmd; up.HasParent(); up = up.Parent() {
		rest = slices.Insert(rest, 0, up.Name())
	}
	flags := cmd.Flags()
	flags.AddFlagSet(cmd.InheritedFlags())
	err = flags.ParseAll(after, func(f *pflag.Flag, value string) error {
		rest = append(rest, "--"+f.Name+"="+value)
		return nil
	})
	before := len(strings.Fields(cmd.Use)) - 2
	if err != nil || flags.NArg() < before {
		return "", nil, nil
	}
	return Operand(cmd.Annotations[annotationOperand]), slices.Concat(rest, []string{"--"}, flags.Args()[:before]), flags.Args()[before:]
}

// FileIn returns the file path that word refers to when used as an operand of the given kind. certain is false if
// word could also be something else, such as a nickname.
func FileIn(kind Operand, word string) (path string, certain bool) {
	if kind == Text || word == "" || word == "-" || pubkey.Resembles(word) {
		return "", false
	}
	path, marked := strings.CutPrefix(word, "@")
	if kind == Team {
		return path, true
	}
	hasDir, pub := strings.ContainsAny(path, "/"+string(filepath.Separator)), strings.HasSuffix(path, ".pub") && !strings.Contains(path, "@")
	if kind == Keys {
		return path, marked || hasDir || pub || strings.HasPrefix(path, "authorized_keys") || strings.HasSuffix(path, ".keys")
	}
	// A .pub suffix or a slash is not enough to identify a file path. A nickname may end in .pub, and a CIDR network
	// contains a slash.
	if (pub && (marked || hasDir)) || (hasDir && path[0] == '.') || filepath.IsAbs(path) {
		return path, true
	}
	return "", false
}

// isStdinOperand reports whether the operand is to be read from standard input. The operand "-" always means standard
// input. A missing operand means standard input only over SSH, because a local client adds the "-" itself unless its
// input is a terminal, at which the command must not wait. An empty operand is not a missing one, because
// standard input may then be the rest of a script.
func (c *call) isStdinOperand(words []string) bool {
	return (len(words) == 0 && !c.local && !c.EndsEmpty) || (len(words) == 1 && words[0] == "-")
}

// requireStdinOperand returns an error unless the operand comes from standard input. It is used by commands that
// replace an entire list.
func (c *call) requireStdinOperand(cmd *cobra.Command, words []string) error {
	switch {
	case c.isStdinOperand(words):
		return nil
	case len(words) == 0:
		return missingOperandError(cmd)
	case pubkey.Resembles(strings.Join(words, " ")): // reject a key given as an argument: the operator probably wants to add it, but it would replace the entire list
		return cli.UsageErrorf(cmd, "this command takes a file with the complete list, not a key.")
	}
	return fileArgumentError(cmd, words[0])
}

// missingOperandError returns the usage error for a missing operand.
func missingOperandError(cmd *cobra.Command) *cli.Error {
	use := strings.Fields(cmd.Use)
	return &cli.Error{
		Exit: cli.Usage, What: use[len(use)-1] + " is missing.",
		Do: "Usage: " + cmd.UseLine() + "\nTo read standard input: " + stdinUsage(cmd),
	}
}

// stdinUsage returns an example command line that passes a file to cmd on standard input.
func stdinUsage(cmd *cobra.Command) string {
	use := strings.Fields(cmd.Use)
	return strings.Join(slices.Concat([]string{cmd.CommandPath()}, use[1:len(use)-1], []string{"- < FILE"}), " ")
}

// fileArgumentError returns the usage error for an argument that looks like a file path. Nodes do not open files for
// callers.
func fileArgumentError(cmd *cobra.Command, path string) error {
	return &cli.Error{
		Exit: cli.Usage, What: safe.Line(path) + " looks like a file, and a node opens no files.",
		Do: "Give it on standard input: " + strings.TrimSuffix(stdinUsage(cmd), "FILE") + cli.QuoteArg(safe.Line(path)),
	}
}
