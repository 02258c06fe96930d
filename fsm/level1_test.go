package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// hashOfLevel1 is the hash that release 0.1.0 computes for the test logs. A code change that alters it would halt
// existing clusters.
const hashOfLevel1 = "b3279404ad5db3893fb89941a47e6a46967109b3aa7ba58dc24b01b0aa55f4ee"

// At level 1, every entry must have the same effect as in release 0.1.0. The logs repeatedly reach the limits on
// users, messages and ownership changes. The rolling hash covers answers, events and rows.
func TestLevel1ReplayHashIsStable(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum := sha256.New()
	for seed := range uint64(60) {
		workload := &level1Workload{harness: newHarnessFoundedAt(t, 1).allowGuests(), rand: rand.New(rand.NewPCG(seed, 7)), inc: incA}
		for name, v := range map[setting.Name]int64{
			setting.LimitPeople: 15, setting.LimitAllMessages: 100, setting.LimitRoomMessages: 20, setting.LimitRoomBytes: 4 << 10,
			setting.LimitTrail: 100, setting.LimitNameTrail: 5, setting.LimitAllKeys: 30,
		} {
			workload.s.setting.Set(&workload.s.turn, setting.Row{Name: name, Value: v}) // map order does not matter, because these changes bypass the log
		}
		for range 300 {
			workload.applyRandomEntry()
		}
		if err := workload.s.Invariants(); err != nil {
			t.Fatal(err)
		}
		sum.Write(binary.BigEndian.AppendUint64(nil, workload.s.Check().Hash))
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel1 {
		t.Errorf("the hash is %s, in release 0.1.0 it was %s", got, hashOfLevel1)
	}
}

// level1Workload generates and applies a pseudo-random level 1 log in which users log in, chat and leave. It must not
// share code with other command generators, because its logs must never change.
type level1Workload struct {
	*harness
	rand   *rand.Rand
	inc    id.Incarnation
	logins uint64
}

func (w *level1Workload) oneIn(of int) bool { return w.rand.IntN(of) == 0 }

func (w *level1Workload) randomIdentity() id.Identity {
	n := w.rand.IntN(42)
	if n >= 40 {
		return id.Guest(fmt.Sprint(n))
	}
	return id.Identity(fmt.Sprintf("SHA256:%02d", n))
}

func (w *level1Workload) randomRoom() string {
	return []string{room.Lobby, "#a", "#b", "#c"}[w.rand.IntN(4)]
}

func (w *level1Workload) applyRandomEntry() {
	var body []byte
	n := 1 + w.rand.IntN(6)
	w.now = w.now.Add(id.Duration(w.rand.IntN(4)) * id.Second)
	if w.oneIn(30) {
		w.now = w.now.Add(20 * id.Minute)
	}
	for range n {
		body = w.nextProposal(w.inc, w.randomLevel1Command()).Encode(body)
	}
	body = sampleProposal(Tick{}).Encode(body)
	w.index++
	if _, err := w.s.Apply(w.index, 1, EncodeEntry(nil, Stamp{Term: 1, Now: w.now, Wall: id.Wall(w.now)}, n+1, body)); err != nil {
		w.t.Fatal(err)
	}
	if !w.s.Lease().Live(w.inc) {
		m, _ := w.s.Members().Member(nodeA)
		w.inc = m.Incarnation + 1
		w.mustApply(0, Register{Node: nodeA, Incarnation: w.inc, Replaces: m.Incarnation, Version: 1})
	}
}

func (w *level1Workload) randomLevel1Command() Command {
	all := w.s.Lease().Sessions()
	if len(all) < 6 || w.oneIn(4) {
		who := w.randomIdentity()
		w.logins++
		name := fmt.Sprint(who, w.rand.IntN(2))
		return Attach{Session: sessionID(w.inc, w.logins), Identity: who, Nick: lease.Nick{Display: name, Key: name, Skeletons: [2]string{name, name}}}
	}
	row := all[w.rand.IntN(len(all))]
	s, token, other := row.ID, w.s.Lease().Nick(row.Nick).Token, all[w.rand.IntN(len(all))]
	switch w.rand.IntN(24) {
	case 0, 1, 2:
		return Release{Session: s}
	case 3, 4:
		return Detach{Session: s}
	case 5, 6:
		return joinCommand(s, token, w.randomRoom())
	case 7:
		return Part{s, token, w.randomRoom()}
	case 8:
		return RoomBan{s, token, w.randomRoom(), ban.Kind(1 + w.rand.IntN(2)), other.Identity, id.Duration(w.rand.IntN(3)) * id.Second, "why"}
	case 9:
		return Ban{ban.Mute, string(other.Identity), id.Duration(1+w.rand.IntN(5)) * id.Second, "why", ""}
	case 10:
		return OpenCode{s, token, keyring.Proof{byte(1 + w.rand.IntN(3))}}
	case 11:
		return AddKey{id.Fingerprint(fmt.Sprintf("SHA256:key%d", w.rand.IntN(9))), keyring.Proof{byte(1 + w.rand.IntN(3))}}
	case 12:
		return KeepNick{s, token, w.oneIn(2)}
	case 13:
		return SetIgnored{s, token, w.randomIdentity(), !w.oneIn(3)}
	case 14:
		return SetOwn{s, token, profile.Bio, []string{"", "a", "b"}[w.rand.IntN(3)]}
	case 15:
		return Invite{s, token, w.randomRoom(), other.Identity}
	case 16:
		place := w.randomRoom()
		if messages := w.s.History().Last(place, 5); len(messages) > 0 {
			if w.oneIn(2) {
				return Amend{s, token, place, messages[0].ID, "again"}
			}
			return React{s, token, place, messages[0].ID, "+1", true}
		}
	case 17, 18, 19:
		return Post{Session: s, Token: token, To: other.Nick, Text: fmt.Sprintf("%0*d", 1+w.rand.IntN(300), 0)}
	case 20:
		if w.oneIn(10) {
			return SetAway{s, token, true, "away"}
		}
	}
	return Post{Session: s, Token: token, Room: w.randomRoom(), Text: fmt.Sprintf("%0*d", 1+w.rand.IntN(900), 0), IdempotencyKey: fmt.Sprint(w.rand.IntN(9))}
}
