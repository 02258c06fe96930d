package config

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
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
		return clierror.Usage(flag+" requires a file: "+flag+" @FILE.", "Every user of this machine can read command lines. The secret can also be in MONIKER_SECRET.")
	}
	if _, err := os.Stat(cli.ExpandPath(value[1:])); err != nil && mayBeSecret(value) {
		return clierror.Usage("the secret begins with @, and so is taken for a file, which cannot be read: "+cli.Reason(err)+".", makeSecret)
	}
	return nil
}

// mayBeSecret reports whether the name of a file that cannot be read may be its content, which no error shows.
// It is not if the name has a folder that exists.
func mayBeSecret(name string) bool {
	dir := filepath.Dir(cli.ExpandPath(strings.TrimPrefix(name, "@")))
	if _, err := os.Stat(dir); err == nil && dir != filepath.Dir(dir) { // "." and "/" prove nothing
		return false
	}
	return len(name) >= minSecret && !cli.LooksLikePath(name)
}

// ReadSecretVariable gives c what MONIKER_SECRET has, unless it has a secret.
func (c *Config) ReadSecretVariable() {
	switch value := Getenv("MONIKER_SECRET"); {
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

// SharedSecret is the secret that the nodes share.
type SharedSecret struct {
	Token transport.JoinToken // zero if there is no secret, or one that no cluster can have
	Flaw  error               // why no cluster may be founded with it; nil if it is good
}

// SecretForStart returns the secret with which a node starts, and warns of its flaw. A new node is refused
// only if no cluster can have that secret, because it may be about to join one.
func (c Config) SecretForStart(r folder.Record, log hclog.Logger) (SharedSecret, error) {
	const unusable = "no node can join by the secret here: "
	secret, err := c.secret(r)
	switch {
	case err != nil && c.Secret == "" && c.SecretText == "": // the folder remembers a file that is gone
		log.Warn(unusable + err.Error())
	case err != nil || secret.Flaw == nil:
		return secret, err
	case secret.Token.ID != "":
		log.Warn(secret.Flaw.Error() + " It founds no cluster, but it lets nodes join one that exists. To replace it: moniker admin token secret set --help")
	case IsNew(r):
		return secret, secret.Flaw
	default:
		log.Warn(unusable + secret.Flaw.Error())
	}
	return secret, nil
}

// secret reads the secret. It returns the zero value if there is none.
func (c Config) secret(r folder.Record) (SharedSecret, error) {
	path, isFile := strings.CutPrefix(r.Secret, "@")
	switch {
	case c.SecretText != "":
		return parseSecret(c.SecretText, "MONIKER_SECRET")
	case !isFile:
		return SharedSecret{}, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return SharedSecret{}, cli.Failf("", "cannot read the secret in %s: %s.", cli.Path(path), cli.Reason(err))
	}
	defer file.Close()
	text, err := plain.Read(file, maxSecretFile)
	if errors.As(err, new(plain.UnreadableError)) { // it quotes the line
		err = errors.New("it is neither UTF-8 nor UTF-16 text")
	}
	if err != nil {
		return SharedSecret{}, clierror.Usage(cli.Path(path)+" has no secret: "+cli.Reason(err)+".", "A secret is text. "+makeSecret)
	}
	return parseSecret(text, cli.Path(path))
}

var (
	// plainSecret matches base64, hex and words. Nearly all placeholders have other signs.
	plainSecret = regexp.MustCompile(`^[\pL\pM\pN+/_.,-]+=*$`)
	// variableName matches the placeholders that have none, such as __CLUSTER_SECRET__.
	variableName = regexp.MustCompile(`^[A-Z0-9]*_[A-Z0-9_]*$`)
)

// parseSecret ignores blanks, line ends and quotes around the text, so that a secret is the same in a file
// and in a variable. A flaw names the text as source, and never repeats it.
func parseSecret(text, source string) (secret SharedSecret, err error) {
	text = strings.Trim(strings.Join(strings.Fields(text), ""), `"'`)
	_, notAFile := os.Stat(text)
	switch {
	case strings.HasPrefix(text, "$(") || strings.HasPrefix(text, "${") || strings.HasPrefix(text, "`"):
		secret.Flaw = clierror.Usage(source+" has a command or a variable that no shell has replaced.", "Write the secret itself. "+makeSecret)
	case notAFile == nil || (strings.HasPrefix(strings.TrimLeft(text, ".~"), "/") && cli.LooksLikePath(text)):
		secret.Flaw = clierror.Usage(source+" has the name of a file in place of the secret.", "To name a file: MONIKER_SECRET=@FILE")
	case utf8.RuneCountInString(text) < minSecret:
		secret.Flaw = clierror.Usage("the secret in "+source+" is too short: it needs 32 characters.", makeSecret)
	case !plainSecret.MatchString(text) || variableName.MatchString(text) || cli.LooksLikePath(text):
		secret.Flaw = clierror.Usage("the secret in "+source+" may be a placeholder that no tool has replaced, which others can guess.",
			"The secret of a new cluster is base64, hex or words, with nothing around it.\n"+makeSecret)
		fallthrough // a cluster may have it already
	default:
		secret.Token, err = transport.SecretToken(text)
	}
	return secret, err
}
