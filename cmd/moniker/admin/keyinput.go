package admin

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/team"
	"moniker/sshfront/plain"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/safe"
)

const (
	keyForms = "KEY is a fingerprint (SHA256:...), the line of a .pub file, a certificate or a public key that\n" +
		"PuTTY has saved. It may also be a file, or - for standard input. Over SSH, give a file as < FILE."
	keyOfPerson = "\n\nA key may also be the line of a .pub file in quotes, a path such as ./FILE, or - for standard input."
)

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
