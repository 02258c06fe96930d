package push

import "strings"

// AndroidLink returns the link that subscribes ntfy's Android app to a topic. server is the address of the ntfy
// server, without a final slash. See https://docs.ntfy.sh/subscribe/phone/#ntfy-links.
func AndroidLink(server, topic string) string {
	scheme, host, _ := strings.Cut(server, "://")
	link := "ntfy://" + host + "/" + topic
	if strings.EqualFold(scheme, "http") {
		link += "?secure=false"
	}
	return link
}
