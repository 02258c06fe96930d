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
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/internal/forgotten"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/origin"
	"moniker/fsm/people"
	"moniker/fsm/presence"
	"moniker/fsm/profile"
	"moniker/fsm/refused"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/table"
	"moniker/test/long"
)

var wholeCrowd = flag.Bool("whole", false, "TestStateOfAHostileCrowdIsBounded fills the state to its default limits, instead of to a 32nd of them")

// mostMemory is what a state within its default limits may take, in bytes.
const mostMemory = 512 << 20

// TestTablesFitInMemory adds up the most that each section of the state can take at the default
// limits, in bytes. A new section must be entered here.
func TestTablesFitInMemory(t *testing.T) {
	limit := func(name setting.Name) int {
		d, ok := setting.Define(name)
		if !ok {
			t.Fatalf("there is no setting %s", name)
		}
		return int(d.Default)
	}
	const (
		text    = 130  // an identity, or the longest name
		user    = 1700 // somebody with the shortest name and no session
		session = 500
		read    = 360
	)
	users := limit(setting.LimitPeopleBytes) / user
	conversations := limit(setting.LimitAllBytes) / (boundedlog.KeyCost + boundedlog.EntryCost + history.Message{}.Cost())
	nodes := limit(setting.LimitMembers)
	worst := map[table.Section]int{
		// What is kept about people is bounded in all. These are the tables of PeopleBytes, with
		// what can be added to each when the state is full.
		table.Names:       limit(setting.LimitPeopleBytes),
		table.Sessions:    limit(setting.LimitAllSessions) * session, // with their idle marks
		table.People:      users * people.FewLines * 72,
		table.Rooms:       limit(setting.LimitAllRooms) * 4 * limit(setting.LimitTopic),
		table.Reads:       2 * conversations * read,
		table.Bans:        limit(setting.LimitBans) * (500 + 4*text + ban.MaxReason),
		table.Memberships: 0, table.Invitations: 0, table.Profiles: 0, table.Aways: 0, table.Idles: 0, table.Keys: 0, table.Codes: 0,
		table.Bots: 0, table.Offers: 0, table.Purposes: 0, table.RoomsMade: 0, table.ReadOnlyRooms: 0,
		table.WaitingRooms: 0, table.Writers: 0, table.LearnedHostKeys: 0,
		table.QuietRooms: 0, table.AlertedRooms: 0, table.SessionsBegan: 0, table.RoomAges: 0, table.TeamNames: 0,
		table.RoomsLastHere: 0, table.MembersLastHere: 0,

		table.Histories: limit(setting.LimitAllBytes) + limit(setting.LimitAllMessages)*text,

		table.Secrets:         500 + member.MaxBarred*2*member.MaxName,
		table.Meta:            hashesKept * 100,
		table.Erased:          0, // a number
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
		table.EarlierDrafts:   0, // part of draft.MaxAll
		table.Forgotten:       forgotten.Max * (boundedlog.KeyCost + boundedlog.EntryCost),
		table.Origins:         origin.MaxAll,
		table.Acts:            audit.MaxBytes + audit.MaxActs*boundedlog.EntryCost + audit.MaxByUsers*(boundedlog.EntryCost+300+3*text),
		table.RefusedNames:    refused.Max * refused.MaxCost,
		table.RegisteredRooms: limit(setting.LimitAllRooms) * 200,
		table.Allowances:      limit(setting.LimitAllowed) * ban.AllowanceCost, // further ones are part of PeopleBytes
	}
	all := 0
	for _, tab := range New().tables() {
		for _, p := range tab.parts {
			most, known := worst[p.Section]
			if !known {
				t.Errorf("section %d is not bounded: see bounds.go", p.Section)
			}
			all += most
		}
	}
	if all > mostMemory {
		t.Errorf("the tables can take %d MiB together, and may take %d", all>>20, mostMemory>>20)
	}
	t.Logf("%d MiB", all>>20)
}

// mob fills a state with as much as it takes. Invariants are checked at the end only.
type mob struct {
	*story
	scale int // all limits for the whole state are divided by it
	size  int // people
	body  []byte
	count int
	full  bool // a command of the last entries was refused because the state is full
}

// newMob returns a state with limits scaled down, and a crowd who has come with long names.
func newMob(t testing.TB, scale int) *mob {
	m := &mob{story: newestStory(t), scale: scale}
	for _, name := range []setting.Name{
		setting.LimitAllMessages, setting.LimitAllBytes, setting.LimitPeopleBytes, setting.LimitPeople, setting.LimitAllNames,
		setting.LimitAllSessions, setting.LimitAllKeys, setting.LimitAllRooms, setting.LimitTrail, setting.LimitBans,
	} {
		d, _ := setting.Define(name)
		m.ok(m.inc(), SetSetting{name, d.Default / int64(scale), ""})
	}
	return m
}

func (m *mob) inc() id.Incarnation { return incA + 200 }

func (m *mob) who(i int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%043d", i)) }

// name is as long as a name can be.
func (m *mob) name(i int) lease.Nick {
	n, look := fmt.Sprintf("%0*d", lease.MaxNick, i), fmt.Sprintf("%0*d", lease.MaxSkeleton-1, i)
	return lease.Nick{Display: n, Key: n, Skeletons: [2]string{"a" + look, "b" + look}}
}

func (m *mob) session(i int) id.Session { return sess(m.inc(), uint64(i+1)) }

func (m *mob) token(i int) id.Token { return m.s.Lease().Name(m.name(i).Key).Token }

// does adds a command to the next entry.
func (m *mob) does(c Command) {
	m.body = m.proposal(m.inc(), c).Encode(m.body)
	m.count++
	if m.count == 60 || len(m.body) > MaxEntry-2*MaxCommand {
		m.flush()
	}
}

// flush applies an entry, and the Ticks that a leader would propose.
func (m *mob) flush() {
	m.t.Helper()
	for {
		m.index++
		out, err := m.s.Apply(m.index, 1, EncodeEntry(nil, Stamp{Term: 1, Now: m.now}, m.count, m.body))
		if err != nil {
			m.t.Fatal(err)
		}
		for _, a := range out.Answers {
			m.full = m.full || a.Code == Full
		}
		m.body, m.count = m.body[:0], 0
		if due, some := m.s.Due(); !some || due > m.now {
			return
		}
		m.body, m.count = propose(Tick{}).Encode(m.body), 1
	}
}

// comes lets people log in until there are n, or no more fit.
func (m *mob) comes(n int) {
	for ; m.size < n && !m.full; m.size++ {
		m.does(Attach{Session: m.session(m.size), Identity: m.who(m.size), Nick: m.name(m.size)})
	}
	m.flush()
	for m.size > 0 && m.token(m.size-1) == 0 {
		m.size--
	}
}

// each lets everybody do something n times, or until the state is full.
func (m *mob) each(n int, do func(i, k int)) {
	m.full = false
	for k := range n {
		for i := range m.size {
			do(i, k)
			if m.full {
				return
			}
		}
	}
	m.flush()
}

func roomOf(i int) string { return fmt.Sprintf("#%0*d", room.MaxName-1, i) }

// ways returns what a hostile crowd can fill the state with, beside names.
func ways() map[string]func(*mob) {
	reason := strings.Repeat("x", ban.MaxReason)
	joins := func(m *mob) {
		rooms := 2000/m.scale - 1
		m.each(49, func(i, k int) { m.does(join(m.session(i), m.token(i), roomOf((i*7+k)%rooms))) })
	}
	return map[string]func(*mob){
		"names": func(m *mob) { m.comes(1 << 20) },
		"rooms": joins,
		"ignored": func(m *mob) {
			m.each(100, func(i, k int) { m.does(SetIgnored{m.session(i), m.token(i), m.who((i + k + 1) % m.size), true}) })
		},
		"profiles": func(m *mob) {
			m.each(1, func(i, _ int) {
				m.does(SetOwn{m.session(i), m.token(i), profile.Bio, strings.Repeat("\U0001F600", 200)})
				m.does(SetOwn{m.session(i), m.token(i), profile.Pronouns, strings.Repeat("\U0001F600", 30)})
				m.does(SetAway{m.session(i), m.token(i), true, strings.Repeat("\U0001F600", presence.MaxText)})
			})
		},
		"bans": func(m *mob) {
			rooms := 2000/m.scale - 1
			for r := range rooms {
				m.does(join(m.session(r), m.token(r), roomOf(r)))
			}
			m.each(200, func(i, k int) {
				if i < rooms {
					m.does(RoomBan{m.session(i), m.token(i), roomOf(i), ban.Mute, m.who((i + k + 1) % m.size), 0, reason})
				}
			})
		},
		"invitations": func(m *mob) {
			rooms := 2000/m.scale - 1
			for r := range rooms {
				m.does(join(m.session(r), m.token(r), roomOf(r)))
			}
			m.each(100, func(i, k int) {
				if i < rooms {
					m.does(Invite{m.session(i), m.token(i), roomOf(i), m.who((i + k + 1) % m.size)})
				}
			})
		},
		"codes": func(m *mob) {
			m.each(1, func(i, _ int) {
				m.does(OpenCode{m.session(i), m.token(i), keyring.Proof{byte(i), byte(i >> 8), byte(i >> 16), 1}})
			})
		},
		"message ids": func(m *mob) {
			m.each(people.Lines, func(i, k int) {
				m.does(Post{Session: m.session(i), Token: m.token(i), Room: room.Lobby, Text: "x", Line: fmt.Sprintf("%0*d", people.MaxLine, k)})
			})
		},
	}
}

// talks fills the history: first with short messages in as many conversations as can be,
// then with long ones. Both are possible in a full state.
func (m *mob) talks() {
	for n := range 3 * 100_000 / m.scale {
		i := n % m.size
		m.does(Post{Session: m.session(i), Token: m.token(i), To: m.name((i + 1 + n/m.size) % m.size).Key, Text: "x"})
	}
	text := strings.Repeat("\U0001F600", history.MaxText/4)
	for n := range 2 * 64 << 20 / history.MaxText / m.scale {
		i := n % m.size
		m.does(Post{Session: m.session(i), Token: m.token(i), To: m.name((i + 1 + n/m.size) % m.size).Key, Text: text})
	}
	m.flush()
}

func heap() int {
	runtime.GC()
	runtime.GC()
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	return int(mem.HeapAlloc)
}

// Whatever people fill a state with, it stays below its share of memory, and can be written
// and read back. To fill it to the default limits: MONIKER_LONG=1 go test ./fsm -run HostileCrowd -v -whole
func TestStateOfAHostileCrowdIsBounded(t *testing.T) {
	long.SkipIfShort(t, "it fills a large state")
	scale := 32
	if *wholeCrowd {
		scale = 1
	}
	for what, fill := range ways() {
		if !long.Enabled() && what != "names" {
			continue
		}
		t.Run(what, func(t *testing.T) {
			before := heap()
			m := newMob(t, scale)
			m.comes(40_000 / scale)
			fill(m)
			m.each(1, func(i, _ int) { // nobody is kept from speaking, or from a second session
				m.does(Post{Session: m.session(i), Token: m.token(i), Room: room.Lobby, Text: "x", Line: "a line"})
				m.does(Attach{Session: m.session(i + 1<<20), Identity: m.who(i), Nick: m.name(i)})
			})
			m.talks()
			counted, messages := m.s.PeopleBytes(), m.s.History().Bytes()
			live := heap() - before
			data := m.s.Image().Encode()
			m.s = nil
			s, err := Restore(data)
			if err != nil {
				t.Fatal(err)
			}
			size := len(data)
			data = nil
			restored := heap() - before
			if s.PeopleBytes() != counted || s.History().Bytes() != messages {
				t.Errorf("%d bytes and %d of messages are counted, after a restore %d and %d", counted, messages, s.PeopleBytes(), s.History().Bytes())
			}
			const mib = 1 << 20
			t.Logf("%d people: %d MiB, restored %d MiB; counted %d for people and %d for messages; the snapshot has %d MiB",
				m.size, live/mib, restored/mib, counted/mib, messages/mib, size/mib)
			if most := mostMemory / scale; max(live, restored) > most {
				t.Errorf("the state takes %d bytes, and %d after a restore; at this scale it may take %d", live, restored, most)
			}
			runtime.KeepAlive(s)
		})
	}
}

// ticks applies the Ticks that are due, and checks that none removes more than a few rows.
func (st *story) ticks() (n int) {
	st.t.Helper()
	for {
		if due, some := st.s.Due(); !some || due > st.now {
			return n
		}
		before := st.s.History().Len() + st.s.OwnerLog().Len() + st.s.People().Len()
		st.tick()
		if gone := before - st.s.History().Len() - st.s.OwnerLog().Len() - st.s.People().Len(); gone > TickBudget || gone == 0 {
			st.t.Fatalf("a Tick removed %d rows", gone)
		}
		n++
	}
}

// chatter fills the lobby and two conversations with 3,000 messages.
func (st *story) chatter(inc id.Incarnation) {
	for i, who := range []id.Identity{alice, bob, "SHA256:carol"} {
		st.attach(sess(inc, uint64(i+1)), who, nick(string(who[7:])))
	}
	token := st.s.Lease().Name("alice").Token
	for range 15 {
		var ps []Proposal
		for i := range 200 {
			p := Post{Session: sess(inc, 1), Token: token, Text: strings.Repeat("x", 900)}
			switch i % 4 {
			case 0:
				p.To = "bob"
			case 1:
				p.To = "carol"
			default:
				p.Room = room.Lobby
			}
			ps = append(ps, st.proposal(inc, p))
		}
		st.entry(ps...)
	}
}

func TestHistoryIsBoundedInBytes(t *testing.T) {
	st, inc := newestStory(t), incA+200
	const each, all = 512 << 10, 1 << 20
	st.ok(inc, SetSetting{setting.LimitRoomBytes, each, ""})
	st.ok(inc, SetSetting{setting.LimitAllBytes, all, ""})
	st.chatter(inc)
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

// A lower limit, and the level that brings a new one, remove a few rows with each command and
// Tick. At level 1 they remove all at once, as entries of that level always did.
func TestLowerLimitsAreReachedInSteps(t *testing.T) {
	for level := range uint64(2) {
		st, inc := newStory(t), incA
		if level > 0 {
			st, inc = newestStory(t), incA+200
		}
		st.ok(inc, SetSetting{setting.LimitRoomMessages, 100_000, ""})
		st.ok(inc, SetSetting{setting.LimitRoomBytes, 16 << 20, ""})
		st.chatter(inc)
		st.ok(inc, SetSetting{setting.LimitAllMessages, 100, ""})
		if got := st.s.History().Len(); got != 3000 {
			t.Fatalf("the setting alone left %d messages", got)
		}
		st.ok(inc, Post{Session: sess(inc, 1), Token: st.s.Lease().Name("alice").Token, Room: room.Lobby, Text: "x"})
		want, ticks := 100, 0
		if level > 0 {
			want, ticks = 3001-drops, 3
		}
		if got := st.s.History().Len(); got != want {
			t.Fatalf("level %d: the next message left %d, want %d", level+1, got, want)
		}
		if n := st.ticks(); n != ticks || st.s.History().Len() != 100 {
			t.Fatalf("level %d: %d Ticks left %d messages", level+1, n, st.s.History().Len())
		}
	}
}

func TestRaisedLevelBoundsBytesInSteps(t *testing.T) {
	st := newStory(t)
	st.ok(incA, SetSetting{setting.LimitRoomMessages, 100_000, ""})
	st.ok(incA, SetSetting{setting.LimitRoomBytes, 16 << 20, ""})
	st.chatter(incA)
	st.upgrade(nodeB, incB+1, incB)
	st.upgrade(nodeA, incA+1, incA)
	st.ok(0, RaiseLevel{Level: Newest})
	st.ok(incA+1, SetSetting{setting.LimitAllBytes, 1 << 20, ""})
	if n := st.ticks(); n != 3 || st.s.History().Bytes() > 1<<20 {
		t.Fatalf("%d Ticks left %d bytes", n, st.s.History().Bytes())
	}
}

// Clusters that have more than the new limit for people allows keep working after an upgrade.
func TestRaisedLevelKeepsNobodyOut(t *testing.T) {
	st, inc := newestStory(t), incA+200
	st.ok(inc, SetSetting{setting.LimitPeopleBytes, 16 << 10, ""}) // this stands for the default
	for i := range 7 {
		st.attach(sess(inc, uint64(i+1)), id.Identity(fmt.Sprint("SHA256:", i)), nick(fmt.Sprint("n", i)))
	}
	st.s.meta.level = 1
	st.ok(0, RaiseLevel{Level: Newest})
	if most := int(st.s.Settings().Get(setting.LimitPeopleBytes)); most <= 16<<10 || st.s.PeopleBytes() > most-most/4 {
		t.Errorf("the limit is %d, and %d bytes are kept", most, st.s.PeopleBytes())
	}
}

func TestForgottenPeopleAreFew(t *testing.T) {
	st, inc := newestStory(t), incA+200
	come := func(i int) Answer {
		s := sess(inc, uint64(i+1))
		a := st.do(inc, Attach{Session: s, Identity: id.Identity(fmt.Sprintf("SHA256:%03d", i)), Nick: nick(fmt.Sprint("n", i))})
		st.do(inc, Release{Session: s})
		return a
	}
	for i := range 100 {
		come(i)
	}
	st.ok(inc, SetSetting{setting.LimitPeople, 20, ""})
	if a := come(100); a.Code != OK || st.s.People().Len() != 101-forgottenAtOnce {
		t.Fatalf("a newcomer is answered %q; %d people are remembered", a.Code, st.s.People().Len())
	}
	if n := st.ticks(); n != 5 || st.s.People().Len() != 20 {
		t.Fatalf("%d Ticks left %d people", n, st.s.People().Len())
	}
}

func TestPersonWithManyConversationsIsForgottenInSteps(t *testing.T) {
	st, inc := newestStory(t), incA+200
	for i := range 11 {
		s := sess(inc, uint64(i+1))
		st.attach(s, id.Identity(fmt.Sprintf("SHA256:%02d", i)), nick(fmt.Sprint("n", i)))
		st.ok(inc, Release{Session: s})
	}
	const who = id.Identity("SHA256:00") // seen longest ago
	for i := range 2 * forgottenAtOnce * drops {
		place := room.Conversation(who, id.Identity(fmt.Sprintf("SHA256:x%05d", i)))
		st.s.rooms.ReadTo(&st.s.turn, room.Read{Participant: roomSeat(place, who), At: id.Event{Index: 1}})
	}
	st.ok(inc, SetSetting{setting.LimitPeople, 10, ""})
	for ticks := 1; ; ticks++ {
		before := len(st.s.Rooms().Reads(who))
		st.tick()
		if left := len(st.s.Rooms().Reads(who)); before-left > forgottenAtOnce*drops {
			t.Fatalf("a Tick removed %d read positions", before-left)
		}
		if _, known := st.s.People().Get(who); !known {
			if ticks < 2 || st.s.People().Len() != 10 {
				t.Errorf("after %d Ticks %d people are remembered", ticks, st.s.People().Len())
			}
			return
		}
		if due, some := st.s.Due(); !some || due > st.now {
			t.Fatal("no Tick is due, and there are too many people")
		}
	}
}

// In a full state people stay, speak and come back. What would add to it is refused.
func TestFullState(t *testing.T) {
	st, inc := newestStory(t), incA+200
	st.ok(inc, SetSetting{setting.LimitPeopleBytes, 16 << 10, ""})
	n := 0
	who := func(i int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%03d", i)) }
	for ; st.do(inc, Attach{Session: sess(inc, uint64(n+1)), Identity: who(n), Nick: nick(fmt.Sprint("n", n))}).Code == OK; n++ {
	}
	st.refused(inc, Attach{Session: sess(inc, 99), Identity: who(n), Nick: nick(fmt.Sprint("n", n))}, Full)
	s, token := sess(inc, 1), st.s.Lease().Name("n0").Token
	st.refused(inc, join(s, token, "#r"), Full)
	st.refused(inc, SetIgnored{s, token, who(1), true}, Full)
	st.refused(inc, SetOwn{s, token, "bio", "x"}, Full)
	st.refused(inc, SetAway{s, token, true, "x"}, Full)
	st.refused(inc, SetBot{s, token, true, nil}, Full)
	st.refused(inc, MarkBot{who(1), true, ""}, Full)
	st.refused(inc, OpenCode{s, token, [32]byte{1}}, Full)
	st.refused(inc, Attach{Session: sess(inc, 99), Identity: who(0), Nick: nick("another")}, Full)
	st.ok(inc, SetAway{s, token, true, ""})
	st.ok(inc, Post{Session: s, Token: token, Room: room.Lobby, Text: "x"})
	st.attach(sess(inc, 99), who(0), nick("n0"))
	st.refused(inc, Claim{sess(inc, 2), nick("renamed")}, Full)
	st.ok(inc, Release{Session: sess(inc, 3)}) // those who have gone make room
	st.ok(inc, Release{Session: sess(inc, 4)})
	if st.ticks() == 0 {
		t.Fatal("nobody is forgotten")
	}
	if _, known := st.s.People().Get(who(2)); known || st.s.full() {
		t.Fatalf("they are remembered: %v", known)
	}
	st.attach(sess(inc, 98), who(n), nick("newcomer"))
}

// Expired codes count for limit.all.keys, so they must go even if nobody opens another one.
func TestExpiredCodesGo(t *testing.T) {
	st, inc := newestStory(t), incA+200
	token := st.attach(sess(inc, 1), alice, nick("alice")).Token
	st.ok(inc, OpenCode{sess(inc, 1), token, keyring.Proof{1}})
	st.now = st.now.Add(keyring.CodeLife)
	if due, ok := st.s.Due(); !ok || due > st.now {
		t.Fatalf("the next Tick is due at %d, %v", due, ok)
	}
	st.tick()
	if n := st.s.Keys().Codes(); n > 0 {
		t.Fatalf("%d codes are left", n)
	}
}
