package app

import (
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/sshfront/plain"
	"moniker/transport"
)

const (
	minSecret     = 32 // characters
	maxSecretFile = 4 << 10

	makeSecret = "To make one, once for all nodes: head -c 32 /dev/urandom | base64"
)

// checkSecretOption never repeats the value, because it may be the secret.
func checkSecretOption(flag, value string) error {
	if !strings.HasPrefix(value, "@") || value == "@" {
		return usageError(flag+" requires a file: "+flag+" @FILE.", "Every user of this machine can read command lines. The secret can also be in MONIKER_SECRET.")
	}
	return nil
}

// readSecretVariable gives c what MONIKER_SECRET has, unless it has a secret.
func (c *Config) readSecretVariable() {
	switch value := variable("MONIKER_SECRET"); {
	case c.Secret != "":
	case value == unset || strings.HasPrefix(value, "@"):
		c.Secret = value
	default:
		c.SecretText = value
	}
}

// secretOption returns the value of --secret as the folder remembers it.
func (c Config) secretOption() string {
	if c.SecretText != "" {
		return unset
	}
	path, isFile := strings.CutPrefix(c.Secret, "@")
	if path, err := filepath.Abs(cli.ExpandPath(path)); isFile && err == nil {
		return "@" + path
	}
	return c.Secret
}

// secret returns the secret that the nodes share, or the zero value if there is none.
func (c Config) secret(r folder.Record) (transport.JoinToken, error) {
	path, isFile := strings.CutPrefix(r.Secret, "@")
	switch {
	case c.SecretText != "":
		return parseSecret(c.SecretText, "MONIKER_SECRET")
	case !isFile:
		return transport.JoinToken{}, nil
	}
	file, err := os.Open(path)
	if err != nil && len(c.Secret) >= minSecret && !strings.Contains(c.Secret, "/") { // so it is not shown
		return transport.JoinToken{}, usageError("the secret begins with @, and so is taken for a file, which cannot be read.", makeSecret)
	}
	if err != nil {
		return transport.JoinToken{}, cli.Failf("", "cannot read the secret in %s: %s.", cli.Path(path), cli.Reason(err))
	}
	defer file.Close()
	text, err := plain.Read(file, maxSecretFile)
	if err != nil {
		return transport.JoinToken{}, usageError(cli.Path(path)+" has no secret: "+cli.Reason(err)+".", "A secret is text. "+makeSecret)
	}
	return parseSecret(text, cli.Path(path))
}

// parseSecret ignores blanks, line ends and quotes around the text, so that a secret is the same in a file
// and in a variable. Errors name the text as source, and never repeat it.
func parseSecret(text, source string) (transport.JoinToken, error) {
	text = strings.Trim(strings.Join(strings.Fields(text), ""), `"'`)
	_, notAFile := os.Stat(text)
	switch {
	case strings.HasPrefix(text, "$(") || strings.HasPrefix(text, "${") || strings.HasPrefix(text, "`"):
		return transport.JoinToken{}, usageError(source+" has a command or a variable that no shell has replaced.", "Write the secret itself. "+makeSecret)
	case notAFile == nil || looksLikePath(text):
		return transport.JoinToken{}, usageError(source+" has the name of a file in place of the secret.", "To name a file: MONIKER_SECRET=@FILE")
	case utf8.RuneCountInString(text) < minSecret:
		return transport.JoinToken{}, usageError("the secret in "+source+" is too short: it needs 32 characters.", makeSecret)
	}
	return transport.SecretToken(text)
}

// looksLikePath reports whether a text is a path and no random base64, which may begin with a slash too.
// The file may be one that the node cannot see.
func looksLikePath(text string) bool {
	return strings.HasPrefix(strings.TrimLeft(text, ".~"), "/") && (strings.ContainsAny(text, "-_.~") || text == strings.ToLower(text))
}
