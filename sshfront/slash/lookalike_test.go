package slash_test

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/text/nick"
)

const (
	alice   = id.Identity("SHA256:alice")
	mallory = id.Identity("SHA256:mallory")
	inc     = id.Incarnation(7)
)

// testState is a state machine with one live node.
type testState struct {
	t     *testing.T
	s     *fsm.State
	index id.Index
	next  uint64
}

func newTestState(t *testing.T) *testState {
	h := &testState{t: t, s: fsm.New()}
	h.apply(fsm.Proposal{Command: fsm.Bootstrap{Cluster: "c", Node: "n", Name: "n1", Level: fsm.Newest}})
	h.apply(fsm.Proposal{Command: fsm.Register{Node: "n", Incarnation: inc, Version: fsm.Newest}})
	h.applyCommand(fsm.SetSetting{Name: setting.Allowlist, Value: 0})
	return h
}

func (h *testState) apply(p fsm.Proposal) fsm.Answer {
	h.index++
	out, err := h.s.Apply(h.index, 1, fsm.EncodeEntry(nil, fsm.Stamp{Term: 1}, 1, p.Encode(nil)))
	if err != nil {
		h.t.Fatal(err)
	}
	if err := h.s.Invariants(); err != nil {
		h.t.Fatal(err)
	}
	return out.Answers[0]
}

func (h *testState) applyCommand(c fsm.Command) fsm.Answer {
	h.next++
	return h.apply(fsm.Proposal{From: inc, Number: h.next, Command: c})
}

func sessionID(n uint64) id.Session { return id.Session{Incarnation: inc, Number: n} }

// aliceLookAlikes returns spellings that look like alice.
func aliceLookAlikes() []string {
	return []string{
		"аlice", "аLICE", "АLICE", // a Cyrillic а
		"ALICE", "aLiCe", "ａｌｉｃｅ", "ＡＬＩＣＥ", // full width
		"a1ice", "aIice", "alicе", "аliсе", "аlісе", "ɑlice", // spelled with the digit 1, a capital I, the Cyrillic letters е, с and і, or a Latin alpha
		"ali\u0307ce", "alі\u0307ce", "ali\u0307\u0307ce", "alİce", // combining dots that overlap the dot of the i
	}
}

// findDuplicateOwners has two users claim look-alike nicknames, in both orders, using the given normalisation. It
// returns the cases in which both claims were granted.
func findDuplicateOwners(t *testing.T, normalise func(string) (lease.Nick, error)) (duplicates []string) {
	for _, lookAlike := range aliceLookAlikes() {
		for _, pair := range [][2]string{{"alice", lookAlike}, {lookAlike, "alice"}} {
			first, err := normalise(pair[0])
			if err != nil {
				t.Fatal(err)
			}
			second, err := normalise(pair[1])
			if err != nil {
				t.Fatal(err)
			}
			h := newTestState(t)
			if a := h.applyCommand(fsm.Attach{Session: sessionID(1), Identity: alice, Nick: first}); a.Code != fsm.OK {
				t.Fatalf("%s is free and refused: %s", pair[0], a.Code)
			}
			h.applyCommand(fsm.Attach{Session: sessionID(2), Identity: mallory, Nick: lease.Nick{Display: "m", Key: "m", Skeletons: [2]string{"m", "m"}}})
			for how, c := range map[string]fsm.Command{
				"coming":                     fsm.Attach{Session: sessionID(3), Identity: mallory, Nick: second},
				"by nick":                    fsm.Claim{Session: sessionID(2), Nick: second},
				"in advance, by an operator": fsm.ReserveNick{Nick: second, Owner: mallory},
			} {
				a := h.applyCommand(c)
				if a.Code == fsm.OK {
					duplicates = append(duplicates, fmt.Sprintf("%s has %s and mallory gets %s %s", alice, pair[0], pair[1], how))
					break
				}
				if a.Code != fsm.Taken || a.Refusal.Conflict.Key != first.Key {
					t.Errorf("%s after %s, %s: %s, %+v", pair[1], pair[0], how, a.Code, a.Refusal)
				}
			}
			h.applyCommand(fsm.Detach{Session: sessionID(1)})
			if a := h.applyCommand(fsm.Claim{Session: sessionID(2), Nick: second}); a.Code == fsm.OK {
				duplicates = append(duplicates, pair[1]+" while "+pair[0]+" is in grace")
			}
			if a := h.applyCommand(fsm.Attach{Session: sessionID(4), Identity: alice, Nick: second}); a.Code != fsm.OK && len(duplicates) == 0 {
				t.Errorf("her own look-alike %s is refused: %s", pair[1], a.Code)
			}
		}
	}
	return duplicates
}

func TestLookAlikeNicknamesCannotHaveDifferentOwners(t *testing.T) {
	if duplicates := findDuplicateOwners(t, func(s string) (lease.Nick, error) {
		n, err := nick.Parse(s)
		return lease.Nick(n), err
	}); len(duplicates) > 0 {
		t.Errorf("look-alikes with two owners:\n%s", strings.Join(duplicates, "\n"))
	}
}

// The test checks that findDuplicateOwners can detect a bug. Omitting any normalisation step must let two users own
// look-alike nicknames.
func TestIncompleteNormalisationAllowsDuplicateOwners(t *testing.T) {
	for name, sloppy := range map[string]func(string) (lease.Nick, error){
		"no skeletons": func(s string) (lease.Nick, error) {
			n, err := nick.Parse(s)
			return lease.Nick{Display: n.Display, Key: n.Key, Skeletons: [2]string{n.Key, n.Key}}, err
		},
		"the skeleton of the key alone": func(s string) (lease.Nick, error) {
			n, err := nick.Parse(s)
			return lease.Nick{Display: n.Display, Key: n.Key, Skeletons: [2]string{n.Skeletons[1], n.Skeletons[1]}}, err
		},
		"the skeleton of what is shown alone": func(s string) (lease.Nick, error) {
			n, err := nick.Parse(s)
			return lease.Nick{Display: n.Display, Key: n.Key, Skeletons: [2]string{n.Skeletons[0], n.Skeletons[0]}}, err
		},
		"bytes": func(s string) (lease.Nick, error) {
			return lease.Nick{Display: s, Key: s, Skeletons: [2]string{s, s}}, nil
		},
	} {
		duplicates := findDuplicateOwners(t, sloppy)
		t.Logf("%s: %d names got a second owner", name, len(duplicates))
		if len(duplicates) == 0 {
			t.Errorf("%s: no name got a second owner", name)
		}
	}
}

// Names that could be mistaken for the service are reserved in every spelling.
func TestReservedNamesCannotBeClaimed(t *testing.T) {
	for _, plain := range []string{
		"admin", "administrator", "daemon", "moderator", "moniker", "nobody", "operator", "root",
		"server", "service", "staff", "support", "system",
	} {
		wide := strings.Map(func(r rune) rune { return r - 'a' + 'ａ' }, plain)
		for _, s := range []string{
			plain, strings.ToUpper(plain), strings.ToUpper(plain[:1]) + plain[1:], wide,
			strings.NewReplacer("o", "0").Replace(plain), strings.NewReplacer("a", "а", "o", "о", "e", "е", "p", "р", "s", "ѕ").Replace(plain),
			strings.NewReplacer("i", "і").Replace(plain), strings.ToUpper(strings.NewReplacer("a", "а", "o", "о", "e", "е").Replace(plain)),
		} {
			if n, err := chat.ParseNewNick(s); err == nil {
				t.Errorf("%q is not reserved: %+v", s, n)
			}
		}
	}
}

// legacyNick returns the nickname s with the skeletons that release 0.2.0 has stored.
func legacyNick(t *testing.T, s string) lease.Nick {
	n, err := nick.Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	return lease.Nick(nick.Unfolded(n))
}

// logIn attaches a session as a node of the current release would, and returns the result code.
func (h *testState) logIn(who id.Identity, typed string) fsm.Code {
	n, err := chat.ParseNickToClaim(h.s, who, typed)
	if err != nil {
		h.t.Fatal(err)
	}
	return h.applyCommand(fsm.Attach{Session: sessionID(100 + h.next), Identity: who, Nick: n}).Code
}

func TestLookAlikeNicknamesGrantedByOldReleaseKeepTheirOwners(t *testing.T) {
	for _, pair := range [][2]string{{"Al清青", "Al淸靑"}, {"Al淸青", "Al清靑"}} {
		h := newTestState(t)
		owners := []id.Identity{alice, mallory}
		for i, who := range owners {
			if a := h.applyCommand(fsm.Attach{Session: sessionID(uint64(i) + 1), Identity: who, Nick: legacyNick(t, pair[i])}); a.Code != fsm.OK {
				t.Fatalf("%s is refused with its stored skeletons: %s", pair[i], a.Code)
			}
		}
		for range 2 { // the second round finds the skeletons that the first has stored
			for i, who := range owners {
				for _, typed := range []string{pair[i], strings.ToLower(pair[i])} {
					if code := h.logIn(who, typed); code != fsm.OK {
						t.Errorf("the owner of %s is refused: %s", typed, code)
					}
				}
			}
		}
	}
}

func TestLookAlikesOfNamesStoredByOldReleaseAreRefused(t *testing.T) {
	forms := []string{"清青", "淸青", "清靑", "淸靑"}
	for _, old := range forms {
		h := newTestState(t)
		token := h.applyCommand(fsm.Attach{Session: sessionID(1), Identity: alice, Nick: legacyNick(t, old)}).Token
		h.applyCommand(fsm.Join{Room: "#" + old, Skeletons: legacyNick(t, old).Skeletons}.By(sessionID(1), token))
		h.applyCommand(fsm.RefuseNick{Nick: legacyNick(t, "坏"+old)})
		for _, typed := range forms {
			if got := [2]fsm.Code{h.logIn(mallory, typed), h.logIn(mallory, "坏"+typed)}; got != [2]fsm.Code{fsm.Taken, fsm.Unwanted} {
				t.Errorf("%s after %s: %v", typed, old, got)
			}
			join := chat.JoinOrCreateCommand(func(f func(*fsm.State)) { f(h.s) }, "#"+typed)
			if code := h.applyCommand(join.By(sessionID(1), token)).Code; (code == fsm.Alike) == (typed == old) {
				t.Errorf("#%s after #%s: %s", typed, old, code)
			}
		}
	}
}

func TestFailedLookupSuggestsLookAlikeLegacyNickname(t *testing.T) {
	h := newTestState(t)
	h.applyCommand(fsm.Attach{Session: sessionID(1), Identity: alice, Nick: legacyNick(t, "小靑")})
	_, err := chat.Actor{View: func(f func(*fsm.State)) { f(h.s) }}.ResolveOwner("小青")
	if err == nil || !strings.Contains(err.Error(), "小靑 looks like it") {
		t.Error(err)
	}
}
