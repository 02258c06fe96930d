package fsm

import (
	"cmp"

	"moniker/fsm/keyring"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// checkPairingCodes checks that each code for adding a key is redeemed at most once and before it expires. It also
// records the login key of each new session.
func (o *observer) checkPairingCodes(t *observedEntry) {
	for i, p := range t.entry.Proposals {
		if a := t.out.Answers[i]; a.Code != OK || a.Verdict != stream.Next {
			continue
		}
		switch c := p.Command.(type) {
		case Attach:
			o.loginKeys[c.Session] = cmp.Or(c.By, c.Identity.First())
		case OpenCode:
			o.codes[c.Proof] = o.now.Add(keyring.CodeLife)
		case AddKey:
			if until, open := o.codes[c.Proof]; !open || o.now >= until {
				o.recordViolation(exactlyOnce, "%s is let in at %d by a code that is used, or was of use until %d", c.Key, o.now, until)
			}
			delete(o.codes, c.Proof)
		}
	}
}

// checkSessionKeys checks that every session authenticated with a valid key of its identity.
func (o *observer) checkSessionKeys(t *observedEntry) {
	for _, s := range t.s.Lease().Sessions() {
		by := o.loginKeys[s.ID]
		k, known := o.keys[by]
		if !known {
			k.Who = by.Own()
		}
		if k.Who != s.Identity || k.Removed {
			o.recordViolation(fenced, "%v is here as %s by %s, which is %s's; removed: %v", s.ID, s.Identity, by, k.Who, k.Removed)
		}
	}
}

// isDisowning reports whether an event is the result of DisownKey.
func (t *observedEntry) isDisowning(e turn.Event) bool {
	for i, p := range t.entry.Proposals {
		if p.Command.Kind() == KindDisownKey && t.out.Answers[i].Event == e.ID {
			return true
		}
	}
	return false
}
