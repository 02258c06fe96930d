package keyring

import (
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
)

const alice = id.Identity("SHA256:alice")

// newTableWithKeys returns a table in which alice has added the given keys, one per second.
func newTableWithKeys(keys ...id.Fingerprint) (*Table, *turn.Turn) {
	tab, tn := New(), &turn.Turn{}
	for i, k := range keys {
		tn.Begin(id.Index(i+1), id.Time(i+1)*id.Time(id.Second), id.Wall(i+1))
		tab.Open(tn, alice, Proof{byte(i + 1)}, true)
		c, _ := tab.Code(Proof{byte(i + 1)}, tn.Now)
		tab.Redeem(tn, c, k)
	}
	return tab, tn
}

func TestUnknownKeyMapsToItsOwnIdentity(t *testing.T) {
	tab := New()
	if who, ok := tab.Who("SHA256:k"); !ok || who != "SHA256:k" {
		t.Errorf("it is %s's: %v", who, ok)
	}
	if all := tab.OfUser(alice); len(all) != 1 || all[0].Print != alice.First() {
		t.Errorf("she has %+v", all)
	}
}

func TestKeysAreInOrderOfAddition(t *testing.T) {
	tab, tn := newTableWithKeys("SHA256:z", "SHA256:b")
	var got []id.Fingerprint
	for _, k := range tab.OfUser(alice) {
		got = append(got, k.Print)
	}
	if len(got) != 3 || got[0] != alice.First() || got[1] != "SHA256:z" || got[2] != "SHA256:b" {
		t.Errorf("her keys are %v", got)
	}
	z, _ := tab.Key("SHA256:z")
	tab.Remove(tn, z, 1, Change{})
	if who, ok := tab.Who("SHA256:z"); ok || who != alice {
		t.Errorf("a removed key is %s's: %v", who, ok)
	}
	b, _ := tab.Key("SHA256:b")
	tn.Now++
	tab.Remove(tn, b, 1, Change{})
	if _, denied := tab.Key("SHA256:z"); denied {
		t.Error("more are denied than are kept")
	}
	if err := tab.Check(); err != nil {
		t.Error(err)
	}
}

func TestCheckDetectsViolatedInvariants(t *testing.T) {
	for name, corrupt := range map[string]func(*Table){
		"a valid key with a cause of removal": func(tab *Table) { tab.keys.Put(Key{Print: "SHA256:k", Who: alice, Cause: Retired}) },
		"no first key":                        func(tab *Table) { tab.keys.Delete(alice.First()) },
		"a code of somebody whose key is another's": func(tab *Table) {
			tab.Open(&turn.Turn{}, "SHA256:k", Proof{7}, true)
		},
		"two codes of one proof": func(tab *Table) {
			tab.codes.Put(Code{Who: alice, Proof: Proof{7}})
			tab.codes.Put(Code{Who: "SHA256:bob", Proof: Proof{7}})
			tab.identityByProof[Proof{7}] = alice
		},
	} {
		tab, _ := newTableWithKeys("SHA256:k")
		if err := tab.Check(); err != nil {
			t.Fatal(err)
		}
		corrupt(tab)
		if tab.Check() == nil {
			t.Errorf("%s: nobody says so", name)
		}
	}
}

func TestKeysSurviveSnapshot(t *testing.T) {
	tab, tn := newTableWithKeys("SHA256:k", "SHA256:l")
	k, _ := tab.Key("SHA256:k")
	tab.Remove(tn, k, 5, Change{})
	tab.Open(tn, alice, Proof{9}, true)
	restored := New()
	tabletest.Copy(t, tab.Parts(), restored.Parts())
	if err := restored.Check(); err != nil {
		t.Fatal(err)
	}
	if c, ok := restored.Code(Proof{9}, tn.Now); !ok || c.Who != alice || len(restored.OfUser(alice)) != 2 || restored.Len() != 3 {
		t.Errorf("came back as %+v", restored)
	}
}

// After any sequence of operations on keys and codes, the indexes must equal the indexes of a table restored from a
// snapshot.
func TestIndexesMatchRestoredTable(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		tab := New()
		users := []id.Identity{alice, "SHA256:bob", "SHA256:carol"}
		for step := range 60 {
			tn := &turn.Turn{}
			tn.Begin(id.Index(step+1), id.Time(step)*id.Time(id.Minute), id.Wall(step))
			who := rapid.SampledFrom(users).Draw(rt, "who")
			proof := Proof{byte(rapid.IntRange(1, 3).Draw(rt, "proof"))}
			fingerprint := id.Fingerprint(fmt.Sprint("SHA256:k", rapid.IntRange(0, 4).Draw(rt, "key")))
			code, open := tab.Code(proof, tn.Now)
			owner, admitted := tab.Who(fingerprint)
			switch rapid.IntRange(0, 4).Draw(rt, "op") {
			case 0, 1:
				if !open {
					tab.Open(tn, who, proof, true)
				}
			case 2:
				if _, known := tab.Key(fingerprint); open && (!known || !admitted && owner == code.Who) {
					tab.Redeem(tn, code, fingerprint)
				}
			case 3:
				if k, known := tab.Key(fingerprint); known && admitted && len(tab.OfUser(owner)) > 1 {
					tab.Remove(tn, k, 1, Change{})
				}
			case 4:
				tab.Forget(tn, who)
			}
			if err := tab.Check(); err != nil {
				rt.Fatal(err)
			}
			restored := New()
			tabletest.Copy(rt, tab.Parts(), restored.Parts())
			if !reflect.DeepEqual(tab.keysByIdentity, restored.keysByIdentity) || !reflect.DeepEqual(tab.identityByProof, restored.identityByProof) {
				rt.Fatalf("the indexes are %v and %v, rebuilt %v and %v", tab.keysByIdentity, tab.identityByProof, restored.keysByIdentity, restored.identityByProof)
			}
		}
	})
}
