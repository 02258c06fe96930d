package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/team"
	"moniker/sshfront"
	"moniker/sshfront/plain"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/render"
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

const (
	operand = "operand" // the annotation of a command with an Operand

	// maxText is how many bytes of free text are read, with escape sequences.
	maxText = 256 << 10
	// inputWithin is how long a command waits for standard input before it says so.
	inputWithin = time.Second

	keyForms = "KEY is a fingerprint (SHA256:...), the line of a .pub file, a certificate or a public key that\n" +
		"PuTTY has saved. It may also be a file, or - for standard input. Over SSH, give a file as < FILE."
	keyOfPerson = "\n\nA key may also be the line of a .pub file in quotes, a path such as ./FILE, or - for standard input."
)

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

// ReadKeys returns the text of a file or a stream, and the keys in it. There is at least one. name
// is for the errors.
func ReadKeys(r io.Reader, name string) (string, []pubkey.Key, error) {
	return readList(r, name, pubkey.Parse)
}

// ReadFile returns the text of a file or a stream with keys, if it is valid for an operand of this kind.
func ReadFile(kind Operand, r io.Reader, name string) (text string, err error) {
	if kind == Team {
		text, _, err = readList(r, name, team.Parse)
	} else {
		text, _, err = ReadKeys(r, name)
	}
	return text, err
}

// readList returns the text of a file or a stream, and the items that parse finds in it. There is at least one.
func readList[T any](r io.Reader, name string, parse func(string) ([]T, error)) (string, []T, error) {
	text, err := plain.ReadList(r, pubkey.MaxInput)
	if err != nil {
		return "", nil, cli.Failf("", "cannot read %s: %s.", name, err)
	}
	items, err := parse(text)
	if err == nil && len(items) == 0 {
		return "", nil, &cli.Error{Exit: cli.Usage, What: name + " has no key.", Do: "Nothing was changed."}
	}
	return text, items, keyError(name, err)
}

// ReadText returns the free text of a stream. It has visible characters.
func ReadText(r io.Reader) (string, error) {
	text, err := plain.Read(r, maxText)
	switch {
	case err != nil:
		return "", cli.Failf("", "cannot read standard input: %s.", err)
	case strings.TrimSpace(safe.Text(text)) == "":
		return "", &cli.Error{Exit: cli.Usage, What: "TEXT is missing, and standard input has none.", Do: "Nothing was changed."}
	}
	return text, nil
}

// keyError turns an error of package pubkey into one of wrong usage. name is that of the input, or empty.
func keyError(name string, err error) error {
	var e *pubkey.Error
	if !errors.As(err, &e) {
		return err
	}
	what := e.Error()
	if name != "" {
		what = name + ": " + what
	}
	return &cli.Error{Exit: cli.Usage, What: what + ".", Do: e.Do}
}

// oneLine returns free text, such as a reason or a note, as it is stored.
func oneLine(typed string) string { return strings.TrimSpace(safe.Line(plain.Text(typed))) }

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

// readInput passes standard input to read, if the caller is permitted and there is a leader.
func (c *call) readInput(cmd *cobra.Command, read func(io.Reader) error) error {
	ctx := cmd.Context()
	if err := c.mayRead(ctx); err != nil {
		return err
	}
	if !c.local && c.Width > 0 {
		err := missing(cmd)
		err.Do += "\nThe node does not read it when ssh asks for a terminal. Use ssh -T."
		return err
	}
	err := read(Announce(c.stdin(), c.Stderr))
	if err != nil {
		return c.unlessStopping(err)
	}
	return nil
}

// unlessStopping returns err, which has ended a wait for the operator, or says that the node is stopping.
func (c *call) unlessStopping(err error) error {
	select {
	case <-c.config.Stopping:
		return &cli.Error{Exit: cli.NoLeader, What: c.config.Self + " is stopping.", Do: "Nothing was changed. Use another node."}
	default:
		return err
	}
}

// asking gives a command that calls confirm its option.
func (c *call) asking(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&c.yes, "yes", false, "do not ask at a terminal")
	return cmd
}

// answerWithin is how long a question waits, because a script can have a terminal that looks like a user's.
const answerWithin = 30 * time.Second

// confirm shows a warning and asks a question, and returns an error unless the answer is yes. Without a
// terminal, and with --yes, it returns nil at once. An answer takes time, so confirm then checks the
// caller's right again, and returns the result of recheck.
func (c *call) confirm(ctx context.Context, warning *cli.Error, question string, recheck func() error) error {
	err := c.ask(ctx, warning, question+" [y/N] ", recheck, "y", "yes")
	if errors.Is(err, sshfront.ErrNoKeyboard) {
		return nil
	}
	return err
}

// confirmErasure is confirm for what cannot be undone. The answer is a word, and without a terminal it needs --yes.
func (c *call) confirmErasure(ctx context.Context, warning, word string) error {
	return c.insist(ctx, &cli.Error{Exit: cli.Failed, What: warning}, "Type "+safe.Line(word)+" to go on: ", word)
}

// insist is ask for a command that needs --yes without a terminal.
func (c *call) insist(ctx context.Context, warning *cli.Error, question string, yes ...string) error {
	err := c.ask(ctx, warning, question, func() error { return nil }, yes...)
	if errors.Is(err, sshfront.ErrNoKeyboard) {
		return cli.Failf(strings.TrimSpace(warning.Do+"\nNothing was changed. To go on without a terminal, add --yes"), "%s", warning.What)
	}
	return err
}

// ask is confirm with the answers that mean yes. It returns sshfront.ErrNoKeyboard if there is no terminal.
func (c *call) ask(ctx context.Context, warning *cli.Error, question string, recheck func() error, yes ...string) error {
	if c.yes {
		return nil
	} else if c.Ask == nil {
		return sshfront.ErrNoKeyboard
	}
	waiting, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	go func() {
		select {
		case <-c.config.Stopping:
			cancel()
		case <-waiting.Done():
		}
	}()
	var text strings.Builder
	cli.Print(&text, warning)
	answer, err := c.Ask(waiting, text.String()+question)
	switch {
	case errors.Is(err, sshfront.ErrNoKeyboard):
		return err
	case err != nil && errors.Is(waiting.Err(), context.DeadlineExceeded):
		return cli.Failf("To leave the question out, as a script must: add --yes", "no answer within %s, so nothing was changed.", render.Ago(answerWithin))
	case err != nil || !slices.ContainsFunc(yes, func(w string) bool { return strings.EqualFold(w, strings.TrimSpace(answer)) }):
		return c.unlessStopping(cli.Failf("", "nothing was changed."))
	}
	if err := c.changeBlind(ctx); err != nil {
		return err
	}
	return recheck()
}

// awaitsInput is the notice of a command that reads a terminal, or may do so.
const awaitsInput = "Reading standard input. At a terminal, Ctrl-D ends it and Ctrl-C cancels."

// Announce returns a reader of standard input that writes a notice to w if nothing comes within a second.
func Announce(in io.Reader, w io.Writer) io.Reader {
	return &announcer{in: in, w: w}
}

type announcer struct {
	in    io.Reader
	w     io.Writer
	begun bool
}

func (a *announcer) Read(p []byte) (int, error) {
	if a.begun {
		return a.in.Read(p)
	}
	a.begun = true
	written := make(chan struct{})
	timer := time.AfterFunc(inputWithin, func() {
		defer close(written)
		fmt.Fprintln(a.w, awaitsInput)
	})
	n, err := a.in.Read(p)
	if !timer.Stop() {
		<-written
	}
	return n, err
}

// mayRead returns an error if the command will fail whatever its input is.
func (c *call) mayRead(ctx context.Context) error {
	if !c.stale {
		if err := c.barrier(ctx, seeNodes); err != nil {
			return err
		}
	}
	return c.permitted()
}

// keys returns the keys of an operand, each once. There is at least one. The node never opens a file.
func (c *call) keys(cmd *cobra.Command, words []string) (keys []pubkey.Key, err error) {
	if c.piped(words) {
		err = c.readInput(cmd, func(r io.Reader) (err error) {
			_, keys, err = ReadKeys(r, "standard input")
			return err
		})
	} else if err = c.checkTogether(words); err == nil {
		keys, err = typedKeys(cmd, words)
	}
	if err != nil {
		return nil, err
	}
	if cmd.Annotations[grants] != "" {
		for _, k := range keys {
			if err := k.Check(); err != nil {
				return nil, keyError("", err)
			}
		}
		c.warnOfCertificates(keys)
	}
	seen := map[[2]string]bool{}
	keys = slices.DeleteFunc(keys, func(k pubkey.Key) bool {
		both := [2]string{string(k.Print), string(k.Certificate)}
		again := seen[both]
		seen[both] = true
		return again
	})
	if c.piped(words) { // the record says which keys they were
		prints := make([]string, 0, len(keys))
		for _, k := range keys {
			prints = append(prints, string(k.Print))
		}
		c.act.input = strings.Join(prints, " ")
	}
	return keys, nil
}

func (c *call) warnOfCertificates(keys []pubkey.Key) {
	if slices.ContainsFunc(keys, func(k pubkey.Key) bool { return k.Certificate != "" }) {
		fmt.Fprintln(c.Stderr, "A certificate counts as the key in it. Its issuer, principals and dates are ignored.")
	}
}

// typedKeys returns the keys in the arguments of a command.
func typedKeys(cmd *cobra.Command, words []string) ([]pubkey.Key, error) {
	kind := Operand(cmd.Annotations[operand])
	keepsComment := cmd.Flags().Lookup("note") != nil && !cmd.Flags().Changed("note")
	keys, err := pubkey.ParseWords(words)
	for _, word := range words {
		path, sure := FileIn(kind, word)
		switch {
		case word == "-" && len(keys) > 0 && !strings.Contains(keys[len(keys)-1].Comment, " - "):
			return nil, cli.UsageErrorf(cmd, "give the keys as arguments or on standard input, and not both.")
		case sure && !pubkey.Resembles(strings.Join(words, " ")), sure && len(words) > 1 && strings.HasSuffix(path, ".pub"),
			sure && (pubkey.Resembles(words[0]) || !keepsComment) && inComment(keys, word):
			return nil, isFile(cmd, path)
		}
	}
	switch name, notName := parseNick(strings.Join(words, " ")); {
	case err != nil && notName == nil:
		return nil, &cli.Error{Exit: cli.Usage, What: name.Display + " is a name, not a key.", Do: "To see its key: moniker admin nick show " + name.Display}
	case err != nil:
		return nil, keyError("", err)
	case len(keys) == 0:
		return nil, missing(cmd)
	case !keepsComment && pubkey.Resembles(words[0]):
		// The command has no use for a comment, so a word after a whole key may be meant as another key.
		for _, word := range words[1:] {
			if !pubkey.Resembles(word) {
				return nil, cli.UsageErrorf(cmd, "unexpected argument: %s.", word)
			}
		}
	}
	return keys, nil
}

// inComment reports whether a word was read as a part of a key's comment.
func inComment(keys []pubkey.Key, word string) bool {
	return slices.ContainsFunc(keys, func(k pubkey.Key) bool { return slices.Contains(strings.Fields(k.Comment), word) })
}

// isFile returns the error for a file among the arguments.
func isFile(cmd *cobra.Command, path string) error {
	return &cli.Error{
		Exit: cli.Usage, What: safe.Line(path) + " looks like a file, and a node opens no files.",
		Do: "Give it on standard input: " + strings.TrimSuffix(withStdin(cmd), "FILE") + cli.QuoteArg(safe.Line(path)),
	}
}

// key is keys for a command that takes one.
func (c *call) key(cmd *cobra.Command, words []string) (pubkey.Key, error) {
	keys, err := c.keys(cmd, words)
	if err != nil {
		return pubkey.Key{}, err
	}
	return onlyKey(cmd, keys)
}

// onlyKey returns an error if there are several keys. A key and its certificate are one.
func onlyKey(cmd *cobra.Command, keys []pubkey.Key) (pubkey.Key, error) {
	if slices.ContainsFunc(keys, func(k pubkey.Key) bool { return k.Print != keys[0].Print }) {
		return pubkey.Key{}, &cli.Error{Exit: cli.Usage, What: fmt.Sprintf("these are %d keys, and %s takes one.", len(keys), cmd.CommandPath()), Do: "Nothing was changed. Run it for each key."}
	}
	return keys[0], nil
}

// personKey returns the key in an argument that names a person. is reports whether it is one, and
// not a name or a network.
func (c *call) personKey(cmd *cobra.Command, typed string) (key pubkey.Key, is bool, err error) {
	if _, file := FileIn(Person, typed); !file && typed != "-" && !pubkey.Resembles(typed) {
		return key, false, nil
	}
	if path, file := FileIn(Person, typed); file && len(strings.Fields(cmd.Use)) > 2 { // standard input is for the last argument
		return key, true, cli.UsageErrorf(cmd, "%s looks like a file, and only the last argument can be one.", safe.Line(path))
	}
	if typed == "-" {
		key, err = c.key(cmd, []string{typed})
		return key, true, err
	}
	keys, err := typedKeys(cmd, []string{typed})
	if err == nil {
		key, err = onlyKey(cmd, keys)
	}
	return key, true, err
}
