package features

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/record"
	"moniker/test/support/long"
)

// rollSteps is the number of random actions of one seed.
const rollSteps = 400

// TestRollMatchesModel lets users act at random, and compares the rolls that they ask for with a model. The model
// records the commands that the cluster has accepted, and never reads the cluster's state. The test also checks that a
// roll and a refusal reveal nothing about a private room that the asker is not in.
func TestRollMatchesModel(t *testing.T) {
	seeds := long.Size(1, 12, 60)
	covered := map[string]int{}
	played := 0
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			playRollSeed(t, seed, covered)
			played++
		})
	}
	if testing.Short() || played < seeds {
		return
	}
	for _, name := range rollCases {
		t.Logf("%4d %s", covered[name], name)
		if covered[name] == 0 {
			t.Errorf("no roll was decided by this case: %s", name)
		}
	}
}

// TestRollMatchesModelOnFreshSeeds draws its seeds from RAPID_SEED.
func TestRollMatchesModelOnFreshSeeds(t *testing.T) {
	long.Only(t, "it plays many seeds")
	rapid.Check(t, func(r *rapid.T) {
		seed := rapid.Uint64().Draw(r, "seed")
		if !t.Failed() { // a smaller seed is no simpler, so rapid must not shrink it
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { playRollSeed(t, seed, map[string]int{}) })
		}
	})
}

func playRollSeed(t *testing.T, seed uint64, covered map[string]int) {
	synctest.Test(t, func(t *testing.T) {
		s := newRollScenario(t, seed, covered)
		for range rollSteps {
			s.doRandomAction()
			if s.oneIn(2) {
				s.askRandomly()
			}
		}
	})
}

// rollCases lists what must decide at least one roll on the fixed seeds.
var rollCases = []string{
	"answered: reaction", "answered: message in the call's room", "answered: join of the call's private room",
	"answered: message in a named room", "answered: join of a named room",
	"answered: join of a named lobby", "answered: join of a named default room",
	"answered: reaction, ignored by the asker", "answered: message in the call's room, ignored by the asker",
	"answered: reaction, call not in memory", "answered: message in the call's room, answer not in memory",
	"answered: message in a named room, answer not in memory", "answered: message in a named room, has left it",
	"answered: message in a named room, asker is not in it", "answered: join of a named room, asker is not in it",
	"answered: DM to the asker", "answered: asleep now, but present since the call",
	"answered: before a rename", "answered: in a room that an edit named", "answered: join after an earlier part",

	"missing: login", "missing: read", "missing: acted before the call", "missing: edit of an older message",
	"missing: DM to another user", "missing: only a job has acted",
	"missing: reaction to another message", "missing: join of the call's open room",
	"missing: automatic join of the lobby", "missing: automatic join of a default room",
	"missing: join that may have been automatic",
	"missing: room is not named", "missing: room's name is similar", "missing: room was named before an edit",
	"missing: asker is not in the private room",
	"missing: room keeps nothing", "missing: undone by a deletion", "missing: undone by a clear",
	"missing: undone by an erasure", "missing: undone by a part", "missing: undone by a kick",
	"missing: undone by a room ban", "missing: undone by a removal", "missing: undone by the room's end",

	"listed: team member outside a room for all", "listed: team member outside a room without people",
	"listed: invited", "listed: member outside the team", "listed: never logged in",
	"left out: bot", "left out: banned", "left out: leaver", "left out: invited to an open room",
	"left out: team member outside the private room", "left out: team member outside the open room",

	"chosen: own call", "chosen: own call is too old", "chosen: newest call is deleted", "chosen: older call by ID",
	"roll: all have answered", "roll: asker is not the caller", "roll: a call would be too soon", "roll: slash command",
	"roll: moderator of a read-only room", "roll: incomplete",

	"refused: not in the open room", "refused: not in the private room", "refused: muted", "refused: read-only",
	"refused: only moderators may call", "refused: room keeps nothing", "refused: no call", "refused: ID is no call",
	"refused: ID of a deleted call", "refused: ID from another room",
}

// askRandomly lets a user ask for a roll, and checks the result.
func (s *rollScenario) askRandomly() {
	r := s.pickRoom()
	if call := s.pickCall(); call != nil && !s.oneIn(4) {
		r = s.rooms[call.room.name]
	}
	asker := s.pickMember(r)
	if s.oneIn(8) {
		asker = pickOne(s, s.users)
	}
	if !s.mayLogIn(asker) {
		return
	}
	var given *deed
	switch n := s.random.IntN(10); {
	case n < 3:
		given = s.pickRecent(func(d *deed) bool { return d.isCall && d.room.name == r.name })
	case n < 4:
		given = s.pickRecent(func(d *deed) bool { return d.isCall || d.kind == deedMessage && d.room == r && d.number%4 == 0 })
	}
	call, rule := s.chooseCall(asker, r, given, s.cluster.WallTime())
	if call == nil {
		s.covered["refused: "+rule]++
		s.checkRefusal(asker, r, given, rule)
		return
	}
	s.covered["chosen: "+rule]++
	s.checkRoll(asker, call, given)
	s.countCases(asker, call)
}

// unusedID is the ID of an event that is no message.
const unusedID = "2-1"

func (s *rollScenario) checkRefusal(asker *modelUser, r *modelRoom, given *deed, why string) {
	name := r.name[1:]
	got := s.exec(asker, "rollcall --json "+name+" "+idOf(given))
	if got.status != 1 || got.out != "" || got.errors == "" {
		s.failf("%+v, want a refusal (%s)", got, why)
	}
	// The refusal must not reveal that a hidden room exists, or that an ID belongs to a room that the asker is not in.
	if r.private && !r.members[asker] && r.invitedBy[asker] == nil && !asker.operator {
		other := s.exec(asker, "rollcall --json nowhere "+idOf(given))
		other.errors = strings.ReplaceAll(other.errors, "nowhere", name)
		if got != other {
			s.failf("a private room gives %+v, but a room that does not exist gives %+v", got, other)
		}
	}
	if !r.members[asker] || given != nil && !given.room.members[asker] {
		other := s.exec(asker, "rollcall --json "+name+" "+unusedID)
		if given != nil {
			other.errors = strings.ReplaceAll(other.errors, unusedID, idOf(given))
		}
		if got != other {
			s.failf("the refusal is %+v, but an ID that is no message gives %+v", got, other)
		}
	}
}

// idOf returns a message's ID as a command takes it, and "" for nil.
func idOf(message *deed) string {
	if message == nil {
		return ""
	}
	return record.ID(message.id).String()
}

func (s *rollScenario) checkRoll(asker *modelUser, call, given *deed) {
	arguments := call.room.name[1:] + " " + idOf(given)
	result := s.exec(asker, "rollcall --json "+arguments)
	var got struct {
		ID, Room, Nick    string
		Owner             id.Identity
		Time              time.Time
		Answered, Missing []string
		Coming            []string
		Incomplete        bool
	}
	decoder := json.NewDecoder(strings.NewReader(result.out))
	decoder.DisallowUnknownFields() // a further field could reveal another room
	if err := decoder.Decode(&got); err != nil {
		s.failf("%+v: %v, want the roll of %s", result, err, idOf(call))
	}
	visible := s.visibleTo(asker)
	answered, missing := visible.roll(call, asker)
	status := min(len(missing), 1)
	switch {
	case got.ID != idOf(call) || got.Room != call.room.name || got.Owner != call.who.identity(),
		got.Nick != call.nick || !got.Time.Equal(call.time):
		s.failf("%+v, want the call %s by %s at %v", result, idOf(call), call.nick, call.time)
	case !slices.Equal(s.keysOf(got.Answered), answered) || !slices.Equal(s.keysOf(got.Missing), missing) || result.status != status:
		s.failf("%+v, want the status %d, answered %v, missing %v", result, status, answered, missing)
	case len(got.Coming) > 0:
		s.failf("%+v, but no user has tapped", result)
	}
	may, must := visible.isIncomplete(call)
	if len(missing) > 0 && must {
		s.covered["roll: incomplete"]++
	}
	if got.Incomplete && (!may || len(missing) == 0) || !got.Incomplete && must && len(missing) > 0 {
		s.failf("%+v, want incomplete to be %v", result, !got.Incomplete)
	}

	switch {
	case s.oneIn(10):
		result = s.exec(asker, "rollcall "+arguments)
		if result.status != status {
			s.failf("%+v, want the status %d", result, status)
		}
		s.checkRollText(result.out, answered, missing)
	case given == nil && s.oneIn(20):
		s.covered["roll: slash command"]++
		text := s.enterLine(asker, "/rollcall "+call.room.name)
		answered, missing = visible.roll(call, asker) // After this login, the deeds of the asker's job count.
		s.checkRollText(text, answered, missing)
	}
}

var missingLine = regexp.MustCompile(`Missing: (.*)\.`)

func (s *rollScenario) checkRollText(text string, answered, missing []string) {
	var nicks []string
	if match := missingLine.FindStringSubmatch(text); match != nil {
		nicks = strings.Split(match[1], ", ")
	}
	count := fmt.Sprintf("%d of %d ", len(answered), len(answered)+len(missing))
	if !slices.Equal(s.keysOf(nicks), missing) || len(missing) > 0 && !strings.Contains(text, count) {
		s.failf("%q, want answered %v, missing %v", text, answered, missing)
	}
}

// countCases records which rules have decided a roll. An answer decides only if it is the user's only answer.
func (s *rollScenario) countCases(asker *modelUser, call *deed) {
	countIf := func(happened bool, name string) {
		if happened {
			s.covered[name]++
		}
	}
	answered, missing := s.roll(call, asker)
	countIf(len(missing) == 0 && len(answered) > 0, "roll: all have answered")
	countIf(asker != call.who, "roll: asker is not the caller")
	countIf(!s.allowlist && s.cluster.WallTime().Before(call.room.nextCall[asker.bot]), "roll: a call would be too soon")
	countIf(call.room.readOnly && !asker.operator, "roll: moderator of a read-only room")
	for _, u := range s.users {
		listed, rule := s.isOnRoll(u, call)
		if !listed {
			s.covered["left out: "+rule]++
			continue
		}
		s.covered["listed: "+rule]++
		switch answers := s.answersOf(u, call, asker); len(answers) {
		case 0:
			for _, d := range s.findDeeds(func(d *deed) bool { return d.who == u }) {
				_, rule := s.isAnswer(d, call, asker)
				countIf(d.number > call.number || rule == "acted before the call", "missing: "+rule)
			}
		case 1:
			d := answers[0]
			_, rule := s.isAnswer(d, call, asker)
			rule = "answered: " + rule
			parts := s.findDeeds(func(old *deed) bool { return old.who == u && old.room == d.room && old.undoneBy == "a part" })
			s.covered[rule]++
			countIf(asker.ignores[u], rule+", ignored by the asker")
			countIf(!s.isInMemory(call), rule+", call not in memory")
			countIf(d.kind == deedMessage && !s.isInMemory(d), rule+", answer not in memory")
			countIf(u.renamed > d.number, "answered: before a rename")
			countIf(u.asleep, "answered: asleep now, but present since the call")
			if d.kind == deedDM {
				continue
			}
			countIf(!d.room.members[u], rule+", has left it")
			countIf(!d.room.members[asker], rule+", asker is not in it")
			countIf(d.room != call.room && !slices.Contains(call.firstNames, d.room.name), "answered: in a room that an edit named")
			countIf(d.kind == deedJoin && len(parts) > 0, "answered: join after an earlier part")
		}
	}
}

// isInMemory reports whether the state still has a message. Only the coverage depends on it.
func (s *rollScenario) isInMemory(message *deed) bool {
	return fsm.Query(s.cluster.N1.View, func(st *fsm.State) bool {
		_, found := st.History().Find(message.room.name, message.id)
		return found
	})
}

func TestAutomaticJoinIsNoAnswerAfterLeavingLobby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRollScenario(t, 0, map[string]int{})
		erin := s.users[6] // has never logged in
		s.applyAs(s.founder, fsm.Post{Room: lobbyName, Text: "@all see #news", Form: fsm.Call})
		s.logIn(erin)
		s.part(erin, s.rooms[lobbyName])
		if got := s.exec(s.founder, "rollcall --json lobby"); !strings.Contains(got.out, `"answered":[]`) {
			t.Errorf("the roll is %s, want no answer", got.out)
		}
	})
}
