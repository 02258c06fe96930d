package config

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"regexp"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/sshfront/text/plain"
	"moniker/transport"
)

// maxTokenFileSize is the maximum size in bytes of the input that is searched for a token.
const maxTokenFileSize = 64 << 10

// NewTokenLoader returns a function that reads the join token. The first argument is the value of the --token flag,
// which is @FILE or "-" for standard input. If the flag is empty, the loader uses the second argument, which comes
// from the environment and is the token itself or @FILE. NewTokenLoader returns nil if both arguments are empty.
func NewTokenLoader(value, environment string, read func(path string) ([]byte, error)) (func() (transport.JoinToken, error), error) {
	if value == cmdio.StdinPath {
		value = "@" + cmdio.StdinPath
	}
	path, isFile := strings.CutPrefix(cmp.Or(value, environment), "@")
	switch {
	case isFile && path != "":
		return func() (transport.JoinToken, error) {
			data, err := read(path)
			if err != nil && mayBeSecret(path) {
				return transport.JoinToken{}, cli.Failf("After @ comes the name of a file, and not the join token.", "cannot read the file of the join token: %s.", cli.Reason(err))
			}
			if err != nil {
				return transport.JoinToken{}, cli.Failf("", "cannot read %s: %s.", cmdio.InputName(path), cli.Reason(err))
			}
			return findToken(data, cmdio.InputName(path))
		}, nil
	case value != "":
		return nil, cmdio.UsageError("--token requires a file: --token @FILE.",
			"Every user of this machine can read command lines. The join token can also be in MONIKER_TOKEN.")
	case environment == "":
		return nil, nil
	}
	return func() (transport.JoinToken, error) { return findToken([]byte(environment), "MONIKER_TOKEN") }, nil
}

var tokenPattern = regexp.MustCompile(`monik1\.[\w-]*\.?[\w-]*`)

// findToken extracts the single join token from data. The token may be surrounded by other text, such as the output
// of `token create`, a comment or JSON. Errors mention the source of the data but never quote the data, which may be
// secret.
func findToken(data []byte, source string) (token transport.JoinToken, err error) {
	const createHint = "To create a join token, on a node of the cluster: moniker admin token create > FILE"
	if len(data) > maxTokenFileSize {
		return token, cli.Failf(createHint, "%s is too large for a join token.", source)
	}
	text, unreadable := plain.Read(bytes.NewReader(data), 2*maxTokenFileSize) // UTF-16 may grow by half
	words := tokenPattern.FindAllString(text, -1)
	for _, word := range words {
		t, err := transport.ParseJoinToken(word)
		switch {
		case err != nil:
		case token.ID != "" && t != token:
			return transport.JoinToken{}, cli.Failf("Each node needs one join token of its own. Delete the others.", "%s has more than one join token.", source)
		default:
			token = t
		}
	}
	switch {
	case token.ID != "":
		return token, nil
	case len(words) > 0:
		return token, cli.Failf("Copy all of it, on one line.\n"+createHint, "the join token in %s is mistyped or incomplete.", source)
	case unreadable != nil:
		return token, cli.Failf("Save it as UTF-8.\n"+createHint, "%s has no join token: %s.", source, plain.UnreadableSecret)
	case strings.TrimSpace(text) == "":
		return token, cli.Failf(createHint, "%s is empty: the command that was to write the join token has failed.", source)
	case strings.HasPrefix(text, "moniker: "):
		return token, cli.Failf(createHint, "%s has an error message in place of a join token.", source)
	}
	return token, cli.Failf("A join token begins with monik1, and @FILE names a file with one.\n"+createHint, "%s has no join token.", source)
}

// ReadTokenFile reads a token file, or standard input if path is "-". It stops one byte past maxTokenFileSize, so
// that findToken can detect oversized input.
func ReadTokenFile(ctx context.Context, s cmdio.Streams, path string) ([]byte, error) {
	file, err := cmdio.Open(ctx, s, cli.ExpandPath(path))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, maxTokenFileSize+1))
}
