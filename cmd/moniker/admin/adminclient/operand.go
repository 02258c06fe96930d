package adminclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/sshfront/chat/pubkey"
)

// readOperand reads the files or standard input that the last argument of an admin command refers to. The client must
// read them, because a node does not open files for clients. It returns the arguments and the input to send to the
// node.
func readOperand(ctx context.Context, args []string, s cmdio.Streams) ([]string, io.Reader, error) {
	kind, rest, words := admin.SplitOperand(args)
	if s.In == nil {
		s.In = strings.NewReader("")
	}
	if len(words) == 0 && kind != "" && kind != admin.User && !cmdio.IsTerminal(s.In) {
		words = []string{"-"}
	}
	if !slices.Equal(words, []string{"-"}) && !isFileOperand(kind, words) {
		return args, s.In, nil
	}
	if kind == admin.Team && len(words) > 1 { // only one team file is allowed, because the node's errors give line numbers but no file names
		return nil, nil, &cli.Error{Exit: cli.Usage, What: "this command takes one file.", Do: "To use several: cat FILE... | moniker admin team sync -"}
	}
	s.In = admin.Announce(s.In, s.Err)
	type result struct {
		text string
		err  error
	}
	read := make(chan result, 1)
	go func() { // reads from a terminal or pipe cannot be interrupted, so this goroutine may run until the process exits
		var r result
		if kind == admin.Text {
			r.text, r.err = admin.ReadText(s.In)
		} else {
			r.text, r.err = readKeyFiles(kind, words, s.In)
		}
		read <- r
	}()
	select {
	case <-ctx.Done():
		return nil, nil, cli.Failf("Nothing was changed.", "interrupted before the end of the input.")
	case r := <-read:
		return append(rest, "-"), strings.NewReader(r.text), r.err
	}
}

// isFileOperand reports whether the words of an operand should be interpreted as file names.
func isFileOperand(kind admin.Operand, words []string) bool {
	if (kind == admin.User && len(words) > 1) || pubkey.Resembles(strings.Join(words, " ")) {
		return false
	}
	return slices.ContainsFunc(words, func(word string) bool {
		path, sure := admin.FileIn(kind, word)
		info, err := os.Stat(path)
		return sure || (err == nil && !info.IsDir())
	})
}

// readKeyFiles returns the concatenated contents of public key files. The file name "-" selects the given reader.
// Each file is validated locally, so that errors can name the file and a private key never leaves this process.
func readKeyFiles(kind admin.Operand, words []string, in io.Reader) (string, error) {
	var all strings.Builder
	for _, word := range words {
		text, err := readKeyFile(kind, word, in)
		if err != nil {
			return "", err
		}
		all.WriteString(text + "\n\n")
		if all.Len() > pubkey.MaxInput {
			return "", cli.Failf("", "the files have more than %d bytes.", pubkey.MaxInput)
		}
	}
	return all.String(), nil
}

func readKeyFile(kind admin.Operand, word string, in io.Reader) (string, error) {
	name := "standard input"
	if word != "-" {
		name, _ = admin.FileIn(kind, word)
		file, err := os.Open(cli.ExpandPath(name))
		if err != nil {
			if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
				err = pathErr.Err
			}
			return "", &cli.Error{Exit: cli.Usage, What: fmt.Sprintf("cannot read %s: %s.", name, err)}
		}
		defer file.Close()
		in = file
	}
	return admin.ReadFile(kind, in, name)
}
