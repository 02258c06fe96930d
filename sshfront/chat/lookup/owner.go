package lookup

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/fsm/room"
	"moniker/sshfront/text/nick"
)

// Owner returns the status of nickname n if it has an owner, and otherwise the status of an owned nickname that looks
// like n.
func Owner(st *fsm.State, n lease.Nick) (lease.Status, bool) {
	if owned, found := OwnerWithoutLegacyLookAlikes(st, n); found {
		return owned, true
	}
	for variant := range nick.Variants(nick.Nickname(n)) {
		if owned, found := st.Lease().Conflict(lease.Nick(variant), ""); found {
			return owned, true
		}
	}
	return lease.Status{}, false
}

// OwnerWithoutLegacyLookAlikes returns the status of nickname n or of an owned look-alike. Unlike Owner, it skips
// look-alikes that were stored by earlier releases, which makes it fast enough to call for each word of a message.
func OwnerWithoutLegacyLookAlikes(st *fsm.State, n lease.Nick) (lease.Status, bool) {
	if owned := st.Lease().Nick(n.Key); owned.State != lease.Free {
		return owned, true
	}
	return st.Lease().Conflict(n, "")
}

// LastOwner returns the newest entry in a nickname's owner log that names an owner.
func LastOwner(st *fsm.State, key string) (ownerlog.Entry, bool) {
	for _, entry := range slices.Backward(st.OwnerLog().OfNick(key)) {
		if entry.Identity != "" {
			return entry, true
		}
	}
	return ownerlog.Entry{}, false
}

// DisplayKey returns the key to show for a user. It is the oldest key that can log in, or else the oldest key that
// was not removed.
func DisplayKey(st *fsm.State, who id.Identity) id.Fingerprint {
	keys := st.Keys().OfUser(who)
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

// JoinEvent returns the event by which a user joined a room. It is zero if they are not in it.
func JoinEvent(st *fsm.State, place string, who id.Identity) id.Event {
	m, _ := st.Rooms().Member(room.Participant{Place: place, Who: who})
	return m.Since
}
