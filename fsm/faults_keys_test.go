package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/keyring"
)

// reusePairingCodes is a fault that silently makes a used code for adding a key valid again.
func reusePairingCodes(r *faultyReplica, e Entry) Outcome {
	if r.usedCodes == nil {
		r.usedCodes = map[keyring.Proof]id.Identity{}
	}
	for _, p := range e.Proposals {
		c, ok := p.Command.(AddKey)
		if !ok {
			continue
		}
		if code, open := r.s.keys.Code(c.Proof, r.s.meta.now); open {
			r.usedCodes[c.Proof] = code.Who
		} else if who, used := r.usedCodes[c.Proof]; used {
			if owner, _ := r.s.keys.Who(who.First()); owner == who {
				r.s.turn.Begin(r.index, r.s.meta.now, 0)
				r.s.keys.Open(&r.s.turn, who, c.Proof, true)
			}
		}
	}
	return r.applyCorrectly(e)
}

// admitRemovedKeys is a fault that lets a removed key log in as its former identity.
func admitRemovedKeys(r *faultyReplica, e Entry) Outcome {
	return r.applyCorrectly(mapProposals(e, func(p Proposal) Proposal {
		if c, ok := p.Command.(Attach); ok {
			if owner, admitted := r.s.keys.Who(c.By); c.By != "" && !admitted && owner == c.Identity && len(r.s.keys.OfUser(owner)) > 0 {
				c.By = r.s.keys.OfUser(owner)[0].Print
				p.Command = c
			}
		}
		return p
	}))
}
