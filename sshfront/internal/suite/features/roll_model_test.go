package features

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/record"
	"moniker/test/support/long"
)

// rollSteps is the number of random actions of one seed.
const rollSteps = 400

// TestRollMatchesModel lets users act at random, and compares the rolls that they ask for with a model. The model
// records the commands that the cluster has accepted, and never reads the cluster's state. The test also checks that a
// roll and a refusal reveal nothing about a room that the asker is not in.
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
	"answered: before a rename", "answered: in a room that an edit named", "answered: join after an earlier part",

	"missing: login", "missing: read", "missing: DM", "missing: acted before the call", "missing: edit of an older message",
	"missing: reaction to another message", "missing: join of the call's open room",
	"missing: automatic join of the lobby", "missing: automatic join of a default room",
	"missing: room is not named", "missing: room's name is similar", "missing: room was named before an edit",
	"missing: asker is not in the open room", "missing: asker is not in the private room",
	"missing: room keeps nothing", "missing: undone by a deletion", "missing: undone by a clear",
	"missing: undone by an erasure", "missing: undone by a part", "missing: undone by a kick",
	"missing: undone by a room ban", "missing: undone by a removal", "missing: undone by the room's end",

	"listed: team member outside the room", "listed: invited", "listed: member outside the team", "listed: never logged in",
	"left out: bot", "left out: banned", "left out: leaver", "left out: invited to an open room",
	"left out: team member outside the private room",

	"chosen: own call", "chosen: own call is too old", "chosen: newest call is deleted", "chosen: older call by ID",
	"roll: all have answered", "roll: asker is not the caller", "roll: a call would be too soon", "roll: slash command",
	"roll: moderator of a read-only room", "roll: incomplete",

	"refused: not in the open room", "refused: not in the private room", "refused: muted", "refused: read-only",
	"refused: only moderators may call", "refused: room keeps nothing", "refused: no call", "refused: ID is no call",
	"refused: ID of a deleted call", "refused: ID from another room",
}

// modelUser is what the model knows about a user.
type modelUser struct {
	key      string // the name of the user's test key
	nick     string
	teamNick string // empty if the user is not on the team
	renamed  int    // the number of deeds before the last rename
	known    bool   // the user has logged in
	allowed  bool   // the user's key is on the allowlist
	operator bool
	bot      bool
	banned   bool
	ignores  map[*modelUser]bool
}

// modelRoom is what the model knows about a room. A room that reopens under the same name is a new modelRoom.
type modelRoom struct {
	name         string
	private      bool
	readOnly     bool
	isDefault    bool
	keepsNothing bool
	members      map[*modelUser]bool
	moderators   map[*modelUser]bool
	muted        map[*modelUser]bool
	banned       map[*modelUser]bool
	invitedBy    map[*modelUser]*modelUser
	nextCall     map[bool]time.Time // when the next call is allowed; the key is true for bots
}

type deedKind string

const (
	deedMessage  deedKind = "message"
	deedReaction deedKind = "reaction"
	deedJoin     deedKind = "join"
	deedAutoJoin deedKind = "automatic join"
	deedEdit     deedKind = "edit of an older message"
	deedLogin    deedKind = "login"
	deedRead     deedKind = "read"
	deedDM       deedKind = "DM"
)

// deed is one thing that a user did.
type deed struct {
	number   int // the position in rollModel.deeds
	kind     deedKind
	who      *modelUser
	room     *modelRoom // nil for a login or a DM
	undoneBy string     // what has undone the deed; empty while it stands

	target *deed // the message that a reaction or an edit is about
	emoji  string

	id         id.Event // this field and the following ones describe a message
	time       time.Time
	nick       string
	isCall     bool
	names      []string // the rooms that the current text names
	firstNames []string // the rooms that the original text named
}

func (d *deed) isJoin() bool { return d.kind == deedJoin || d.kind == deedAutoJoin }

// rollModel holds the records from which the expected roll is computed.
type rollModel struct {
	users       []*modelUser
	rooms       map[string]*modelRoom
	deeds       []*deed
	allowlist   bool
	hereMembers int
}

func (m *rollModel) mayLogIn(u *modelUser) bool {
	return !u.banned && (u.allowed || u.operator || !m.allowlist)
}

// whyNoCall returns the reason that a user may not call a room, or "". It ignores the interval between calls.
func (m *rollModel) whyNoCall(u *modelUser, r *modelRoom) string {
	switch {
	case !r.members[u] && r.private:
		return "not in the private room"
	case !r.members[u]:
		return "not in the open room"
	case r.muted[u]:
		return "muted"
	case u.operator || r.moderators[u]:
		return ""
	case r.readOnly:
		return "read-only"
	case !m.allowlist || len(r.members) > m.hereMembers:
		return "only moderators may call"
	}
	return ""
}

// findDeeds returns the deeds that match, oldest first.
func (m *rollModel) findDeeds(match func(*deed) bool) (found []*deed) {
	for _, d := range m.deeds {
		if match(d) {
			found = append(found, d)
		}
	}
	return found
}

// chooseCall returns the call that a request is about, or nil and the reason for the refusal. given is the message
// whose ID the request has, or nil. With a call, the second result names the rule that chose it.
func (m *rollModel) chooseCall(asker *modelUser, r *modelRoom, given *deed, now time.Time) (*deed, string) {
	if why := m.whyNoCall(asker, r); why != "" {
		return nil, why
	}
	all := m.findDeeds(func(d *deed) bool { return d.isCall && d.room == r })
	calls := slices.DeleteFunc(slices.Clone(all), func(d *deed) bool { return d.undoneBy != "" })
	switch {
	case r.keepsNothing:
		return nil, "room keeps nothing"
	case given != nil && given.room != r:
		return nil, "ID from another room"
	case given != nil && !given.isCall:
		return nil, "ID is no call"
	case given != nil && given.undoneBy != "":
		return nil, "ID of a deleted call"
	case len(calls) == 0:
		return nil, "no call"
	}
	newest := calls[len(calls)-1]
	own := slices.DeleteFunc(calls, func(d *deed) bool { return d.who != asker })
	switch {
	case given != nil && given != newest:
		return given, "older call by ID"
	case given != nil:
		return given, ""
	case len(own) > 0 && own[len(own)-1] != newest && now.Sub(own[len(own)-1].time) < time.Hour:
		return own[len(own)-1], "own call"
	case len(own) > 0 && own[len(own)-1] != newest:
		return newest, "own call is too old"
	case newest != all[len(all)-1]:
		return newest, "newest call is deleted"
	}
	return newest, ""
}

// isOnRoll reports whether the roll of a call covers a user, and names the rule that decides it.
func (m *rollModel) isOnRoll(u *modelUser, call *deed) (bool, string) {
	r := call.room
	invited := r.invitedBy[u] != nil
	onTeam := u.teamNick != ""
	switch {
	case u == call.who:
		return false, "caller"
	case !r.members[u] && r.private && !invited && onTeam:
		return false, "team member outside the private room"
	case !r.members[u] && !r.private && !onTeam && invited:
		return false, "invited to an open room"
	case !r.members[u] && !invited && !onTeam:
		return false, "stranger"
	case u.bot:
		return false, "bot"
	case u.banned:
		return false, "banned"
	case !m.mayLogIn(u):
		return false, "leaver"
	case !u.known:
		return true, "never logged in"
	case !r.members[u] && r.private:
		return true, "invited"
	case !r.members[u]:
		return true, "team member outside the room"
	case !onTeam:
		return true, "member outside the team"
	}
	return true, "member"
}

// isAnswer reports whether a deed answers a call, and names the rule that decides it.
func (m *rollModel) isAnswer(d, call *deed, asker *modelUser) (bool, string) {
	counts, rule := classifyDeed(d, call)
	switch {
	case !counts:
		return false, rule
	case d.number < call.number:
		return false, "acted before the call"
	case d.undoneBy != "":
		return false, "undone by " + d.undoneBy
	case !d.room.members[asker] && d.room.private:
		return false, "asker is not in the private room"
	case !d.room.members[asker]:
		return false, "asker is not in the open room"
	case d.kind == deedMessage && d.room.keepsNothing:
		return false, "room keeps nothing"
	}
	return true, rule
}

// classifyDeed reports whether a deed is of a kind and in a room that can answer a call, and names the rule.
func classifyDeed(d, call *deed) (bool, string) {
	switch d.kind {
	case deedLogin, deedDM:
		return false, string(d.kind)
	case deedReaction:
		if d.target == call {
			return true, "reaction"
		}
	}
	here := d.room == call.room
	named := slices.Contains(call.names, d.room.name)
	isSimilar := func(name string) bool {
		return strings.HasPrefix(name, d.room.name) || strings.HasPrefix(d.room.name, name)
	}
	switch {
	case !here && !named && d.kind != deedMessage && d.kind != deedJoin:
		return false, "unrelated"
	case !here && !named && slices.Contains(call.firstNames, d.room.name):
		return false, "room was named before an edit"
	case !here && !named && slices.ContainsFunc(call.names, isSimilar):
		return false, "room's name is similar"
	case !here && !named:
		return false, "room is not named"
	case d.kind == deedMessage && here:
		return true, "message in the call's room"
	case d.kind == deedMessage:
		return true, "message in a named room"
	case d.kind == deedJoin && here && d.room.private:
		return true, "join of the call's private room"
	case d.kind == deedJoin && !named:
		return false, "join of the call's open room"
	case d.kind == deedJoin && d.room.name == lobbyName:
		return true, "join of a named lobby"
	case d.kind == deedJoin && d.room.isDefault:
		return true, "join of a named default room"
	case d.kind == deedJoin:
		return true, "join of a named room"
	case d.kind == deedAutoJoin && !named:
		return false, "unrelated"
	case d.kind == deedAutoJoin && d.room.name == lobbyName:
		return false, "automatic join of the lobby"
	case d.kind == deedAutoJoin:
		return false, "automatic join of a default room"
	case d.kind == deedReaction:
		return false, "reaction to another message"
	}
	return false, string(d.kind)
}

// roll returns the keys of the users who have answered a call, and of those who are missing. The users whose keys are
// in doubted count as missing.
func (m *rollModel) roll(call *deed, asker *modelUser, doubted []string) (answered, missing []string) {
	for _, u := range m.users {
		if listed, _ := m.isOnRoll(u, call); !listed {
			continue
		}
		if len(m.answersOf(u, call, asker)) > 0 && !slices.Contains(doubted, u.key) {
			answered = append(answered, u.key)
		} else {
			missing = append(missing, u.key)
		}
	}
	return answered, missing
}

func (m *rollModel) answersOf(u *modelUser, call *deed, asker *modelUser) []*deed {
	return m.findDeeds(func(d *deed) bool {
		if d.who != u {
			return false
		}
		counts, _ := m.isAnswer(d, call, asker)
		return counts
	})
}

// mayDoubt reports whether a roll may name a user as missing. A roll may err only in that direction. The model allows
// the error only if the user's sole answer is the join of their oldest room, because the cluster does not record
// whether that join was automatic.
func (m *rollModel) mayDoubt(u *modelUser, call *deed, asker *modelUser) bool {
	answers := m.answersOf(u, call, asker)
	joins := m.findDeeds(func(d *deed) bool { return d.who == u && d.isJoin() && d.undoneBy == "" })
	return len(answers) == 1 && len(joins) > 0 && answers[0] == joins[0]
}

// isIncomplete reports whether a roll may say that it could not read all messages, and whether it must. It may if the
// call names a room that keeps nothing, and it must if that room has had a message since the call.
func (m *rollModel) isIncomplete(call *deed) (may, must bool) {
	for _, name := range call.names {
		if r := m.rooms[name]; r != nil && r.keepsNothing {
			may = true
			must = slices.ContainsFunc(m.deeds, func(d *deed) bool {
				return d.room == r && d.kind == deedMessage && d.number > call.number
			})
		}
	}
	return may, must
}

// visibleTo returns a copy of the model without the rooms that a user is not in, and without the deeds in those rooms.
func (m *rollModel) visibleTo(u *modelUser) *rollModel {
	visible := *m
	visible.rooms = maps.Clone(m.rooms)
	maps.DeleteFunc(visible.rooms, func(_ string, r *modelRoom) bool { return !r.members[u] })
	visible.deeds = m.findDeeds(func(d *deed) bool { return d.room != nil && d.room.members[u] })
	return &visible
}

// keysOf returns the keys of the users who have the given nicknames, in the order of rollModel.users. A team member
// may be listed under their team nickname. A nickname that is not current is returned unchanged, after the keys.
func (m *rollModel) keysOf(nicks []string) (keys []string) {
	rest := slices.Clone(nicks)
	for _, u := range m.users {
		if i := slices.IndexFunc(rest, func(nick string) bool { return nick == u.nick || nick == u.teamNick }); i >= 0 {
			keys = append(keys, u.key)
			rest = slices.Delete(rest, i, i+1)
		}
	}
	for _, nick := range rest {
		keys = append(keys, "?"+nick)
	}
	return keys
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
		Incomplete        bool
	}
	decoder := json.NewDecoder(strings.NewReader(result.out))
	decoder.DisallowUnknownFields() // a further field could reveal another room
	if err := decoder.Decode(&got); err != nil {
		s.failf("%+v: %v, want the roll of %s", result, err, idOf(call))
	}
	var doubted []string
	for _, u := range s.users {
		if slices.Contains(s.keysOf(got.Missing), u.key) && s.mayDoubt(u, call, asker) {
			doubted = append(doubted, u.key)
		}
	}
	visible := s.visibleTo(asker)
	answered, missing := visible.roll(call, asker, doubted)
	status := min(len(missing), 1)
	switch {
	case got.ID != idOf(call) || got.Room != call.room.name || got.Owner != call.who.identity(),
		got.Nick != call.nick || !got.Time.Equal(call.time):
		s.failf("%+v, want the call %s by %s at %v", result, idOf(call), call.nick, call.time)
	case !slices.Equal(s.keysOf(got.Answered), answered) || !slices.Equal(s.keysOf(got.Missing), missing) || result.status != status:
		s.failf("%+v, want the status %d, answered %v, missing %v", result, status, answered, missing)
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
		s.checkRollText(s.enterLine(asker, "/rollcall "+call.room.name), answered, missing)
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
	answered, missing := s.roll(call, asker, nil)
	countIf(len(missing) == 0 && len(answered) > 0, "roll: all have answered")
	countIf(asker != call.who, "roll: asker is not the caller")
	countIf(s.cluster.WallTime().Before(call.room.nextCall[asker.bot]), "roll: a call would be too soon")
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
			if s.mayDoubt(u, call, asker) {
				continue
			}
			d := answers[0]
			_, rule := s.isAnswer(d, call, asker)
			rule = "answered: " + rule
			parts := s.findDeeds(func(old *deed) bool { return old.who == u && old.room == d.room && old.undoneBy == "a part" })
			s.covered[rule]++
			countIf(asker.ignores[u], rule+", ignored by the asker")
			countIf(!s.isInMemory(call), rule+", call not in memory")
			countIf(d.kind == deedMessage && !s.isInMemory(d), rule+", answer not in memory")
			countIf(!d.room.members[u], rule+", has left it")
			countIf(u.renamed > d.number, "answered: before a rename")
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
