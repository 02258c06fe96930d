package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// countScannedRows runs f and returns the number of rows that it iterated over, across all tables.
func (s *State) countScannedRows(f func()) (n int) {
	watch := func(n *int) {
		for _, t := range s.tables() {
			for _, p := range t.parts {
				if p.Watch != nil {
					p.Watch(n)
				}
			}
		}
	}
	watch(&n)
	f()
	watch(nil)
	return n
}

// Commands must not scan a table that grows with the number of users, because the scan would block the state machine
// on every node.
func TestCommandsDoNotScanLargeTables(t *testing.T) {
	long.SkipIfShort(t, "it fills a large state")
	t.Parallel()
	t.Run("level 1", func(t *testing.T) { checkCommandsScanFewRows(newHarnessFoundedAt(t, 1), incA) })
	t.Run("newest level", func(t *testing.T) { checkCommandsScanFewRows(newUpgradedHarness(t), incA+200) })
}

func checkCommandsScanFewRows(st *harness, inc id.Incarnation) {
	const users = 1500
	t := st.t
	who := func(i int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%04d", i)) }
	name := func(i int) lease.Nick { return nick(fmt.Sprintf("n%04d", i)) }
	s := func(i int) id.Session { return sessionID(inc, uint64(i+1)) }
	token := func(i int) id.Token { return st.s.Lease().Nick(name(i).Key).Token }
	applyForAllUsers := func(c func(i int) Command) {
		for from := 0; from < users; from += 100 {
			var ps []Proposal
			for i := range 100 {
				ps = append(ps, st.nextProposal(inc, c(from+i)))
			}
			for i, a := range st.applyEntry(ps...).Answers {
				if a.Code != OK {
					t.Fatalf("%T of %d was answered %q", ps[i].Command, from+i, a.Code)
				}
			}
		}
	}
	applyForAllUsers(func(i int) Command { return Attach{Session: s(i), Identity: who(i), Nick: name(i)} })
	applyForAllUsers(func(i int) Command { return joinCommand(s(i), token(i), "#r") })
	applyForAllUsers(func(i int) Command { return OpenCode{s(i), token(i), keyring.Proof{byte(i), byte(i >> 8), 1}} })
	applyForAllUsers(func(i int) Command { return Ban{ban.Out, string(who(users + 1 + i)), id.Minute, "why", ""} })
	applyForAllUsers(func(i int) Command {
		return Post{Session: s(i), Token: token(i), To: name((i + 1) % users).Key, Text: "x"}
	})
	st.mustApply(inc, SetSetting{setting.LimitPeople, users, ""})
	st.mustApply(inc, SetSetting{setting.LimitAllMessages, 100, ""})

	for _, c := range []Command{
		Part{s(0), token(0), "#r"}, // the room's only operator leaves, so a successor is selected
		OpenCode{s(1), token(1), keyring.Proof{2}},
		Post{Session: s(2), Token: token(2), To: name(7).Key, Text: "x"},
		Post{Session: s(1), Token: token(1), Room: "#r", Text: "@here", Form: Here},
		Release{Session: s(3)},
		Attach{Session: s(users), Identity: who(users), Nick: name(users)}, // exceeds the user limit, so the user who left is evicted
		Claim{s(4), nick("renamed")},
		Kick{Session: s(5)},
		Tick{},
	} {
		p := Proposal{Command: c}
		if c.Kind() != KindTick {
			p = st.nextProposal(inc, c)
		}
		st.index++
		st.advanceTime(id.Second)
		e := EncodeEntry(nil, Stamp{Term: 1, Now: st.now}, 1, p.Encode(nil))
		if n := st.s.countScannedRows(func() {
			out, err := st.s.Apply(st.index, 1, e)
			if err != nil || out.Answers[0].Code != OK {
				t.Fatalf("Apply(%T) returned %v and the answers %+v, want OK", c, err, out.Answers)
			}
			st.s.Due()
			st.s.NeedsTimestamps()
		}); n > 20 {
			t.Errorf("%T visited %d rows", c, n)
		}
	}
	if _, known := st.s.Users().Get(who(3)); known {
		t.Error("the user who left is still remembered")
	}
}
