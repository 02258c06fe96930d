package pushtopic

import (
	"regexp"
	"testing"

	"moniker/fsm/profile"
)

const server = "https://ntfy.example.org"

func TestNewTopicIsRandomAndEndsWithPinnedTag(t *testing.T) {
	topic := New(server)
	if !regexp.MustCompile(`^moniker-[a-z2-7]{21}_xcac$`).MatchString(topic) || topic == New(server) {
		t.Errorf("the topic is %s", topic)
	}
}

func TestTagDependsOnServerAndNotOnSpelling(t *testing.T) {
	servers := [][]string{
		{server, server + "/", "HTTPS://NTFY.Example.org", server + ":443", server + ".", server + ":", "https://user:secret@ntfy.example.org"},
		{"http://ntfy.example.org", "http://ntfy.example.org:80/"},
		{"http://ntfy.example.org:443"},
		{server + ":80"},
		{"https://ntfy.sh"},
		{"http://[fd00::a]:8080", "http://[FD00::A]:8080/"},
		{"http://[fd00::a:8080]"},
	}
	seen := map[string]bool{}
	for _, spellings := range servers {
		tag := tagOf(spellings[0])
		if seen[tag] {
			t.Errorf("%s has the tag of another server", spellings[0])
		}
		seen[tag] = true
		for _, spelling := range spellings {
			if tagOf(spelling) != tag {
				t.Errorf("%s and %s have different tags", spelling, spellings[0])
			}
		}
	}
}

func TestWhoHasPush(t *testing.T) {
	const untagged, other = "moniker-3kq4v2c7m2xw5d6h3t6rbn4yza", "https://ntfy.sh"
	if prefs := (profile.Row{}); StateOf(prefs, server) != Off || HasPush(prefs, server) {
		t.Error("a new user has push")
	}
	for name, c := range map[string]struct {
		topic   string
		exposed bool
		server  string
		state   State
		hasPush bool
	}{
		"same server":             {New(server), false, server, Valid, true},
		"another server":          {New(other), false, server, Foreign, false},
		"no tag":                  {untagged, false, server, Valid, true},
		"exposed":                 {New(server), true, server, Exposed, true},
		"exposed, another server": {New(other), true, server, Foreign, false},
		"revoked":                 {"", false, server, Revoked, false},
		"no server":               {New(server), false, "", Valid, false},
	} {
		prefs := profile.Row{Values: []profile.Value{{Name: profile.Push, Text: profile.On}}, PushTopic: c.topic, PushTopicExposed: c.exposed}
		if state, has := StateOf(prefs, c.server), HasPush(prefs, c.server); state != c.state || has != c.hasPush {
			t.Errorf("%s: the state is %d, and HasPush returns %t", name, state, has)
		}
	}
}
