package overssh

import (
	"strings"
	"testing"

	"moniker/sshfront/bot"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
)

func FuzzBotRequests(f *testing.F) {
	long.SkipIfShort(f, "its seeds wait in real time")
	for _, requests := range []string{
		`{"do":"say","room":"#lobby","text":"hi","id":"1","emote":true}` + "\n" + `{"do":"say","to":"alice","to_owner":"x","text":"hi"}`,
		`{"do":"join","room":"#a"}` + "\n\n" + `{"do":"leave","room":"#a"}`,
		`{"do":"offer","bot":true,"commands":[{"name":"roll","usage":"N","help":"rolls"}]}`,
		`{"do":"offer","commands":[` + strings.Repeat("{},", 4000) + `{}]}`,
	} {
		f.Add([]byte(`{"do":"hello","version":1,"after":"1.0"}` + "\n" + requests))
		f.Add([]byte(`{"do":"hello","version":1}` + "\n" + requests))
	}
	f.Fuzz(func(t *testing.T, lines []byte) {
		fronttest.WithFuzzFixture(t, len(lines), func(f fronttest.FuzzFixture) {
			f.Must(f.Ch.RequestSubsystem(bot.Subsystem))
			f.Feed(lines)
		})
	})
}
