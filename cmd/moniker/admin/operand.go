package admin

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/safe"
)

// Operand is the kind of a command's last argument, if standard input can stand for it.
type Operand string

// The kinds of operands.
const (
	Keys   Operand = "keys"   // keys or files of keys; standard input if it is missing
	Person Operand = "person" // a name, a key, or the path of a file with one key
	Team   Operand = "team"   // a file of names and keys; standard input if it is missing
	Text   Operand = "text"   // free text; standard input if it is missing
)

const operand = "operand" // the annotation of a command with an Operand

// takes sets the kind of a command's last argument. That may arrive as several, because a shell or
// ssh splits a key that is not in quotes.
func takes(kind Operand, cmd *cobra.Command) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[operand] = string(kind)
	exact, before := cmd.Args, len(strings.Fields(cmd.Use))-2
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case kind == Person && len(args) > 1 && !pubkey.Resembles(args[0]) && pubkey.Resembles(strings.Join(args, " ")):
			return &cli.Error{Exit: cli.Usage, What: "this command takes one name or key, as one argument.", Do: "To give the line of a .pub file: " + cmd.CommandPath() + " - < FILE"}
		case kind == Person || len(args) < before:
			return exact(cmd, args)
		}
		return nil
	}
	return cmd
}

// checkTogether refuses an operand whose words continue after an option. That option was probably
// part of a text, or its value has lost its quotes.
func (c *call) checkTogether(operand []string) error {
	before := shieldDashes(c.Args)
	for i := len(operand) - 1; i > 0; i-- { // from the end, because a text may have the command's words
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

// shieldDashes keeps the dashes with which PuTTY's and PEM's keys begin from being read as options.
// It puts a byte-order mark before them, which every reader of text removes.
func shieldDashes(args []string) []string {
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

// SplitOperand splits a call into the words of its operand and the rest, to which another operand
// can be appended. kind is empty if the command has no such operand, or if the call is wrong.
func SplitOperand(args []string) (kind Operand, rest, words []string) {
	root, args := (&call{}).tree(), shieldDashes(args)
	cmd, after, err := root.Find(args)
	if err != nil || cmd.Annotations[operand] == "" || cli.CheckOptions(root, args) != nil {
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
	return Operand(cmd.Annotations[operand]), slices.Concat(rest, []string{"--"}, flags.Args()[:before]), flags.Args()[before:]
}

// FileIn returns the file that a word names as an operand of this kind. sure is false if it may
// also be something else, such as a name.
func FileIn(kind Operand, word string) (path string, sure bool) {
	if kind == Text || word == "" || word == "-" || pubkey.Resembles(word) {
		return "", false
	}
	path, marked := strings.CutPrefix(word, "@")
	if kind == Team {
		return path, true
	}
	inFolder, pub := strings.ContainsAny(path, "/"+string(filepath.Separator)), strings.HasSuffix(path, ".pub") && !strings.Contains(path, "@")
	if kind == Keys {
		return path, marked || inFolder || pub || strings.HasPrefix(path, "authorized_keys") || strings.HasSuffix(path, ".keys")
	}
	// A name may end in .pub, and a network has a slash.
	if (pub && (marked || inFolder)) || (inFolder && path[0] == '.') || filepath.IsAbs(path) {
		return path, true
	}
	return "", false
}

// piped reports whether the words of an operand stand for standard input. Through the socket only
// "-" does, because the client of 0.2.0 would wait at a terminal without a word. A newer client
// adds it.
func (c *call) piped(words []string) bool {
	return (len(words) == 0 && !c.local) || (len(words) == 1 && words[0] == "-")
}

// checkWholeList returns an error unless the operand of a command that replaces a whole list is standard input.
func (c *call) checkWholeList(cmd *cobra.Command, words []string) error {
	switch {
	case c.piped(words):
		return nil
	case len(words) == 0:
		return missing(cmd)
	case pubkey.Resembles(strings.Join(words, " ")): // a key that was meant to be added would empty the list
		return cli.UsageErrorf(cmd, "this command takes a file with the whole list, and no key.")
	}
	return isFile(cmd, words[0])
}

// missing returns the error for an operand that is not there.
func missing(cmd *cobra.Command) *cli.Error {
	use := strings.Fields(cmd.Use)
	return &cli.Error{
		Exit: cli.Usage, What: use[len(use)-1] + " is missing.",
		Do: "Usage: " + cmd.UseLine() + "\nTo read standard input: " + withStdin(cmd),
	}
}

// withStdin returns the command line by which a command reads a file.
func withStdin(cmd *cobra.Command) string {
	use := strings.Fields(cmd.Use)
	return strings.Join(slices.Concat([]string{cmd.CommandPath()}, use[1:len(use)-1], []string{"- < FILE"}), " ")
}

// isFile returns the error for a file among the arguments.
func isFile(cmd *cobra.Command, path string) error {
	return &cli.Error{
		Exit: cli.Usage, What: safe.Line(path) + " looks like a file, and a node opens no files.",
		Do: "Give it on standard input: " + strings.TrimSuffix(withStdin(cmd), "FILE") + cli.QuoteArg(safe.Line(path)),
	}
}
