package overssh

import (
	"testing"

	"moniker/test/support/fronttest"
)

func TestWhoisShowsNickQuotaOnlyToItsOwner(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		p := s.OpenJSONClient()
		spare := func(nick string) *int {
			return p.MustSucceed(fronttest.Req{Do: "whois", Nick: nick}).Users[0].SpareNames
		}
		s.AssertEqual("of another user", spare("bob"), (*int)(nil))
		p.MustSucceed(fronttest.Req{Do: "nick", Nick: "second"})
		s.AssertEqual("with a nickname in grace", *spare("second"), 4)
		p.MustSucceed(fronttest.Req{Do: "command", Text: "/register"})
		p.MustSucceed(fronttest.Req{Do: "nick", Nick: "third"})
		s.AssertEqual("with a registered nickname", *spare("third"), 3)
	})
}
