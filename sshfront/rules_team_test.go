package sshfront_test

import (
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/keycode"
)

// team returns the commands that make a team of users, and turn the allowlist on.
func team(names ...string) (all []fsm.Command) {
	for _, name := range names {
		all = append(all, fsm.JoinTeam{Nick: fake.Name(name), Owner: testkey.ID(name)}, fsm.Allow{Identity: testkey.ID(name)})
	}
	return append(all, fronttest.SettingTo(setting.Allowlist, 1))
}

var (
	phoneKey    = testkey.ID("phone").First()
	listTwoKeys = operating(append(team("alice"), fsm.AssignKey{Who: testkey.ID("alice"), Key: phoneKey})...)

	keyUnlisted = measure{
		logged: delisted.logged, reason: delisted.reason + ".*send your name and your public key",
		prepare: listTwoKeys, take: operating(fsm.DisallowKey{Key: aliceKey}),
	}
	strangerKicked = measure{logged: delisted.logged, reason: delisted.reason, take: func(s *fronttest.Scene) {
		allowlistOn.take(s)
		kicked.take(s)
	}}
	listedKeyRemoved = measure{logged: keyRemoved.logged, reason: keyRemoved.reason, prepare: listTwoKeys, take: keyRemoved.take}
)

func otherKeyIsUnlisted(s *fronttest.Scene) {
	listTwoKeys(s)
	v := s.Open(s.Way, s.Connection(), "ops")
	s.Operate(fsm.DisallowKey{Key: phoneKey})
	s.Settle()
	v.IsOpen()
}

// sleepingConn delivers nothing to a client that is asleep, until awake is closed.
type sleepingConn struct {
	net.Conn
	asleep *atomic.Bool
	awake  chan struct{}
}

func (c sleepingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.asleep.Load() {
		<-c.awake
	}
	return n, err
}

func suspendedKeyIsUnlisted(s *fronttest.Scene) {
	var asleep atomic.Bool
	awake := make(chan struct{})
	s.Wrap = func(c net.Conn) net.Conn { return sleepingConn{c, &asleep, awake} }
	listTwoKeys(s)
	v := s.Open(s.Way, s.Connection(), "ops")
	asleep.Store(true)
	s.Wait(time.Minute)
	s.Equal("sessions of a suspended client", len(s.Sessions()), 0)
	keyUnlisted.take(s)
	s.Says("bob", "ops", "classified")
	close(awake)
	s.Wait(time.Minute)
	s.Equal("clients that have ended", len(v.Statuses()), 1)
	s.Equal("sessions", len(s.Sessions()), 0)
	v.Hides("classified")
}

// wakesUp reports whether a way gets a session again after its client was silent.
func wakesUp(w fronttest.Way) bool {
	return waysWithout(fronttest.IsBridge, fronttest.StaysOpen|fronttest.HasSession)(w) && !strings.HasPrefix(w.Name, "bot")
}

func sleeperIsRenamed(s *fronttest.Scene) {
	var asleep atomic.Bool
	awake := make(chan struct{})
	s.Wrap = func(c net.Conn) net.Conn { return sleepingConn{c, &asleep, awake} }
	s.Operate(team("alice")...)
	s.Open(s.Way, s.Connection(), "ops")
	asleep.Store(true)
	s.Wait(time.Minute)
	s.Operate(fsm.JoinTeam{Nick: fake.Name("ali"), Owner: testkey.ID("alice")})
	close(awake)
	s.Wait(time.Minute)
	s.Equal("sessions on the new name", len(s.World.Leader.Lease().Name("ali").Live), 1)
}

func TestUnlistedKeyCannotUseACode(t *testing.T) {
	for where, typed := range map[string]struct{ user, prefix string }{"in the chat": {"alice", "/key "}, "for a name": {"bob", ""}} {
		t.Run(where, func(t *testing.T) {
			fronttest.InScene(t, func(s *fronttest.Scene) {
				s.User = typed.user
				v := s.Try("ops") // it stays when the list is turned on
				s.Operate(team("bob")...)
				code := keycode.New()
				s.As("bob", fsm.OpenCode{Proof: code.Proof(s.World.Leader.Cluster())})
				v.Do(fronttest.CanSay, typed.prefix+string(code))
				v.Shows(keyUnlisted.reason)
				s.Equal("the key is kept out", s.World.Leader.UnlistedKey(aliceKey), true)
			})
		})
	}
}

func TestKeyAddNamesTheOperatorAndKeepsItsCodeForListedKeys(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		delisted.prepare(s)
		answers(s.Try("ops"), "/key add", `operator must add the new key.*can use this code: \w{4} \w{4} \w{4}`)
	})
}

func teamNameIsUsed(s *fronttest.Scene) {
	s.Operate(team("alice")...)
	s.Operate(fsm.ReserveName{Nick: fake.Name("ace"), Owner: testkey.ID("alice")})
	names := map[string]string{"bob": "alice", "no name": "alice", "ubuntu": "alice", "ace": "ace"}
	if strings.HasPrefix(s.Way.Name, "bot") && !s.Way.Has(fronttest.HasPerson) {
		names["ubuntu"] = "ubuntu"
	}
	for user, want := range names {
		s.User = user
		s.Ready(s.Way, "ops").Do(fronttest.CanSay, "from "+user)
		all := s.Kept("ops")
		if len(all) == 0 {
			s.Fatalf("%s has said nothing", user)
		}
		last := all[len(all)-1]
		s.Equal("the last message", last.Nick+" "+last.Text, want+" from "+user)
	}
}

// bobLeaves makes a team, and takes bob out of it while he is away.
func bobLeaves(s *fronttest.Scene) {
	s.Operate(team("alice", "bob", "carol")...)
	s.As("bob", fsm.SetAway{Away: true, Text: "home"})
	s.Operate(fsm.LeaveTeam{Who: testkey.ID("bob")}, fsm.Detach{Session: s.Others["bob"]})
}

func writerLearnsOfNoAccess(s *fronttest.Scene) {
	bobLeaves(s)
	places := []string{"@bob", "@bob"}
	if s.Way.Name != "send from a pipe" { // names in piped text get no notes
		places = append(places, "ops")
	}
	for _, place := range places {
		v := s.Ready(s.Way, place)
		before := strings.Count(v.Text(), "bob has no access")
		v.Do(fronttest.CanSay, "bob: hello")
		s.Equal("notes in "+place, strings.Count(v.Text(), "bob has no access"), before+1)
		v.Hides("next login")
	}
}

func whoisShowsThePresent(s *fronttest.Scene) {
	bob := testkey.ID("bob")
	s.Operate(team("alice", "bob")...)
	s.Operate(fsm.AssignKey{Who: bob, Key: phoneKey}, fsm.RevokeKey{Who: bob, Key: bob.First()}, fsm.Disallow{Identity: bob})
	v := s.Ready(s.Way, "ops")
	v.Do(fronttest.CanList, "")
	v.Shows("no.access", `key\W+`+regexp.QuoteMeta(string(phoneKey)))
	v.Hides("key "+string(bob), `"expires_in_ms":0`, "kept for", "next login")
}

func typesCommands(w fronttest.Way) bool {
	return strings.Contains(w.Requests[fronttest.CanAct], "{typed}")
}

// answers runs a slash command, and checks the output that follows.
func answers(v *fronttest.Visit, typed, pattern string) {
	v.Helper()
	before := len(v.Text())
	v.Input(v.Fill(strings.Replace(v.Way.Requests[fronttest.CanAct], "{typed}", typed, 1), "") + "\n")
	v.Settle()
	if got := v.Text()[before:]; !regexp.MustCompile(pattern).MatchString(got) {
		v.Errorf("%s does not show %q: %s", typed, pattern, got)
	}
}

func inviterLearnsOfNoAccess(s *fronttest.Scene) {
	s.As("bob", fsm.Part{Room: "#ops"})
	bobLeaves(s)
	v := s.Try("ops")
	request := strings.NewReplacer("{typed}", "/invite bob", "{fields}", `"do":"invite",{to},"nick":"bob"`).Replace(s.Way.Requests[fronttest.CanAct])
	v.Input(v.Fill(request, "") + "\n")
	v.Settle()
	v.Shows("bob.* has no access")
}

func invitations(s *fronttest.Scene, place string) int {
	return len(s.World.Leader.Rooms().Invited(place))
}

func twoCommandsMakeATeamRoom(s *fronttest.Scene) {
	s.Operate(team("alice", "bob", "carol", "dave", "erin")...)
	v := s.Try("ops")
	answers(v, "/private #team", "#team is a new room")
	if !s.Way.Has(fronttest.FollowsKey) { // its requests name the place
		v = s.Try("team")
	}
	answers(v, "/invite bob carol, dave erin", "bob.*#team.*carol.*#team.*dave.*#team.*erin.*#team")
	r, _ := s.World.Leader.Rooms().Room("#team")
	s.Equal("private", r.Private, true)
	s.Equal("invitations", invitations(s, "#team"), 4)
	answers(v, "/private #team", "already private")
	answers(v, "/private off", "hide this room")
	answers(v, "/private #spare", "#spare exists already")
}

func wrongNameInvitesNobody(s *fronttest.Scene) {
	s.Operate(team("alice", "dave", "erin")...)
	v := s.Try("ops")
	answers(v, "/invite dave spaer", "Nobody has the name spaer")
	answers(v, "/invite dave spare", "dave.*#spare")
	s.Equal("invitations", invitations(s, "#ops"), 0)
	answers(v, "/invite dave erin #spare", "erin.*#spare")
	s.Equal("invitations", invitations(s, "#spare"), 2)
}

func refusedInvitationIsReported(s *fronttest.Scene) {
	s.Operate(team("alice", "dave", "erin")...)
	s.As("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("erin")})
	v := s.Try("ops")
	answers(v, "/invite dave erin", "erin is banned")
	if !s.Way.Has(fronttest.IsBridge) { // IRC answers each name
		v.Shows("Not invited: erin")
	}
	s.Equal("invitations", invitations(s, "#ops"), 1)
}

func TestEachInvitationCountsForTheRateLimit(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Operate(team("alice", "dave", "erin", "frank")...)
		v := s.Try("ops")
		s.LimitRate()
		answers(v, "/invite dave erin frank", "frank is invited")
		v.Do(fronttest.CanSay, "hello")
		s.Wait(fronttest.RulePause)
		s.Has("")
		s.Wait(fronttest.RulePause)
		s.Has("hello")
	})
}

func TestTextForANewPrivateRoomReachesNoOtherUser(t *testing.T) {
	for reason, bobIsFirst := range map[string]bool{"Another user has just created #team": true, "another user has entered it": false} {
		t.Run(reason, func(t *testing.T) {
			fronttest.InScene(t, func(s *fronttest.Scene) {
				v := s.Try("ops")
				s.World.FallBehind()
				if bobIsFirst {
					s.Joins("bob", "team")
				}
				v.Do(fronttest.CanSay, "/private #team\nclassified")
				s.Joins("bob", "team")
				s.World.CatchUp(fakecluster.ByEntries)
				s.Settle()
				v.Shows(reason)
				s.Equal("messages", len(s.Kept("ops"))+len(s.Kept("team")), 0)
			})
		})
	}
}

// moniker chat repeats the line at the next node, whichever of its steps were done.
func TestCreationOfAPrivateRoomCanBeRepeated(t *testing.T) {
	for _, done := range []string{"/join #team", "/private #team"} {
		t.Run(done, func(t *testing.T) {
			fronttest.InScene(t, func(s *fronttest.Scene) {
				v := s.Try("ops")
				answers(v, done, "new room")
				answers(v, "/join #ops", "#ops")
				answers(v, "/private #team", "#team is private")
				v.Do(fronttest.CanSay, "classified")
				s.Equal("messages", len(s.Kept("team")), 1)
			})
		})
	}
}

func TestFirstLoginOfAColleagueShowsWhatWaits(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, c := range team("alice", "bob", "carol") {
		w.OK(w.N1.Inc, c)
	}
	alice := h.InLobby("alice")
	alice.Types("/private #team\r")
	alice.Sees("#team alice> ")
	alice.Types("/invite carol bob\r")
	alice.Sees("bob is invited")
	alice.Types("/msg bob good morning\r")
	alice.Sees("next login")
	bob := h.Come("ubuntu", "bob", true)
	for _, text := range []string{"Welcome, bob. That is your name in the team.", "good morning", "/join #team", "#lobby bob>"} {
		bob.Sees(text)
	}
}

func TestStrangerIsShownNoDeadlineOfATeamName(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Operate(fsm.JoinTeam{Nick: fake.Name("dave"), Owner: testkey.ID("dave")})
		s.World.Pass(id.Second)
		s.User = "dave"
		s.Try("ops").Shows("until no end")
	})
}

func teamUserGetsTrueAnswers(s *fronttest.Scene) {
	listTwoKeys(s)
	s.Operate(fsm.DisallowKey{Key: phoneKey})
	v := s.Try("ops")
	for _, typed := range []string{"/register", "/unregister", "/release", "/release alice", "/whois", "/help quit"} {
		answers(v, typed, "does not expire")
	}
	answers(v, "/key add", "operator must add the new key.*team file.*admin key add alice")
	s.Equal("open codes", s.World.Leader.Keys().Codes(), 0)
	answers(v, "/key", "not on the allowlist")
	answers(v, "/key remove "+string(aliceKey), "only key on the allowlist")
	s.Operate(fronttest.SettingTo(setting.Forget, 0))
	answers(v, "/forget", "does not let users erase themselves")
	v.Hides("To go on")
	s.Operate(fronttest.SettingTo(setting.Forget, 1))
	answers(v, "/forget", "records the erasure, with your key and your name")
}

func deputyRunsTheRoom(s *fronttest.Scene) {
	s.As("carol", fsm.Part{Room: "#ops"})
	s.World.Pass(id.Second)
	s.Joins("carol", "ops")
	bobLeaves(s)
	v := s.Try("ops")
	answers(v, "/op", `#ops is run by alice\.`)
	answers(v, "/deop alice", "alice runs #ops while its operators have no access")
	answers(v, "/op alice", "")
	answers(v, "/deop alice", "The other operators of #ops have no access")
	for _, typed := range []string{"/op carol", "/deop bob", "/deop alice"} {
		answers(v, typed, "")
	}
	answers(v, "/op", `#ops is run by carol\.`)
}
