package rules

import (
	"fmt"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestEveryInterfaceListsReadersOfPrivateRoomToMembersOnly(t *testing.T) {
	const absent = `Offline: dave\. Invited: carol\. Locked out: eve\.`
	const objects = `"nick":"carol","label":"carol","owner":"[^"]+","status":"invited"`
	const notice = ` 366 alice #vault :End of /NAMES list \S+ NOTICE #vault :#vault is private\. Other readers: carol \(invited\), dave \(offline\), eve \(locked\)\.`
	for _, c := range []struct{ iface, input, want string }{
		{"terminal", "/members #vault", `#vault is private\. Here: alice, bob\. Offline: dave\. Invited: carol\.`},
		{"ssh -T", "/names #vault", "#vault, 2: alice, bob " + absent},
		{"bot", `{"do":"members","room":"#vault"}`, objects},
		{"irc", "NAMES #vault", notice + `.*` + notice}, // the first notice follows the JOIN
		{"members", "members --json vault", objects},
		{"members", "members vault", `bob connected carol invited dave offline eve locked$`},
	} {
		t.Run(c.input, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := fronttest.NewFixture(t, fronttest.InterfaceByName(c.iface))
				for _, name := range []string{"bob", "dave", "eve"} {
					s.JoinRoom(name, "vault")
				}
				s.CreateVaultRoom()
				s.ApplyAdmin(fsm.Ban{What: ban.Out, Subject: fronttest.OwnerID("eve")})
				s.ApplyAsUser("bob", fsm.Invite{Room: "#vault", Who: testkey.ID("carol")})
				s.ApplyAsUser("bob", fsm.Invite{Room: "#vault", Who: testkey.ID("alice")})
				list := func() *fronttest.Client {
					if s.Interface.Connect == nil {
						return s.RunCommand(c.input)
					}
					v := s.Open(s.Interface, s.MustDial(), "ops")
					v.Input(c.input + "\n")
					s.WaitIdle()
					return v
				}
				refused := list()
				refused.AssertShown("not in|Only members")
				refused.AssertNotShown("dave")
				s.JoinRoom("alice", "vault")
				list().AssertShown(c.want)
			})
		})
	}
}

func TestOpenRoomListsOnlyConnectedMembers(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.RunCommand("members ops").AssertShown(`^NAME STATUS bob connected carol connected$`)
	})
}

func TestLargePrivateRoomIsPagedForBotsAndCountedAtTerminals(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		const crowd = 510
		for i := range crowd {
			name := fmt.Sprint("user", i)
			session := id.Session{Incarnation: s.Cluster.N2.Inc, Number: uint64(1000 + i)}
			login := s.Cluster.MustApply(session.Incarnation, fsm.Attach{Session: session, Identity: testkey.ID(name), Nick: fake.Name(name)})
			s.Cluster.MustApply(session.Incarnation, fsm.Join{Room: "#ops", Skeletons: fake.Name("ops").Skeletons}.By(session, login.Token))
		}
		s.ApplyAsUser("bob", fsm.SetPrivate{Room: "#ops", On: true})
		bot := s.OpenJSONClient()
		request, owners := fronttest.Req{Do: "members", Room: "#ops"}, map[string]bool{}
		for _, want := range [][]int{{500, 0}, {13, 500}, {0, 13}} {
			page := bot.MustSucceed(request)
			s.AssertEqual("users and readers", []int{len(page.Users), len(page.Readers)}, want)
			for _, r := range page.Readers {
				owners[r.Owner] = true
			}
			request.Page = page.Next
		}
		s.AssertEqual("readers and next page", []any{len(owners), request.Page}, []any{crowd + 3, ""})
		assertCommandOutput(s.Open(s.Interface, s.MustDial(), "ops"), "/names", `and\s+313\s+more\.`)
	})
}
