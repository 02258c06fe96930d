// Package pushtopic creates the ntfy topics of users, and decides who has push.
//
// A phone subscribes to a topic at one server, and goes on listening there after an operator has changed --push. A new
// topic therefore ends with a tag, which is a few letters from a hash of the server's URL. A topic without a tag counts
// at every server. The pusher ignores tags, because two URLs may name the same server.
package pushtopic

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"net/url"
	"strings"

	"moniker/fsm/profile"
)

const (
	prefix    = "moniker-" // lets the access rules of an ntfy server name the topics of moniker
	separator = "_"

	// Each letter has 5 bits. A longer topic would need a larger QR code.
	secretLetters = 21
	tagLetters    = 4
)

// New returns a random topic for the ntfy server with the given URL.
func New(server string) string {
	return prefix + strings.ToLower(rand.Text()[:secretLetters]) + separator + tagOf(server)
}

// tagOf returns the same tag for all spellings of a URL. Stored topics contain tags, so the result must never change.
func tagOf(server string) string {
	if u, err := url.Parse(server); err == nil {
		port := u.Port()
		if (u.Scheme == "http" && port == "80") || (u.Scheme == "https" && port == "443") {
			port = ""
		}
		server = u.Scheme + " " + strings.TrimSuffix(strings.ToLower(u.Hostname()), ".") + " " + port
	}
	sum := sha256.Sum256([]byte(server))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:tagLetters])
}

// State is the condition of a user's topic.
type State byte

// The states of a topic.
const (
	Off     State = iota // the user has push off
	Revoked              // the user has push on, but has lost the topic
	Foreign              // the topic has the tag of another server
	Exposed              // a thief may know the topic, so pushes show no details
	Valid
)

// GetsPushes reports whether a phone can be subscribed to a topic in this state.
func (s State) GetsPushes() bool { return s == Valid || s == Exposed }

// StateOf returns the state of a user's topic on a node. server is the URL of the node's ntfy server. If it is empty,
// no topic is Foreign, because the user can get no better one there.
func StateOf(prefs profile.Row, server string) State {
	switch _, tag, isTagged := strings.Cut(prefs.PushTopic, separator); {
	case prefs.Get(profile.Push) == profile.Off:
		return Off
	case prefs.PushTopic == "":
		return Revoked
	case isTagged && server != "" && tag != tagOf(server):
		return Foreign
	case prefs.PushTopicExposed:
		return Exposed
	}
	return Valid
}

// HasPush reports whether a user counts as having push on a node. server is the URL of the node's ntfy server. If it is
// empty, no user has push.
func HasPush(prefs profile.Row, server string) bool {
	return server != "" && StateOf(prefs, server).GetsPushes()
}
