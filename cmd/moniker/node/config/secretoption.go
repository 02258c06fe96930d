package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront/text/plain"
)

const maxSecretFileSize = 4 << 10

// secretKind describes an option that supplies a secret. Its flag takes only @FILE, and its variable may also hold the
// secret itself. The data directory remembers only the name of the file, and no error includes the secret.
type secretKind struct {
	noun     string // what errors call the secret
	variable string
	hint     string // how to create such a secret
}

// check returns an error unless the flag's value has the form @FILE.
func (k secretKind) check(flag, value string) error {
	if !strings.HasPrefix(value, "@") || value == "@" {
		return cmdio.UsageError(flag+" requires a file: "+flag+" @FILE.",
			"Every user of this machine can read command lines. The "+k.noun+" can also be in "+k.variable+".")
	}
	if _, err := os.Stat(cli.ExpandPath(value[1:])); err != nil && mayBeSecret(value) {
		return cmdio.UsageError("the "+k.noun+" begins with @, and so is taken for a file, which cannot be read: "+cli.Reason(err)+".", k.hint)
	}
	return nil
}

// read returns the literal secret from the environment, or else the text of the saved @FILE. The source names the
// variable or the file for errors. It is empty if there is no secret.
func (k secretKind) read(literal, saved string) (text, source string, err error) {
	path, isFile := strings.CutPrefix(saved, "@")
	switch {
	case literal != "":
		return literal, k.variable, nil
	case !isFile:
		return "", "", nil
	}
	file, err := os.Open(path)
	if err != nil {
		return "", "", cli.Failf("", "cannot read the %s in %s: %s.", k.noun, cli.Path(path), cli.Reason(err))
	}
	defer file.Close()
	text, err = plain.Read(file, maxSecretFileSize)
	if errors.As(err, new(plain.UnreadableError)) { // replace the error, because it quotes a line of the secret
		err = errors.New(plain.UnreadableSecret)
	}
	if err != nil {
		return "", "", cmdio.UsageError(cli.Path(path)+" has no "+k.noun+": "+cli.Reason(err)+".", "A "+k.noun+" is text. "+k.hint)
	}
	return text, cli.Path(path), nil
}

// mayBeSecret reports whether the name of an unreadable file might really be a secret that was passed by mistake, in
// which case errors must not show it. A name whose parent directory exists is assumed to be a path.
func mayBeSecret(name string) bool {
	dir := filepath.Dir(cli.ExpandPath(strings.TrimPrefix(name, "@")))
	if _, err := os.Stat(dir); err == nil && dir != filepath.Dir(dir) { // ignore "." and "/", which always exist
		return false
	}
	return len(name) >= minSecretLen && !cli.LooksLikePath(name)
}

// secretFlags returns the flags whose variables may hold a secret itself.
func secretFlags() []string {
	flags := []string{"token"}
	for _, o := range persistentOptions(new(Config), new(datadir.Record)) {
		if o.isSecret() {
			flags = append(flags, o.flag)
		}
	}
	return flags
}

// ReadSecretsFromEnv sets each secret from its variable, unless its flag was given.
func (c *Config) ReadSecretsFromEnv() {
	for _, o := range persistentOptions(c, new(datadir.Record)) {
		switch value := Getenv(envVarName(o.flag)); {
		case !o.isSecret() || *o.given != "":
		case value == offValue || strings.HasPrefix(value, "@"):
			*o.given = value
		default:
			*o.literal = value
		}
	}
}

// secretToSave returns the value of a secret's option for the data directory. A file path is made absolute. A literal
// secret yields "off", because it is never saved.
func secretToSave(given, literal string) string {
	if literal != "" {
		return offValue
	}
	path, isFile := strings.CutPrefix(given, "@")
	if path, err := filepath.Abs(cli.ExpandPath(path)); isFile && err == nil {
		return "@" + path
	}
	return given
}
