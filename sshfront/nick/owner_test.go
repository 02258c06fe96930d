package nick_test

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/nick"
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
	h.apply(fsm.Proposal{Command: fsm.Found{Cluster: "c", Node: "n", Name: "n1"}})
	h.apply(fsm.Proposal{Command: fsm.Register{Node: "n", Incarnation: inc, Version: fsm.Newest}})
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

func (h *testState) do(c fsm.Command) fsm.Answer {
	h.next++
	return h.apply(fsm.Proposal{From: inc, Number: h.next, Command: c})
}

func session(n uint64) id.Session { return id.Session{Incarnation: inc, Number: n} }

// likeAlice returns spellings that look like alice.
func likeAlice() []string {
	return []string{
		"аlice", "аLICE", "АLICE", // a Cyrillic а
		"ALICE", "aLiCe", "ａｌｉｃｅ", "ＡＬＩＣＥ", // full width
		"a1ice", "aIice", "alicе", "аliсе", "аlісе", "ɑlice", // 1, I, Cyrillic е, с and і, Latin alpha
		"ali\u0307ce", "alі\u0307ce", "ali\u0307\u0307ce", "alİce", // dots that coincide
	}
}

// findDuplicateOwners lets two users claim names that look the same, in both orders, with the
// given normalisation. It returns the cases in which both got their name.
func findDuplicateOwners(t *testing.T, normalise func(string) (lease.Nick, error)) (through []string) {
	for _, look := range likeAlice() {
		for _, pair := range [][2]string{{"alice", look}, {look, "alice"}} {
			first, err := normalise(pair[0])
			if err != nil {
				t.Fatal(err)
			}
			second, err := normalise(pair[1])
			if err != nil {
				t.Fatal(err)
			}
			h := newTestState(t)
			if a := h.do(fsm.Attach{Session: session(1), Identity: alice, Nick: first}); a.Code != fsm.OK {
				t.Fatalf("%s is free and refused: %s", pair[0], a.Code)
			}
			h.do(fsm.Attach{Session: session(2), Identity: mallory, Nick: lease.Nick{Display: "m", Key: "m", Skeletons: [2]string{"m", "m"}}})
			for how, c := range map[string]fsm.Command{
				"coming":                     fsm.Attach{Session: session(3), Identity: mallory, Nick: second},
				"by nick":                    fsm.Claim{Session: session(2), Nick: second},
				"in advance, by an operator": fsm.ReserveName{Nick: second, Owner: mallory},
			} {
				a := h.do(c)
				if a.Code == fsm.OK {
					through = append(through, fmt.Sprintf("%s has %s and mallory gets %s %s", alice, pair[0], pair[1], how))
					break
				}
				if a.Code != fsm.Taken || a.Refusal.Rival.Key != first.Key {
					t.Errorf("%s after %s, %s: %s, %+v", pair[1], pair[0], how, a.Code, a.Refusal)
				}
			}
			h.do(fsm.Detach{Session: session(1)})
			if a := h.do(fsm.Claim{Session: session(2), Nick: second}); a.Code == fsm.OK {
				through = append(through, pair[1]+" while "+pair[0]+" is in grace")
			}
			if a := h.do(fsm.Attach{Session: session(4), Identity: alice, Nick: second}); a.Code != fsm.OK && len(through) == 0 {
				t.Errorf("her own look-alike %s is refused: %s", pair[1], a.Code)
			}
		}
	}
	return through
}

func TestLookAlikesAreOneNameToTheStateMachine(t *testing.T) {
	if through := findDuplicateOwners(t, func(s string) (lease.Nick, error) {
		n, err := nick.Parse(s)
		return lease.Nick(n), err
	}); len(through) > 0 {
		t.Errorf("look-alikes with two owners:\n%s", strings.Join(through, "\n"))
	}
}

// A normalisation without one of the steps must let two users own look-alikes. Otherwise the
// test above could not find such a fault.
func TestSloppyNormalisationIsCaught(t *testing.T) {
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
		through := findDuplicateOwners(t, sloppy)
		t.Logf("%s: %d names got a second owner", name, len(through))
		if len(through) == 0 {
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
			if n, err := chat.Name(s); err == nil {
				t.Errorf("%q is not reserved: %+v", s, n)
			}
		}
	}
}

// unfolded returns a name as a node of release 0.2.0 proposes it.
func unfolded(t *testing.T, s string) lease.Nick {
	n, err := nick.Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	return lease.Nick(nick.Unfolded(n))
}

// logIn returns the answer to a login through a node of this release.
func (h *testState) logIn(who id.Identity, typed string) fsm.Code {
	n, err := chat.NameFor(h.s, who, typed)
	if err != nil {
		h.t.Fatal(err)
	}
	return h.do(fsm.Attach{Session: session(100 + h.next), Identity: who, Nick: n}).Code
}

func TestVariantsFromAnEarlierReleaseStayWithTheirOwners(t *testing.T) {
	for level := uint64(1); level <= fsm.Newest; level++ {
		for _, pair := range [][2]string{{"Al清青", "Al淸靑"}, {"Al淸青", "Al清靑"}} {
			h := newTestState(t)
			h.apply(fsm.Proposal{Command: fsm.RaiseLevel{Level: level}})
			owners := []id.Identity{alice, mallory}
			for round := range uint64(2) { // the second time on a node that is not upgraded yet
				for i, who := range owners {
					if a := h.do(fsm.Attach{Session: session(2*round + uint64(i) + 1), Identity: who, Nick: unfolded(t, pair[i])}); a.Code != fsm.OK {
						t.Fatalf("level %d: an old node refuses %s: %s", level, pair[i], a.Code)
					}
				}
				for i, who := range owners {
					for _, typed := range []string{pair[i], strings.ToLower(pair[i])} {
						if code := h.logIn(who, typed); code != fsm.OK {
							t.Errorf("level %d: the owner of %s is refused: %s", level, typed, code)
						}
					}
				}
			}
		}
	}
}

func TestNamesAndRoomsFromAnEarlierReleaseGetNoNewVariants(t *testing.T) {
	forms := []string{"清青", "淸青", "清靑", "淸靑"}
	for _, old := range forms {
		h := newTestState(t)
		h.apply(fsm.Proposal{Command: fsm.RaiseLevel{Level: 2}})
		token := h.do(fsm.Attach{Session: session(1), Identity: alice, Nick: unfolded(t, old)}).Token
		h.do(fsm.Join{Room: "#" + old, Skeletons: unfolded(t, old).Skeletons}.By(session(1), token))
		h.do(fsm.RefuseName{Nick: unfolded(t, "坏"+old)})
		for _, typed := range forms {
			if got := [2]fsm.Code{h.logIn(mallory, typed), h.logIn(mallory, "坏"+typed)}; got != [2]fsm.Code{fsm.Taken, fsm.Unwanted} {
				t.Errorf("%s after %s: %v", typed, old, got)
			}
			join := chat.JoinOrMake(func(f func(*fsm.State)) { f(h.s) }, "#"+typed)
			if code := h.do(join.By(session(1), token)).Code; (code == fsm.Alike) == (typed == old) {
				t.Errorf("#%s after #%s: %s", typed, old, code)
			}
		}
	}
}

func TestEarlierReleaseFindsLookAlikesOfANewName(t *testing.T) {
	h := newTestState(t)
	h.apply(fsm.Proposal{Command: fsm.RaiseLevel{Level: 2}})
	h.logIn(alice, "alice靑")
	if a := h.do(fsm.Attach{Session: session(1), Identity: mallory, Nick: unfolded(t, "a1ice靑")}); a.Code != fsm.Taken {
		t.Error(a.Code)
	}
}

func TestVariantOfANameFromAnEarlierReleaseIsNamed(t *testing.T) {
	h := newTestState(t)
	h.do(fsm.Attach{Session: session(1), Identity: alice, Nick: unfolded(t, "小靑")})
	_, err := chat.Owner(func(f func(*fsm.State)) { f(h.s) }, "小青")
	if err == nil || !strings.Contains(err.Error(), "小靑 looks like it") {
		t.Error(err)
	}
}

func TestRegionalFormsOfACharacterAreOneName(t *testing.T) {
	for pair := range strings.FieldsSeq("查査 妍姸 俞兪 屏屛 宽寛 稻稲 净浄 曾曽 兔兎") {
		if p := []rune(pair); nick.FoldHan(p[0]) != nick.FoldHan(p[1]) {
			t.Errorf("%s are two", pair)
		}
	}
}
