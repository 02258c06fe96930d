// Package lookup finds the owner of a nickname. Its functions read the state, so the caller holds the state's lock.
//
// A name that only looks like an owned one leads to that name. A caller that writes to the owner, or acts against
// them, must compare the keys of the two names.
package lookup

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/sshfront/nick"
)

// Owner returns the name n if it has an owner, and otherwise an owned name that looks like it.
func Owner(st *fsm.State, n lease.Nick) (lease.Status, bool) {
	if owned, found := OwnerQuickly(st, n); found {
		return owned, true
	}
	for variant := range nick.Variants(nick.Name(n)) {
		if owned, found := st.Lease().Rival(lease.Nick(variant), ""); found {
			return owned, true
		}
	}
	return lease.Status{}, false
}

// OwnerQuickly skips the look-alikes that were stored by earlier releases, which Owner finds. It is fast enough for
// each word of a message.
func OwnerQuickly(st *fsm.State, n lease.Nick) (lease.Status, bool) {
	if owned := st.Lease().Name(n.Key); owned.State != lease.Free {
		return owned, true
	}
	return st.Lease().Rival(n, "")
}

// LastOwner returns the newest entry in the log of a name that has an owner.
func LastOwner(st *fsm.State, key string) (ownerlog.Entry, bool) {
	for _, entry := range slices.Backward(st.OwnerLog().Of(key)) {
		if entry.Identity != "" {
			return entry, true
		}
	}
	return ownerlog.Entry{}, false
}

// Key returns the key to show as a user's: the oldest that can log in, or else the oldest that was not removed.
func Key(st *fsm.State, who id.Identity) id.Fingerprint {
	keys := st.Keys().Of(who)
	for _, k := range keys {
		if !st.UnlistedKey(k.Print) {
			return k.Print
		}
	}
	if len(keys) == 0 {
		return ""
	}
	return keys[0].Print
}
