package fsm

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"moniker/fsm/audit"
	"moniker/fsm/ban"
	"moniker/fsm/boundedlog"
	"moniker/fsm/draft"
	"moniker/fsm/forgotten"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/origin"
	"moniker/fsm/presence"
	"moniker/fsm/profile"
	"moniker/fsm/refused"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/table"
	"moniker/fsm/users"
	"moniker/test/support/long"
)

var fullScale = flag.Bool("whole", false, "TestStateOfAHostileCrowdIsBounded fills the state to its default limits, instead of to a 32nd of them")

// maxStateBytes is the maximum memory size of a state with the default limits.
const maxStateBytes = 512 << 20

// TestTablesFitInMemory adds up the maximum size in bytes of every section of the state at the default limits. Each
// new section must be added here.
func TestTablesFitInMemory(t *testing.T) {
	limit := func(name setting.Name) int {
		d, ok := setting.Define(name)
		if !ok {
			t.Fatalf("there is no setting %s", name)
		}
		return int(d.Default)
	}
	const (
		text    = 130  // bytes for an identity or the longest nickname
		user    = 1700 // bytes for a user with the shortest nickname and no session
		session = 500
		read    = 360
	)
	userCount := limit(setting.LimitPeopleBytes) / user
	conversations := limit(setting.LimitAllBytes) / (boundedlog.KeyCost + boundedlog.EntryCost + history.Message{}.Cost())
	nodes := limit(setting.LimitMembers)
	worst := map[table.Section]int{
		// The tables counted in UserBytes share one limit. The other values in this group are the amounts by which
		// each table can still grow after that limit is reached.
		table.Nicks:       limit(setting.LimitPeopleBytes),
		table.Sessions:    limit(setting.LimitAllSessions) * session, // includes the idle status of each session
		table.Users:       userCount * users.FewKeyedPosts * 72,
		table.Rooms:       limit(setting.LimitAllRooms) * 4 * limit(setting.LimitTopic),
		table.Reads:       2 * conversations * read,
		table.Bans:        limit(setting.LimitBans) * (500 + 4*text + ban.MaxReason),
		table.Memberships: 0, table.Invitations: 0, table.Profiles: 0, table.Aways: 0, table.Idles: 0, table.Keys: 0, table.Codes: 0,
		table.Bots: 0, table.Offers: 0, table.Purposes: 0, table.RoomsMade: 0, table.ReadOnlyRooms: 0,
		table.WaitingRooms: 0, table.Writers: 0, table.LearnedHostKeys: 0,
		table.QuietRooms: 0, table.AlertedRooms: 0, table.SessionsBegan: 0, table.RoomAges: 0, table.TeamNicks: 0,
		table.RoomsLastHere: 0, table.MembersLastHere: 0, table.DefaultRooms: 0, table.InheritedKeys: 0, table.PushTopics: 0,
		table.RemovalCauses: 0, table.CalledRooms: 0, table.ExposedPushTopics: 0,

		table.Histories: limit(setting.LimitAllBytes) + limit(setting.LimitAllMessages)*text,

		table.Secrets:         500 + member.MaxBlockedNames*2*member.MaxName,
		table.Meta:            maxRecentHashes * 100,
		table.Erased:          0, // a single integer
		table.Settings:        len(setting.Definitions()) * 500,
		table.Notices:         2 * setting.MaxMotd,
		table.Members:         nodes * 1500,
		table.Removals:        nodes * 300,
		table.Incarnations:    nodes * 1000,
		table.Streams:         nodes * 2 * stream.Window * 48,
		table.Tokens:          limit(setting.LimitTokens) * 1000,
		table.Operators:       limit(setting.LimitOperators) * 1000,
		table.OwnerLog:        limit(setting.LimitTrail) * (boundedlog.KeyCost + boundedlog.EntryCost + 3*text),
		table.Drafts:          draft.MaxAll,
		table.EarlierDrafts:   0, // counted within the limit for all drafts, draft.MaxAll
		table.Forgotten:       forgotten.MaxErasures * (boundedlog.KeyCost + boundedlog.EntryCost),
		table.Origins:         origin.MaxAll,
		table.AuditLog:        audit.MaxBytes + audit.MaxEntries*boundedlog.EntryCost + audit.MaxByUsers*(boundedlog.EntryCost+300+3*text),
		table.RefusedNicks:    refused.Max * refused.MaxCost,
		table.RegisteredRooms: limit(setting.LimitAllRooms) * 200,
		table.Allowances:      limit(setting.LimitAllowed) * ban.AllowanceCost, // entries beyond the limit are counted in UserBytes
	}
	all := 0
	for _, tab := range New().tables() {
		for _, p := range tab.parts {
			maxBytes, known := worst[p.Section]
			if !known {
				t.Errorf("section %d is not bounded: state its maximum size in this test", p.Section)
			}
			all += maxBytes
		}
	}
	if all > maxStateBytes {
		t.Errorf("the tables can take %d MiB together, and may take %d", all>>20, maxStateBytes>>20)
	}
	t.Logf("%d MiB", all>>20)
}

// stateFiller fills a state up to its limits. Invariants are checked only at the end.
type stateFiller struct {
	*harness
	scale int // the divisor applied to all global limits
	users int // the number of logged-in users
	body  []byte
	count int
	full  bool // whether a recent command was refused because the state is full
}

// newStateFiller returns a filler for a state whose global limits are divided by scale.
func newStateFiller(t testing.TB, scale int) *stateFiller {
	m := &stateFiller{harness: newUpgradedHarness(t), scale: scale}
	for _, name := range []setting.Name{
		setting.LimitAllMessages, setting.LimitAllBytes, setting.LimitPeopleBytes, setting.LimitPeople, setting.LimitAllNames,
		setting.LimitAllSessions, setting.LimitAllKeys, setting.LimitAllRooms, setting.LimitTrail, setting.LimitBans,
	} {
		d, _ := setting.Define(name)
		m.mustApply(m.incarnation(), SetSetting{name, d.Default / int64(scale), ""})
	}
	return m
}

func (f *stateFiller) incarnation() id.Incarnation { return incA + 200 }

func (f *stateFiller) identity(i int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%043d", i)) }

// longNick returns a nickname of maximum length for the i-th user.
func (f *stateFiller) longNick(i int) lease.Nick {
	n, skeleton := fmt.Sprintf("%0*d", lease.MaxNick, i), fmt.Sprintf("%0*d", lease.MaxSkeleton-1, i)
	return lease.Nick{Display: n, Key: n, Skeletons: [2]string{"a" + skeleton, "b" + skeleton}}
}

func (f *stateFiller) session(i int) id.Session { return sessionID(f.incarnation(), uint64(i+1)) }

func (f *stateFiller) token(i int) id.Token { return f.s.Lease().Nick(f.longNick(i).Key).Token }

// enqueue adds a command to the next entry.
func (f *stateFiller) enqueue(c Command) {
	f.body = f.nextProposal(f.incarnation(), c).Encode(f.body)
	f.count++
	if f.count == 60 || len(f.body) > MaxEntry-2*MaxCommand {
		f.flush()
	}
}

// flush applies the queued commands as one entry, followed by the Ticks that a leader would propose.
func (f *stateFiller) flush() {
	f.t.Helper()
	for {
		f.index++
		out, err := f.s.Apply(f.index, 1, EncodeEntry(nil, Stamp{Term: 1, Now: f.now}, f.count, f.body))
		if err != nil {
			f.t.Fatal(err)
		}
		for _, a := range out.Answers {
			f.full = f.full || a.Code == Full
		}
		f.body, f.count = f.body[:0], 0
		if due, ok := f.s.Due(); !ok || due > f.now {
			return
		}
		f.body, f.count = sampleProposal(Tick{}).Encode(f.body), 1
	}
}

// logInUsers logs in new users until there are n of them or the state is full.
func (f *stateFiller) logInUsers(n int) {
	for ; f.users < n && !f.full; f.users++ {
		f.enqueue(Attach{Session: f.session(f.users), Identity: f.identity(f.users), Nick: f.longNick(f.users)})
	}
	f.flush()
	for f.users > 0 && f.token(f.users-1) == 0 {
		f.users--
	}
}

// repeatForAllUsers calls a function n times for every user. It stops early if the state is full.
func (f *stateFiller) repeatForAllUsers(n int, do func(i, k int)) {
	f.full = false
	for k := range n {
		for i := range f.users {
			do(i, k)
			if f.full {
				return
			}
		}
	}
	f.flush()
}

func longRoomName(i int) string { return fmt.Sprintf("#%0*d", room.MaxName-1, i) }

// fillStrategies returns the ways in which hostile users can fill the state, keyed by the kind of data that they add.
func fillStrategies() map[string]func(*stateFiller) {
	reason := strings.Repeat("x", ban.MaxReason)
	joins := func(m *stateFiller) {
		rooms := 2000/m.scale - 1
		m.repeatForAllUsers(49, func(i, k int) { m.enqueue(joinCommand(m.session(i), m.token(i), longRoomName((i*7+k)%rooms))) })
	}
	return map[string]func(*stateFiller){
		"names": func(m *stateFiller) { m.logInUsers(1 << 20) },
		"rooms": joins,
		"ignored": func(m *stateFiller) {
			m.repeatForAllUsers(100, func(i, k int) {
				m.enqueue(SetIgnored{m.session(i), m.token(i), m.identity((i + k + 1) % m.users), true})
			})
		},
		"profiles": func(m *stateFiller) {
			m.repeatForAllUsers(1, func(i, _ int) {
				m.enqueue(SetOwn{m.session(i), m.token(i), profile.Bio, strings.Repeat("\U0001F600", 200)})
				m.enqueue(SetOwn{m.session(i), m.token(i), profile.Pronouns, strings.Repeat("\U0001F600", 30)})
				m.enqueue(SetAway{m.session(i), m.token(i), true, strings.Repeat("\U0001F600", presence.MaxText)})
			})
		},
		"bans": func(m *stateFiller) {
			rooms := 2000/m.scale - 1
			for r := range rooms {
				m.enqueue(joinCommand(m.session(r), m.token(r), longRoomName(r)))
			}
			m.repeatForAllUsers(200, func(i, k int) {
				if i < rooms {
					m.enqueue(RoomBan{m.session(i), m.token(i), longRoomName(i), ban.Mute, m.identity((i + k + 1) % m.users), 0, reason})
				}
			})
		},
		"invitations": func(m *stateFiller) {
			rooms := 2000/m.scale - 1
			for r := range rooms {
				m.enqueue(joinCommand(m.session(r), m.token(r), longRoomName(r)))
			}
			m.repeatForAllUsers(100, func(i, k int) {
				if i < rooms {
					m.enqueue(Invite{m.session(i), m.token(i), longRoomName(i), m.identity((i + k + 1) % m.users)})
				}
			})
		},
		"codes": func(m *stateFiller) {
			m.repeatForAllUsers(1, func(i, _ int) {
				m.enqueue(OpenCode{m.session(i), m.token(i), keyring.Proof{byte(i), byte(i >> 8), byte(i >> 16), 1}})
			})
		},
		"message ids": func(m *stateFiller) {
			m.repeatForAllUsers(users.MaxKeyedPosts, func(i, k int) {
				m.enqueue(Post{Session: m.session(i), Token: m.token(i), Room: room.Lobby, Text: "x", IdempotencyKey: fmt.Sprintf("%0*d", users.MaxIdempotencyKey, k)})
			})
		},
	}
}

// fillHistory posts short messages in as many conversations as possible, and then posts long messages. Posting is
// allowed even when user data is at its limit.
func (f *stateFiller) fillHistory() {
	for n := range 3 * 100_000 / f.scale {
		i := n % f.users
		f.enqueue(Post{Session: f.session(i), Token: f.token(i), To: f.longNick((i + 1 + n/f.users) % f.users).Key, Text: "x"})
	}
	text := strings.Repeat("\U0001F600", history.MaxText/4)
	for n := range 2 * 64 << 20 / history.MaxText / f.scale {
		i := n % f.users
		f.enqueue(Post{Session: f.session(i), Token: f.token(i), To: f.longNick((i + 1 + n/f.users) % f.users).Key, Text: text})
	}
	f.flush()
}

func liveHeapBytes() int {
	runtime.GC()
	runtime.GC()
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	return int(mem.HeapAlloc)
}

// The state must stay within its memory budget and survive a snapshot round trip, whatever users fill it with. To run
// at the default limits: MONIKER_LONG=1 go test ./fsm -run HostileCrowd -v -whole
func TestStateOfAHostileCrowdIsBounded(t *testing.T) {
	long.SkipIfShort(t, "it fills a large state")
	scale := 32
	if *fullScale {
		scale = 1
	}
	for what, fill := range fillStrategies() {
		if !long.Enabled() && what != "names" {
			continue
		}
		t.Run(what, func(t *testing.T) {
			before := liveHeapBytes()
			m := newStateFiller(t, scale)
			m.logInUsers(40_000 / scale)
			fill(m)
			m.repeatForAllUsers(1, func(i, _ int) { // users can still post and open a second session in a full state
				m.enqueue(Post{Session: m.session(i), Token: m.token(i), Room: room.Lobby, Text: "x", IdempotencyKey: "a line"})
				m.enqueue(Attach{Session: m.session(i + 1<<20), Identity: m.identity(i), Nick: m.longNick(i)})
			})
			m.fillHistory()
			counted, messages := m.s.UserBytes(), m.s.History().Bytes()
			live := liveHeapBytes() - before
			data := m.s.Image().Encode()
			m.s = nil
			s, err := Restore(data)
			if err != nil {
				t.Fatal(err)
			}
			size := len(data)
			data = nil
			restored := liveHeapBytes() - before
			if s.UserBytes() != counted || s.History().Bytes() != messages {
				t.Errorf("%d bytes and %d of messages are counted, after a restore %d and %d", counted, messages, s.UserBytes(), s.History().Bytes())
			}
			const mib = 1 << 20
			t.Logf("%d people: %d MiB, restored %d MiB; counted %d for people and %d for messages; the snapshot has %d MiB",
				m.users, live/mib, restored/mib, counted/mib, messages/mib, size/mib)
			if maxBytes := maxStateBytes / scale; max(live, restored) > maxBytes {
				t.Errorf("the state takes %d bytes, and %d after a restore; at this scale it may take %d", live, restored, maxBytes)
			}
			runtime.KeepAlive(s)
		})
	}
}

// runDueTicks applies Ticks until none is due, and returns their number. It checks that each Tick removes between one
// and TickBudget rows.
func (st *harness) runDueTicks() (n int) {
	st.t.Helper()
	for {
		if due, ok := st.s.Due(); !ok || due > st.now {
			return n
		}
		before := st.s.History().Len() + st.s.OwnerLog().Len() + st.s.Users().Len()
		st.tick()
		if gone := before - st.s.History().Len() - st.s.OwnerLog().Len() - st.s.Users().Len(); gone > TickBudget || gone == 0 {
			st.t.Fatalf("a Tick removed %d rows", gone)
		}
		n++
	}
}

// postManyMessages fills the lobby and two conversations with 3,000 messages.
func (st *harness) postManyMessages(inc id.Incarnation) {
	for i, who := range []id.Identity{alice, bob, "SHA256:carol"} {
		st.attach(sessionID(inc, uint64(i+1)), who, nick(string(who[7:])))
	}
	token := st.s.Lease().Nick("alice").Token
	for range 15 {
		var ps []Proposal
		for i := range 200 {
			p := Post{Session: sessionID(inc, 1), Token: token, Text: strings.Repeat("x", 900)}
			switch i % 4 {
			case 0:
				p.To = "bob"
			case 1:
				p.To = "carol"
			default:
				p.Room = room.Lobby
			}
			ps = append(ps, st.nextProposal(inc, p))
		}
		st.applyEntry(ps...)
	}
}

func TestHistoryIsBoundedInBytes(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	const each, all = 512 << 10, 1 << 20
	st.mustApply(inc, SetSetting{setting.LimitRoomBytes, each, ""})
	st.mustApply(inc, SetSetting{setting.LimitAllBytes, all, ""})
	st.postManyMessages(inc)
	for _, place := range []string{room.Lobby, room.Conversation(alice, bob), room.Conversation(alice, "SHA256:carol")} {
		bytes := 0
		for _, m := range st.s.History().Last(place, 3000) {
			bytes += m.Cost()
		}
		if bytes < each/4 || bytes > each {
			t.Errorf("%s keeps %d bytes", place, bytes)
		}
	}
	if got := st.s.History().Bytes(); got < all*9/10 || got > all {
		t.Errorf("%d bytes are kept", got)
	}
}

// After a limit is lowered, each command and Tick evicts a bounded number of rows. At level 1, whose behaviour is
// frozen, the next command evicts all excess rows at once.
func TestLoweredLimitEvictsIncrementally(t *testing.T) {
	for level := range uint64(2) {
		st, inc := newHarnessFoundedAt(t, 1), incA
		if level > 0 {
			st, inc = newUpgradedHarness(t), incA+200
		}
		st.mustApply(inc, SetSetting{setting.LimitRoomMessages, 100_000, ""})
		st.mustApply(inc, SetSetting{setting.LimitRoomBytes, 16 << 20, ""})
		st.postManyMessages(inc)
		st.mustApply(inc, SetSetting{setting.LimitAllMessages, 100, ""})
		if got := st.s.History().Len(); got != 3000 {
			t.Fatalf("the setting alone left %d messages", got)
		}
		st.mustApply(inc, Post{Session: sessionID(inc, 1), Token: st.s.Lease().Nick("alice").Token, Room: room.Lobby, Text: "x"})
		want, ticks := 100, 0
		if level > 0 {
			want, ticks = 3001-maxEvictedRows, 3
		}
		if got := st.s.History().Len(); got != want {
			t.Fatalf("level %d: the next message left %d, want %d", level+1, got, want)
		}
		if n := st.runDueTicks(); n != ticks || st.s.History().Len() != 100 {
			t.Fatalf("level %d: %d Ticks left %d messages", level+1, n, st.s.History().Len())
		}
	}
}

func TestHistoryByteLimitEvictsIncrementallyAfterUpgrade(t *testing.T) {
	st := newHarnessFoundedAt(t, 1)
	st.mustApply(incA, SetSetting{setting.LimitRoomMessages, 100_000, ""})
	st.mustApply(incA, SetSetting{setting.LimitRoomBytes, 16 << 20, ""})
	st.postManyMessages(incA)
	st.upgradeNode(nodeB, incB+1, incB)
	st.upgradeNode(nodeA, incA+1, incA)
	st.mustApply(0, RaiseLevel{Level: Newest})
	st.mustApply(incA+1, SetSetting{setting.LimitAllBytes, 1 << 20, ""})
	if n := st.runDueTicks(); n != 3 || st.s.History().Bytes() > 1<<20 {
		t.Fatalf("%d Ticks left %d bytes", n, st.s.History().Bytes())
	}
}

// A cluster whose user data exceeds the newly introduced memory limit must continue to work after the upgrade.
func TestUpgradeRaisesUserDataLimitToFitExistingUsers(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	st.mustApply(inc, SetSetting{setting.LimitPeopleBytes, 16 << 10, ""}) // a small stand-in for the default limit
	for i := range 7 {
		st.attach(sessionID(inc, uint64(i+1)), id.Identity(fmt.Sprint("SHA256:", i)), nick(fmt.Sprint("n", i)))
	}
	st.s.meta.level = 1
	st.mustApply(0, RaiseLevel{Level: Newest})
	if maxBytes := int(st.s.Settings().Get(setting.LimitPeopleBytes)); maxBytes <= 16<<10 || st.s.UserBytes() > maxBytes-maxBytes/4 {
		t.Errorf("the limit is %d, and %d bytes are kept", maxBytes, st.s.UserBytes())
	}
}

func TestUsersAreEvictedInSmallBatches(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	logInAndOut := func(i int) Answer {
		s := sessionID(inc, uint64(i+1))
		a := st.applyCommand(inc, Attach{Session: s, Identity: id.Identity(fmt.Sprintf("SHA256:%03d", i)), Nick: nick(fmt.Sprint("n", i))})
		st.applyCommand(inc, Release{Session: s})
		return a
	}
	for i := range 100 {
		logInAndOut(i)
	}
	st.mustApply(inc, SetSetting{setting.LimitPeople, 20, ""})
	if a := logInAndOut(100); a.Code != OK || st.s.Users().Len() != 101-maxEvictedUsers {
		t.Fatalf("a newcomer is answered %q; %d people are remembered", a.Code, st.s.Users().Len())
	}
	if n := st.runDueTicks(); n != 5 || st.s.Users().Len() != 20 {
		t.Fatalf("%d Ticks left %d people", n, st.s.Users().Len())
	}
}

func TestUserWithManyConversationsIsEvictedIncrementally(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	for i := range 11 {
		s := sessionID(inc, uint64(i+1))
		st.attach(s, id.Identity(fmt.Sprintf("SHA256:%02d", i)), nick(fmt.Sprint("n", i)))
		st.mustApply(inc, Release{Session: s})
	}
	const who = id.Identity("SHA256:00") // the least recently seen user
	for i := range 2 * maxEvictedUsers * maxEvictedRows {
		place := room.Conversation(who, id.Identity(fmt.Sprintf("SHA256:x%05d", i)))
		st.s.rooms.AdvanceReadPosition(&st.s.turn, room.Read{Participant: participant(place, who), At: id.Event{Index: 1}})
	}
	st.mustApply(inc, SetSetting{setting.LimitPeople, 10, ""})
	for ticks := 1; ; ticks++ {
		before := len(st.s.Rooms().Reads(who))
		st.tick()
		if left := len(st.s.Rooms().Reads(who)); before-left > maxEvictedUsers*maxEvictedRows {
			t.Fatalf("a Tick removed %d read positions", before-left)
		}
		if _, known := st.s.Users().Get(who); !known {
			if ticks < 2 || st.s.Users().Len() != 10 {
				t.Errorf("after %d Ticks %d people are remembered", ticks, st.s.Users().Len())
			}
			return
		}
		if due, ok := st.s.Due(); !ok || due > st.now {
			t.Fatal("no Tick is due, and there are too many people")
		}
	}
}

// When user data is at its limit, existing users can still post and log in. Commands that would add user data are
// refused.
func TestFullStateRefusesNewUserDataButAllowsPosts(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	st.mustApply(inc, SetSetting{setting.LimitPeopleBytes, 16 << 10, ""})
	n := 0
	who := func(i int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%03d", i)) }
	for ; st.applyCommand(inc, Attach{Session: sessionID(inc, uint64(n+1)), Identity: who(n), Nick: nick(fmt.Sprint("n", n))}).Code == OK; n++ {
	}
	st.wantRefused(inc, Attach{Session: sessionID(inc, 99), Identity: who(n), Nick: nick(fmt.Sprint("n", n))}, Full)
	s, token := sessionID(inc, 1), st.s.Lease().Nick("n0").Token
	st.wantRefused(inc, joinCommand(s, token, "#r"), Full)
	st.wantRefused(inc, SetIgnored{s, token, who(1), true}, Full)
	st.wantRefused(inc, SetOwn{s, token, "bio", "x"}, Full)
	st.wantRefused(inc, SetAway{s, token, true, "x"}, Full)
	st.wantRefused(inc, SetBot{s, token, true, nil}, Full)
	st.wantRefused(inc, MarkBot{who(1), true, ""}, Full)
	st.wantRefused(inc, OpenCode{s, token, [32]byte{1}}, Full)
	st.wantRefused(inc, Attach{Session: sessionID(inc, 99), Identity: who(0), Nick: nick("another")}, Full)
	st.mustApply(inc, SetAway{s, token, true, ""})
	st.mustApply(inc, Post{Session: s, Token: token, Room: room.Lobby, Text: "x"})
	st.attach(sessionID(inc, 99), who(0), nick("n0"))
	st.wantRefused(inc, Claim{sessionID(inc, 2), nick("renamed")}, Full)
	st.mustApply(inc, Release{Session: sessionID(inc, 3)}) // users without a nickname can be evicted to free memory
	st.mustApply(inc, Release{Session: sessionID(inc, 4)})
	if st.runDueTicks() == 0 {
		t.Fatal("nobody is forgotten")
	}
	if _, known := st.s.Users().Get(who(2)); known || st.s.isUserDataFull() {
		t.Fatalf("they are remembered: %v", known)
	}
	st.attach(sessionID(inc, 98), who(n), nick("newcomer"))
}

// Expired one-time codes for adding a key count towards limit.all.keys. Tick must therefore remove them, even if no
// user creates a new code.
func TestTickRemovesExpiredPairingCodes(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	token := st.attach(sessionID(inc, 1), alice, nick("alice")).Token
	st.mustApply(inc, OpenCode{sessionID(inc, 1), token, keyring.Proof{1}})
	st.now = st.now.Add(keyring.CodeLife)
	if due, ok := st.s.Due(); !ok || due > st.now {
		t.Fatalf("the next Tick is due at %d, %v", due, ok)
	}
	st.tick()
	if n := st.s.Keys().Codes(); n > 0 {
		t.Fatalf("%d codes are left", n)
	}
}
