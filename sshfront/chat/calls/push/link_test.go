package push_test

import (
	"testing"

	"moniker/sshfront/chat/calls/push"
)

func TestAndroidLinkKeepsHostPortAndSecurity(t *testing.T) {
	for server, want := range map[string]string{
		"https://ntfy.example.org":      "ntfy://ntfy.example.org/moniker-abc",
		"https://ntfy.example.org:8443": "ntfy://ntfy.example.org:8443/moniker-abc",
		"http://192.0.2.1:8080":         "ntfy://192.0.2.1:8080/moniker-abc?secure=false",
		"HTTP://[2001:db8::1]":          "ntfy://[2001:db8::1]/moniker-abc?secure=false",
	} {
		if got := push.AndroidLink(server, "moniker-abc"); got != want {
			t.Errorf("%s: got %s, want %s", server, got, want)
		}
	}
}
