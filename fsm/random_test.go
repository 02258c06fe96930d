package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"pgregory.net/rapid"

	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
)

// logGenerator generates random log entries. It uses small sets of IDs and of mostly look-alike nicknames, so that
// commands often conflict.
type logGenerator struct {
	draw func(what string) uint64
	s    *State // the current state, used to select valid sequence numbers, sessions and tokens
	term uint64
	now  id.Time
	next map[id.Incarnation]uint64 // the last sequence number of each stream in the entry being generated
	// registrations holds the Register commands generated so far, which are replayed as delayed duplicates. New
	// registrations use fresh incarnation IDs, because real IDs are random and do not repeat.
	registrations []Register
	taps          []Tap // the taps generated so far, which other nodes propose again

	mix  commandMix
	rows []archival.Row // the rows sent to the archive so far, if the test records them
}

// commandMix selects the kinds of commands that dominate a generated log.
type commandMix int

const (
	mixAll        commandMix = iota
	mixOwnership             // nickname ownership commands
	mixMessages              // long-lived sessions that post messages
	mixElections             // frequent leader changes
	mixKeys                  // nickname ownership, and users with several keys
	mixModeration            // rooms, with bans, mutes and operators
	mixLimits                // nickname ownership, with few users, low limits and short periods
	numMixes
)

// rapidSource returns a random source backed by package rapid, so that failing cases are shrunk.
func rapidSource(t *rapid.T) func(string) uint64 {
	g := rapid.Uint64()
	return func(what string) uint64 { return g.Draw(t, what) }
}

// seededSource returns a deterministic random source for a seed.
func seededSource(seed uint64) func(string) uint64 {
	source := rand.NewPCG(seed, 1)
	return func(string) uint64 { return source.Uint64() }
}

// intN returns a random number in [0, n). It hashes the source's value, because rapid is biased towards small
// numbers.
func (g *logGenerator) intN(n int, what string) int {
	x := g.draw(what)
	x = (x ^ x>>31) * 0x9E3779B97F4A7C15
	return int((x ^ x>>29) >> 7 % uint64(n))
}

func (g *logGenerator) oneIn(of int) bool { return g.intN(of, "one of") == 0 }

func (g *logGenerator) randomNode() id.Node {
	return []id.Node{nodeA, nodeB, "SHA256:nodeC", "SHA256:nodeD"}[g.intN(4, "node")]
}

func (g *logGenerator) randomIdentity() id.Identity {
	if g.mix == mixLimits && !g.oneIn(5) {
		return []id.Identity{alice, alice, alice, bob}[g.intN(4, "busy user")]
	}
	return []id.Identity{alice, bob, "SHA256:carol", "SHA256:dave", "SHA256:eve", id.Guest("1"), id.Guest("2")}[g.intN(7, "who")]
}

// randomIncarnation returns a random incarnation, which is usually live.
func (g *logGenerator) randomIncarnation() id.Incarnation {
	if live := g.s.Lease().Incarnations(); len(live) > 0 && !g.oneIn(8) {
		return live[g.intN(len(live), "live")].ID
	}
	return id.Incarnation(g.intN(len(g.registrations)+2, "incarnation"))
}

// randomSession returns a random session ID, usually of an existing session of the given incarnation.
func (g *logGenerator) randomSession(from id.Incarnation) id.Session {
	if g.oneIn(30) {
		from = g.randomIncarnation()
	}
	if all := g.s.Lease().Sessions(); !g.oneIn(4) {
		all = slices.DeleteFunc(all, func(s lease.Session) bool { return s.ID.Incarnation != from })
		if len(all) > 0 {
			return all[g.intN(len(all), "there")].ID
		}
	}
	return sessionID(from, uint64((1 + g.intN(6, "session"))))
}

// numberedNick returns the n-th test nickname. Nicknames with nearby numbers look alike.
func numberedNick(n int) lease.Nick {
	skeleton := func(i int) string { return fmt.Sprint("s", i) }
	return lease.Nick{
		Display: fmt.Sprint("Nick", n), Key: fmt.Sprint("nick", n),
		Skeletons: [2]string{skeleton(n / 2), skeleton(10 + n/3)},
	}
}

func (g *logGenerator) randomNick() lease.Nick { return numberedNick(g.intN(10, "nick")) }

func (g *logGenerator) randomToken(s id.Session) id.Token {
	if row, ok := g.s.Lease().Session(s); ok && !g.oneIn(8) {
		return g.s.Lease().Nick(row.Nick).Token
	}
	return id.Token(g.intN(10, "token"))
}

func (g *logGenerator) randomRoom() string {
	if g.mix == mixMessages && !g.oneIn(4) {
		return "#lobby"
	}
	return []string{"#lobby", "#r1", "#r2", "#r3", "#BAD", ""}[g.intN(6, "room")]
}

// roomSkeletons returns the skeletons of a test room's name. The rooms #r1 and #r3 look alike.
func roomSkeletons(name string) [2]string {
	if name == "#r1" || name == "#r3" {
		return [2]string{name, "#r1 or #r3"}
	}
	return [2]string{name, name}
}

// randomJoin returns a Join command, which occasionally lacks its skeletons.
func (g *logGenerator) randomJoin(s id.Session, token id.Token, name string) Join {
	if g.oneIn(40) {
		return Join{Session: s, Token: token, Room: name}
	}
	return Join{s, token, name, roomSkeletons(name)}
}

func (g *logGenerator) randomReadPositions() []Position {
	if !g.oneIn(3) {
		return nil
	}
	at := g.s.Applied() - min(g.s.Applied(), id.Index(g.intN(6, "behind")))
	place := g.randomRoom()
	if g.oneIn(2) {
		place = "@" + string(alice) + "|" + string(bob)
	}
	return []Position{{uint64((1 + g.intN(6, "reader"))), place, id.Event{Index: at, Sub: 1}}}
}

func (g *logGenerator) randomSettingCommand() SetSetting {
	sec := func(lo, hi int) int64 { return int64((lo + g.intN(hi-lo+1, "s"))) * int64(id.Second) }
	count := func(lo, hi int) int64 { return int64((lo + g.intN(hi-lo+1, "n"))) }
	names := []setting.Name{
		setting.LeaseTTL, setting.LeaseGrace, setting.KeepaliveMisses, setting.LimitNames, setting.LimitSessions,
		setting.LimitAllNames, setting.LimitAllSessions, setting.LimitPeople, setting.LimitRooms, setting.LimitAllRooms,
		setting.LimitRoomMessages, setting.LimitAllMessages, setting.LimitTokens, setting.LimitMembers, setting.RegistrationTTL,
		setting.LimitTrail, setting.LimitNameTrail, setting.LimitInvitations, setting.LimitRoomOps, setting.LimitRoomBans,
		setting.LimitBans, setting.LimitAllowed, setting.Allowlist, setting.LimitIgnored,
		setting.LimitKeys, setting.LimitAllKeys, setting.Guests, setting.LimitGuests, setting.LimitPeopleBytes, "bad",
	}
	if g.s.Level() >= 3 && g.oneIn(20) {
		return SetSetting{setting.RegistrationAuto, count(0, 1), g.randomIdentity()}
	}
	if g.s.Level() >= 4 && g.oneIn(20) {
		return SetSetting{setting.Forget, count(0, 1), g.randomIdentity()}
	}
	name := names[g.intN(len(names), "setting")]
	value := count(1, 25)
	switch name {
	case setting.LeaseTTL:
		value = sec(2, 15)
	case setting.LeaseGrace:
		value = sec(0, 20)
	case setting.LimitAllMessages, setting.LimitTrail:
		value = count(99, 110)
	case setting.LimitPeopleBytes:
		value = count(16, 40) << 10
	case setting.Guests:
		value = count(0, 3)
	case setting.RegistrationTTL:
		value = int64(id.Hour)
	case setting.Allowlist:
		value = count(0, 1) * count(0, 1) * count(0, 1) // the setting is usually off
	}
	return SetSetting{name, value, g.randomIdentity()}
}

// randomAttach returns a random Attach command, usually with a key that belongs to its identity.
func (g *logGenerator) randomAttach(from id.Incarnation) Attach {
	a := Attach{Session: sessionID(from, uint64(1+g.intN(9, "new"))), Identity: g.randomIdentity(), Nick: g.randomNick()}
	if g.oneIn(3) {
		a.By = g.randomIdentity().First()
		if moved := g.s.Keys().Moved(); len(moved) > 0 && !g.oneIn(3) {
			a.By = moved[g.intN(len(moved), "moved")].Print
		}
		if owner, _ := g.s.Keys().Who(a.By); !g.oneIn(6) {
			a.Identity = owner
		}
	}
	if g.s.Level() > 1 && g.oneIn(6) {
		a.For = ForCommand
	}
	if g.s.Level() > 2 && g.oneIn(3) {
		a.For = []Purpose{ForBot, ForBot, ForPipe}[g.intN(3, "program")]
	}
	return a
}

// randomUserKey returns a random key, which usually belongs to the session's user.
func (g *logGenerator) randomUserKey(s id.Session) id.Fingerprint {
	if row, ok := g.s.Lease().Session(s); ok && !g.oneIn(4) {
		if keys := g.s.Keys().OfUser(row.Identity); len(keys) > 0 {
			return keys[g.intN(len(keys), "key")].Print
		}
	}
	return g.randomIdentity().First()
}

// avoidExpiredProof changes a proof if it belongs to a code that has expired and waits for a Tick. From level 2 on,
// OpenCode would store that proof twice. Nodes do not repeat a proof, because they draw each code from 59 random bits.
func (g *logGenerator) avoidExpiredProof(proof keyring.Proof) keyring.Proof {
	for g.s.Level() > 1 {
		code, open := g.s.Keys().Code(proof, max(g.now, g.s.Time()))
		if open || code.Who == "" {
			break
		}
		proof[1]++
	}
	return proof
}

// randomKeyCommand returns a random OpenCode, AddKey or RemoveKey command. It usually selects a pending code or a
// previously added key.
func (g *logGenerator) randomKeyCommand(s id.Session) Command {
	proof := keyring.Proof{byte(1 + g.intN(3, "code"))}
	switch g.intN(7, "of keys") {
	case 0, 1:
		return OpenCode{s, g.randomToken(s), g.avoidExpiredProof(proof)}
	case 2, 3, 4:
		for n := byte(1); n <= 3 && !g.oneIn(4); n++ {
			if _, open := g.s.Keys().Code(keyring.Proof{n}, g.s.Time()); open {
				proof = keyring.Proof{n}
			}
		}
		return AddKey{g.randomIdentity().First(), proof}
	}
	if moved := g.s.Keys().Moved(); len(moved) > 0 && !g.oneIn(3) {
		k := moved[g.intN(len(moved), "moved")]
		for _, sid := range g.s.Lease().SessionsOf(k.Who) {
			if sid.Incarnation == s.Incarnation {
				return RemoveKey{sid, g.randomToken(sid), k.Print}
			}
		}
	}
	return RemoveKey{s, g.randomToken(s), g.randomUserKey(s)}
}

// randomCommand returns a random command for the stream of the given incarnation.
func (g *logGenerator) randomCommand(from id.Incarnation) Command {
	if g.mix == mixLimits && g.oneIn(2) {
		return g.randomClaim(from)
	}
	if g.s.Level() >= 8 && g.oneIn(10) {
		return g.randomTapCommand(from)
	}
	if g.s.Level() >= 3 && g.oneIn(16) {
		return g.randomErasureCommand(g.randomSession(from))
	}
	if g.s.Level() >= 4 && (g.oneIn(16) || g.mix == mixLimits && g.oneIn(8)) {
		return g.randomLevel4Command()
	}
	if g.s.Level() >= 5 && (g.mix == mixAll || g.mix == mixModeration) && g.oneIn(12) {
		return defaultRoomCommand(g.randomRoom(), !g.oneIn(3))
	}
	if g.mix == mixModeration && !g.oneIn(8) {
		return g.randomOnlineUserCommand(from)
	}
	if g.s.Level() > 1 && g.oneIn(8) {
		return g.randomLevel2Command(from)
	}
	s := g.randomSession(from)
	kinds := 62
	if g.mix.isModelled() {
		kinds = 26
	}
	if g.oneIn(12) || g.mix == mixKeys && g.oneIn(2) {
		return g.randomKeyCommand(s)
	}
	k := g.intN(kinds, "kind")
	if g.mix == mixMessages && !g.oneIn(3) {
		k = []int{32, 32, 32, 56, 60}[g.intN(5, "talks")]
		if g.oneIn(3) {
			return g.randomModerationCommand(s)
		}
	}
	switch k {
	case 24:
		return RenameNick{g.randomNick().Key, g.randomNick(), g.randomIdentity()}
	case 25:
		if g.oneIn(2) {
			return Unban{ban.Out, string(g.randomIdentity()), alice}
		}
		return Ban{ban.Out, string(g.randomIdentity()), id.Duration(g.intN(3, "for")) * 5 * id.Second, "why", bob}
	}
	if k > 25 {
		k -= 2
	}
	switch {
	case k < 11:
		return g.randomAttach(from)
	case k < 13:
		return Claim{s, g.randomNick()}
	case k < 15:
		return Release{Session: s, Reads: g.randomReadPositions()}
	case k < 18:
		d := Detach{Session: s, Reads: g.randomReadPositions()}
		if g.s.Level() > 1 {
			d.How = []EndReason{LinkLost, SaidBye, Finished}[g.intN(3, "how")]
		}
		return d
	case k == 18:
		return Kick{g.randomSession(g.randomIncarnation()), g.randomIdentity()}
	case k == 19:
		return FreeNick{g.randomNick().Key, g.randomIdentity()}
	case k == 20:
		return KeepNick{s, g.randomToken(s), !g.oneIn(3)}
	case k == 21:
		return ReleaseUnusedNick{s, g.randomToken(s), g.randomNick().Key}
	case k == 22:
		return ReserveNick{g.randomNick(), g.randomIdentity(), alice}
	case k == 23:
		return SetKept{g.randomNick().Key, g.oneIn(2), bob}
	case k < 31:
		p := Post{Session: s, Token: g.randomToken(s), Room: g.randomRoom(), Text: "text"}
		if g.s.Level() >= 3 && g.oneIn(4) {
			p.Form = []Form{Here, Here | Call}[g.intN(2, "call")]
		}
		if last := g.s.history.Last(p.Room, 3); g.s.Level() >= 3 && len(last) > 0 && g.oneIn(4) {
			p.ReplyTo = last[0].ID
		}
		if p.Room == "" {
			p.To = g.randomNick().Key
		}
		if g.oneIn(3) {
			p.IdempotencyKey = fmt.Sprint(g.intN(6, "line"))
		}
		return p
	case k < 33:
		return g.randomJoin(s, g.randomToken(s), g.randomRoom())
	case k < 34:
		return Part{s, g.randomToken(s), g.randomRoom()}
	case k == 34:
		return g.randomModerationCommand(s)
	case k < 39:
		if g.oneIn(6) {
			return SetMotd{[]string{"", "one", "another"}[g.intN(3, "motd")], g.randomIdentity()}
		}
		return g.randomSettingCommand()
	case k == 39:
		return AddOperator{g.randomIdentity(), "note", alice}
	case k == 40:
		return RemoveOperator{g.randomIdentity()}
	case k == 41:
		return MakeToken{ID: fmt.Sprint(g.intN(4, "id")), Role: member.Role(g.intN(4, "role")), TTL: id.Minute}
	case k == 42 && g.s.Level() >= 3 && g.oneIn(2):
		n := g.randomNode()
		return []Command{
			SetSecret{Fingerprint: []string{"", "f", "f", "g"}[g.intN(4, "secret")], First: g.oneIn(2)}, PermitNode{"name" + string(n)},
			AdmitMember{"f", g.randomNode(), "name" + string(n), "p" + string(n), "s", g.randomNode()},
		}[g.intN(3, "of the secret")]
	case k == 42:
		return RevokeToken{fmt.Sprint(g.intN(4, "id"))}
	case k == 43:
		n := g.randomNode()
		return AddMember{fmt.Sprint(g.intN(4, "id")), n, "name" + string(n), "p", "s"}
	case k == 44:
		return SetRole{g.randomNode(), member.Role(g.intN(4, "role"))}
	case k >= 54:
		return g.randomEditOrReaction(s, k)
	case k >= 46:
		return g.randomProfileCommand(s, k)
	}
	if g.oneIn(4) {
		return RemoveMember{g.randomNode()}
	}
	return RevokeToken{"t"}
}

func (g *logGenerator) randomKeyRemoval(who id.Identity, key id.Fingerprint) Command {
	switch {
	case g.s.Level() < 6 || g.oneIn(3):
		return RevokeKey{who, key, alice}
	case g.oneIn(2):
		return RetireKey{who, key, g.oneIn(2), alice}
	}
	return DisownKey{who, key, alice}
}

// randomLevel2Command returns a random command that requires level 2 or higher.
func (g *logGenerator) randomLevel2Command(from id.Incarnation) Command {
	if g.mix == mixKeys || g.oneIn(4) {
		if who, key := g.randomIdentity(), g.randomIdentity().First(); g.oneIn(2) {
			return AssignKey{who, key, alice}
		} else if keys := g.s.Keys().OfUser(who); len(keys) > 1 && !g.oneIn(4) {
			return g.randomKeyRemoval(who, keys[g.intN(len(keys), "key")].Print)
		} else {
			return g.randomKeyRemoval(who, key)
		}
	}
	if g.oneIn(3) {
		return g.randomBotCommand(g.randomSession(from))
	}
	if g.oneIn(2) {
		return g.randomAdminCommand(g.randomSession(from))
	}
	if s := g.randomSession(from); g.oneIn(2) {
		if d, has := g.s.Drafts().NewestOf(g.randomIdentity()); has && g.oneIn(2) {
			return TakeDraft{s, g.randomToken(s), d.Kept}
		}
		return KeepDraft{s, g.randomToken(s), draft.Text{Place: g.randomRoom(), Lines: make([]string, g.intN(3, "lines"))}}
	}
	acts := g.s.AuditLog().Entries()
	if g.oneIn(2) || len(acts) == 0 {
		return BeginAuditEntry{g.randomIdentity(), "192.0.2.7", uint32(g.intN(3, "uid")), "root", "motd clear"}
	}
	return EndAuditEntry{acts[g.intN(len(acts), "act")].ID, audit.Result{Exit: byte(g.intN(5, "exit"))}}
}

// randomAdminCommand returns a random administrative command, such as one that blocks a nickname, clears messages or
// restricts a room. It may also return an Attach that carries a client address.
func (g *logGenerator) randomAdminCommand(s id.Session) Command {
	if g.s.Level() >= 3 && g.oneIn(5) {
		return g.randomRetentionCommand(s)
	}
	switch g.intN(6, "of order") {
	case 0:
		return RefuseNick{g.randomNick(), alice}
	case 1:
		if g.s.Level() >= 3 && g.oneIn(2) {
			return LearnHostKey{g.randomIdentity().First(), id.Fingerprint(fmt.Sprint("SHA256:h", g.intN(2, "host key"))), "n1"}
		}
		return PermitNick{g.randomNick().Key, alice}
	case 2:
		if g.s.Level() >= 3 && g.oneIn(2) {
			return SetNotify{s, g.randomToken(s), g.randomRoom(), profile.Notify(g.intN(4, "level"))}
		}
		return Clear{g.randomRoom(), g.randomIdentity(), alice, 0}
	case 3:
		if g.s.Level() >= 3 && g.oneIn(2) {
			return PartSafely{s, g.randomToken(s), g.randomRoom()}
		}
		return RoomClear{s, g.randomToken(s), g.randomRoom(), g.randomIdentity(), 0}
	case 4:
		if g.s.Level() >= 3 && g.oneIn(2) {
			return SetReadOnly{s, g.randomToken(s), g.randomRoom(), !g.oneIn(3)}
		}
		return SetRegistered{s, g.randomToken(s), g.randomRoom(), !g.oneIn(3)}
	}
	a := g.randomAttach(s.Incarnation)
	a.Address = fmt.Sprint("192.0.2.", g.intN(3, "address"))
	return a
}

// randomRetentionCommand returns a random command that sets a room's retention period or expires messages.
func (g *logGenerator) randomRetentionCommand(s id.Session) Command {
	keeps := []id.Duration{0, -1, id.Second, id.Hour}[g.intN(4, "keeps")]
	switch g.intN(4, "of retention") {
	case 0:
		return RoomRetain{s, g.randomToken(s), g.randomRoom(), keeps}
	case 1:
		return Retain{g.randomRoom(), keeps, ""}
	}
	f := Watermark{Place: g.randomRoom(), Through: id.Event{Index: id.Index(g.intN(int(g.s.Applied())+2, "through")), Sub: 1}}
	if r, _ := g.s.Rooms().Room(f.Place); g.oneIn(2) {
		f.Retention, f.Made = r.Retention, r.Made
	}
	return Expire{g.s.Retention(), []Watermark{f}}
}

// randomBotCommand returns a random MarkBot, SetBot or CallBot command.
func (g *logGenerator) randomBotCommand(s id.Session) Command {
	offers := []bot.Command{{Name: "remind"}, {Name: "poll"}}
	switch g.intN(4, "of bots") {
	case 0:
		return MarkBot{g.randomIdentity(), !g.oneIn(3), alice}
	case 1:
		return SetBot{s, g.randomToken(s), !g.oneIn(3), offers[:g.intN(3, "offers")]}
	}
	return CallBot{s, g.randomToken(s), g.randomRoom(), g.randomIdentity(), offers[g.intN(2, "name")].Name, "5m tea"}
}

// randomProfileCommand returns a random command that changes a user's profile or presence.
func (g *logGenerator) randomProfileCommand(s id.Session, k int) Command {
	switch {
	case k < 49 && g.s.Level() >= 5 && g.oneIn(3):
		return SetPush{s, g.randomToken(s), []string{profile.On, profile.Text, profile.Off}[g.intN(3, "value")], s.Short()}
	case k < 49 && g.s.Level() >= 3 && g.oneIn(3):
		return SetOwn{s, g.randomToken(s), profile.Private, []string{"", profile.Registered, profile.Known}[g.intN(3, "value")]}
	case k < 49:
		d := profile.Definitions()[g.intN(len(profile.Definitions()), "name")]
		return SetOwn{s, g.randomToken(s), d.Name, []string{"", "on", "off", "mentions", "text"}[g.intN(5, "value")]}
	case k < 51:
		return SetIgnored{s, g.randomToken(s), g.randomIdentity(), !g.oneIn(3)}
	case k == 51:
		return SetAway{s, g.randomToken(s), !g.oneIn(3), "lunch"}
	}
	return SetIdle{s, !g.oneIn(3), id.Duration(g.intN(20, "for")) * id.Second}
}

// randomEditOrReaction returns a random Amend or React command, usually for one of the user's own messages.
func (g *logGenerator) randomEditOrReaction(s id.Session, k int) Command {
	row, _ := g.s.Lease().Session(s)
	place := g.randomRoom()
	if g.oneIn(4) {
		place = "@" + string(alice) + "|" + string(bob)
	}
	of := id.Event{Index: id.Index(g.intN(9, "index")), Sub: 1}
	for _, m := range g.s.History().Last(place, 6) {
		if m.From == row.Identity || g.oneIn(6) {
			of = m.ID
		}
	}
	if k < 57 {
		return Amend{s, g.randomToken(s), place, of, []string{"", "amended", "amended again"}[g.intN(3, "text")]}
	}
	return React{s, g.randomToken(s), place, of, fmt.Sprint("r", g.intN(10, "reaction")), !g.oneIn(3)}
}

// randomModerationCommand returns a random command that manages a room, a ban, a mute or the allowlist.
func (g *logGenerator) randomModerationCommand(s id.Session) Command {
	token, room, who := g.randomToken(s), []string{"#r1", "#r2", "#lobby"}[g.intN(3, "room")], g.randomIdentity()
	if row, ok := g.s.Lease().Session(s); ok && !g.oneIn(4) { // usually select a room that the user is in
		if of := g.s.Rooms().OfUser(row.Identity); len(of) > 0 {
			room = of[g.intN(len(of), "of")]
		}
	}
	if in := g.s.Rooms().Members(room); len(in) > 0 && !g.oneIn(3) { // usually target a member of that room
		who = in[g.intN(len(in), "in")]
	}
	what := []ban.Kind{0, ban.Out, ban.Mute, ban.Mute, ban.Mute, 3}[g.intN(6, "what")]
	duration := id.Duration(g.intN(4, "for")-1) * 3 * id.Second
	switch g.intN(16, "ruling") {
	case 0:
		return SetTopic{s, token, room, fmt.Sprint("topic", g.intN(3, "topic"))}
	case 1:
		return SetPrivate{s, token, room, !g.oneIn(3)}
	case 2:
		return SetSlow{s, token, room, duration}
	case 3, 4:
		return Invite{s, token, room, who}
	case 5, 6:
		return RoomOperator{s, token, room, who, !g.oneIn(3)}
	case 7:
		return RoomKick{s, token, room, who, "why"}
	case 8, 9:
		return RoomBan{s, token, room, what, who, duration, "why"}
	case 10:
		return RoomUnban{s, token, room, what, who}
	case 12, 13, 14:
		return g.randomJoin(s, token, []string{"#r1", "#r2"}[g.intN(2, "into")])
	case 11:
		if g.oneIn(2) {
			return Unban{what, g.randomBanSubject(), who}
		}
		return Ban{what, g.randomBanSubject(), duration, "why", who}
	}
	if g.oneIn(2) {
		return Disallow{who, alice}
	}
	return Allow{who, fmt.Sprint(g.intN(2, "note")), alice}
}

// randomOnlineUserCommand returns a random command from a logged-in user. The command usually has a valid fencing
// token and targets one of the user's rooms. This bias is needed because fully random commands would rarely come from
// a room operator.
func (g *logGenerator) randomOnlineUserCommand(from id.Incarnation) Command {
	online := slices.DeleteFunc(g.s.Lease().Sessions(), func(s lease.Session) bool { return s.ID.Incarnation != from })
	if len(online) < 3 && !g.oneIn(3) || len(online) == 0 {
		n := g.intN(5, "comes")
		who := []id.Identity{alice, bob, "SHA256:carol", "SHA256:dave", id.Guest("1")}[n]
		return Attach{Session: sessionID(from, uint64(1+g.intN(6, "session"))), Identity: who, Nick: numberedNick(2 * n)}
	}
	row := online[g.intN(len(online), "here")]
	s, token, of := row.ID, g.s.Lease().Nick(row.Nick).Token, g.s.Rooms().OfUser(row.Identity)
	switch k := g.intN(16, "among people"); {
	case len(of) < 2 && k < 4:
		return g.randomJoin(s, token, []string{"#r1", "#r2", "#r3"}[g.intN(3, "into")])
	case k < 8 && len(of) > 0:
		return Post{Session: s, Token: token, Room: of[g.intN(len(of), "of")], Text: "text"}
	}
	return g.randomModerationCommand(s)
}

func (g *logGenerator) randomBanSubject() string {
	return []string{string(g.randomIdentity()), "192.0.2.0/24", "2001:db8::/32", "a|b", ""}[g.intN(5, "subject")]
}

// randomUnsequencedCommand returns a random command of a kind that bypasses streams.
func (g *logGenerator) randomUnsequencedCommand() Command {
	if g.mix == mixLimits {
		if r, ok := g.restartEndedNode(); ok {
			return r
		}
		if g.oneIn(4) {
			return Tick{}
		}
	}
	if g.mix == mixElections && !g.oneIn(3) {
		return []Command{LeaderStart{nodeA}, Tick{}}[g.intN(2, "leads")]
	}
	switch k := g.intN(24, "outside"); {
	case k < 4:
		return Tick{}
	case k < 15:
		i, _ := g.s.Lease().Incarnation(g.randomIncarnation())
		return Renew{Incarnation: i.ID, Counter: i.Counter + uint64(g.intN(4, "counter")), Reads: g.randomReadPositions()}
	case k < 17:
		return LeaderStart{g.randomNode()}
	case k < 18:
		return Exit{g.randomIncarnation()}
	case k < 19:
		return Bootstrap{fmt.Sprint("c", k), g.randomNode(), "n1", "p", "s", 0}
	}
	if len(g.registrations) > 0 && g.oneIn(4) {
		return g.registrations[g.intN(len(g.registrations), "again")] // a delayed duplicate
	}
	r := Register{Node: g.randomNode(), Incarnation: id.Incarnation(len(g.registrations) + 1), Version: g.s.Level()}
	if g.oneIn(12) {
		r.Incarnation = g.randomIncarnation()
		r.Replaces = r.Incarnation
	} else if m, ok := g.s.Members().Member(r.Node); ok && !g.oneIn(5) {
		r.Replaces = m.Incarnation
	}
	g.registrations = append(g.registrations, r)
	return r
}

// randomProposal returns a random proposal, which occasionally has a wrong sequence number.
func (g *logGenerator) randomProposal() Proposal {
	if g.oneIn(4) && (g.mix != mixModeration || g.oneIn(4)) {
		return Proposal{From: g.randomIncarnation(), Command: g.randomUnsequencedCommand()}
	}
	from := g.randomIncarnation()
	if _, ok := g.next[from]; !ok {
		g.next[from], _ = g.s.Streams().Last(from)
	}
	n := g.next[from] + 1
	switch g.intN(12, "place") {
	case 0:
		n = max(1, n-1) // a duplicate sequence number
	case 1:
		n += 1 + uint64(g.intN(4, "gap"))
	default:
		g.next[from] = n
	}
	return Proposal{From: from, Number: n, Command: g.randomCommand(from)}
}

// randomEntry returns a random log entry and the Raft term in which it is appended.
func (g *logGenerator) randomEntry() (term uint64, data []byte, ps []Proposal, stamp Stamp) {
	g.next = map[id.Incarnation]uint64{}
	timeSteps := []int64{0, 0, 0, 1, 1, 1000, 1000, 100_000, 500_000, 500_000, 1_000_000, 2_000_000, 10_000_000}
	switch g.mix {
	case mixMessages, mixKeys:
		timeSteps = timeSteps[:8]
	case mixModeration:
		timeSteps = timeSteps[:10]
	case mixElections:
		timeSteps = timeSteps[8:12]
	}
	g.now = g.now.Add(id.Duration(timeSteps[g.intN(len(timeSteps), "passes")]))
	if g.mix == mixLimits && g.oneIn(40) {
		g.now = g.now.Add(id.Hour) // reservations expire
	}
	if due, ok := g.s.Due(); ok && due > g.now && due < g.now.Add(20*id.Second) && g.mix != mixMessages && g.oneIn(10) {
		g.now = due - id.Time(g.intN(2, "just before"))
	}
	stamp = Stamp{Term: g.term, Now: g.now, Wall: id.Wall(g.intN(1001, "wall"))}
	switch g.intN(12, "stamp") {
	case 0:
		stamp.Now -= 2_000_000
	case 1:
		stamp.Term--
	case 2:
		g.term++ // a new leader appends an entry that the previous leader stamped
	}
	stamp.Check = g.s.Check()
	for range g.intN(5, "commands") {
		ps = append(ps, g.randomProposal())
	}
	var body []byte
	for _, p := range ps {
		body = p.Encode(body)
	}
	return g.term, EncodeEntry(nil, stamp, len(ps), body), ps, stamp
}

// newLogGenerator returns a generator that continues from the harness's state, which already has live nodes.
func newLogGenerator(draw func(string) uint64, st *harness) *logGenerator {
	return &logGenerator{draw: draw, s: st.s, term: st.term}
}
