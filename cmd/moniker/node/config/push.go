package config

import (
	"cmp"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
)

var pushToken = secretKind{noun: "push token", variable: "MONIKER_PUSH_TOKEN", hint: "To create one, on the ntfy server: ntfy token add USER"}

// pushTokenPattern matches ntfy's access tokens. It excludes paths, most placeholders, and all that a header cannot hold.
var pushTokenPattern = regexp.MustCompile(`^[\w.-]+$`)

// checkPushURL returns an error unless the value is the root of an HTTP server. Its errors never include the value,
// which may contain a password, a token or a topic.
func checkPushURL(flag, value string) error {
	const form = "It is the address of an ntfy server, such as https://ntfy.example.org"
	u, err := url.Parse(value)
	switch {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "",
		!isValidAddress(net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80"))):
		return cmdio.UsageError(flag+" is not a valid http:// or https:// address.", form)
	case u.User != nil, strings.ContainsAny(value, "?#"):
		return cmdio.UsageError(flag+" has a user name, a password, a query or a fragment.", "Leave it out, because users see this address. To log in to ntfy: --push-token @FILE")
	case strings.Trim(u.EscapedPath(), "/") != "":
		return cmdio.UsageError(flag+" has a path. ntfy would take it for a topic, and publish all users' topics there.",
			"Leave it out. Each user gets their own topic, and ntfy cannot run under a path.")
	}
	return nil
}

// LoadPushToken reads the access token for the server of --push. It returns "" if the node has no token or no server.
// An unusable token is logged and left out, because it must not stop the chat. If ntfy requires a token, the pushes then
// count as failures.
func (c Config) LoadPushToken(r datadir.Record, log hclog.Logger) string {
	if r.Push == "" {
		return ""
	}
	token, err := c.readPushToken(r)
	if err != nil {
		log.Warn("pushes are sent without a token until you correct it and restart the node: " + err.Error())
	}
	return token
}

func (c Config) readPushToken(r datadir.Record) (string, error) {
	text, source, err := pushToken.read(c.PushTokenText, r.PushToken)
	if err != nil || source == "" {
		return "", err
	}
	token := trimValue(text)
	if !pushTokenPattern.MatchString(token) {
		return "", cmdio.UsageError(source+" must hold the push token and nothing else.",
			"A push token is one word that begins with tk_, and @FILE names a file with one.\n"+pushToken.hint)
	}
	return token, nil
}
