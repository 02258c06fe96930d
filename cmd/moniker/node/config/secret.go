package config

import (
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
	"moniker/transport"
)

const (
	minSecretLen = 32 // minimum length of the shared secret, in characters

	generateSecretHint = "To create one, once for all nodes: head -c 32 /dev/urandom | base64"
)

var clusterSecret = secretKind{noun: "secret", variable: "MONIKER_SECRET", hint: generateSecretHint}

// SharedSecret is the secret that the nodes share.
type SharedSecret struct {
	Token        transport.JoinToken // join token derived from the secret; zero if the secret is absent or no cluster would accept it
	BootstrapErr error               // why the secret must not be used to bootstrap a cluster; nil if it is acceptable

	isUnusual bool // the secret is not base64, hex or words
}

// LoadSecret reads the shared secret at startup. If the secret is not safe for bootstrapping a new cluster,
// LoadSecret only logs a warning, because the node may be joining a cluster that already uses the secret. For a new
// node, it returns an error if no cluster could accept the secret.
func (c Config) LoadSecret(r datadir.Record, log hclog.Logger) (SharedSecret, error) {
	const unusable = "no node can join by the secret here: "
	secret, err := c.readSecret(r)
	switch {
	case err != nil && c.Secret == "" && c.SecretText == "": // the secret file whose path was saved by an earlier start is no longer readable
		log.Warn(unusable + err.Error())
	case err != nil:
		return secret, err
	case secret.BootstrapErr == nil:
		if secret.isUnusual {
			log.Warn("the secret is taken for a generated password. If it is a placeholder that no tool has replaced, others can guess it")
		}
	case secret.Token.ID != "":
		log.Warn(secret.BootstrapErr.Error() + " It cannot bootstrap a cluster, but it lets nodes join one that has registered it. To replace it: moniker admin token secret set --help")
	case IsNewNode(r):
		return secret, secret.BootstrapErr
	default:
		log.Warn(unusable + secret.BootstrapErr.Error())
	}
	return secret, nil
}

// readSecret reads the secret. It returns the zero value if there is none.
func (c Config) readSecret(r datadir.Record) (SharedSecret, error) {
	text, source, err := clusterSecret.read(c.SecretText, r.Secret)
	if err != nil || source == "" {
		return SharedSecret{}, err
	}
	return parseSecret(text, source)
}

var (
	// plainSecretPattern matches secrets that consist of base64, hex or plain words. It excludes nearly all
	// unexpanded placeholders, because they contain other punctuation.
	plainSecretPattern = regexp.MustCompile(`^[\pL\pM\pN+/_.,-]+=*$`)
	// variableNamePattern matches placeholders that plainSecretPattern would accept, such as __CLUSTER_SECRET__.
	variableNamePattern = regexp.MustCompile(`^[A-Z0-9]*_[A-Z0-9_]*$`)
	// secretNamePattern tells a placeholder, which says what it stands for or where that is, from a generated password.
	secretNamePattern = regexp.MustCompile(`(?i)secret|passw|token|vault|cluster|moniker|change|replace|random|://|^\{\{.*\}\}$`)
)

// isPlainSecret reports whether a text is base64, hex or words. Any other text is a generated password, or a
// placeholder that a tool should have replaced.
func isPlainSecret(text string) bool {
	return plainSecretPattern.MatchString(text) && !cli.LooksLikePath(text)
}

// parseSecret validates a secret and derives its join token. It ignores whitespace and surrounding quotes, so that a
// secret is the same in a file and in an environment variable. Errors mention the source of the secret, but never its
// text.
//
// A secret that has both punctuation and a word such as "secret" or "vault" is taken for an unexpanded placeholder, and
// cannot bootstrap a cluster. Punctuation alone only makes it unusual, for which LoadSecret logs a warning.
func parseSecret(text, source string) (secret SharedSecret, err error) {
	text = strings.Trim(strings.Join(strings.Fields(text), ""), `"'`)
	_, statErr := os.Stat(text)
	switch {
	case strings.HasPrefix(text, "$(") || strings.HasPrefix(text, "${") || strings.HasPrefix(text, "`"):
		secret.BootstrapErr = cmdio.UsageError(source+" has a command or a variable that no shell has replaced.", "Write the secret itself. "+generateSecretHint)
	case statErr == nil || (strings.HasPrefix(strings.TrimLeft(text, ".~"), "/") && cli.LooksLikePath(text)):
		secret.BootstrapErr = cmdio.UsageError(source+" has the name of a file in place of the secret.", "To name a file: MONIKER_SECRET=@FILE")
	case utf8.RuneCountInString(text) < minSecretLen:
		secret.BootstrapErr = cmdio.UsageError("the secret in "+source+" is too short: it needs 32 characters.", generateSecretHint)
	case variableNamePattern.MatchString(text), !isPlainSecret(text) && secretNamePattern.MatchString(text):
		secret.BootstrapErr = cmdio.UsageError("the secret in "+source+" may be a placeholder that no tool has replaced, which others can guess.",
			"The secret of a new cluster is random characters or words, with nothing around it.\n"+generateSecretHint)
		fallthrough // still derive the token, because an existing cluster may already use this secret
	default:
		secret.isUnusual = !isPlainSecret(text)
		secret.Token, err = transport.SecretToken(text)
	}
	return secret, err
}
