package chat

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
)

const (
	keyPrefix = "SHA256:"
	maxListed = 20 // maximum number of names or keys in one sentence

	// MaxMembersScanned is the maximum number of room members that one command iterates over.
	MaxMembersScanned = 5000
)

// User is an identity together with the nickname by which the actor knows it.
type User struct {
	ID   id.Identity
	Nick string
}

// FindNickOrLookAlike looks up a typed nickname, with or without @. If it has no owner, an owned look-alike is returned
// instead. The result must be used only for display.
func (a Actor) FindNickOrLookAlike(typed string) (owned lease.Status, err error) {
	n, err := ParseUser(typed)
	if err != nil {
		return owned, err
	}
	found := false
	a.View(func(st *fsm.State) { owned, found = lookup.Owner(st, n) })
	if found {
		return owned, nil
	}
	if reason := a.explainUnownedNick(n); reason != nil {
		return owned, &Refusal{Code: fsm.NoSuchNick, Phrase: reason}
	}
	return owned, newRefusal(fsm.NoSuchNick, "No user has the nickname %s.", n.Display).withHint("/names shows who is connected.")
}

// ResolveOwner looks up the owner of a typed nickname. It refuses a nickname that only looks like an owned one, so that
// nothing reaches the wrong user.
func (a Actor) ResolveOwner(typed string) (lease.Status, error) {
	owned, err := a.FindNickOrLookAlike(typed)
	n, _ := ParseUser(typed)
	if err != nil || owned.Key == n.Key {
		return owned, err
	}
	r := newRefusal(fsm.NoSuchNick, "No user has the nickname %s, but %s%s looks like it.", n.Display, owned.Display, nickDifference{n.Display, owned.Display})
	r.SimilarNick = owned.Display
	return owned, r
}

// nickDifference is a translatable format argument that points out a letter in which two nicknames differ.
type nickDifference struct{ typed, other string }

func (d nickDifference) In(l lang.Lang) string { return texts.LookAlikeHint(l, d.typed, d.other) }

// resolveOtherUser resolves a typed nickname to its owner, who must not be the actor.
func (a Actor) resolveOtherUser(typed string) (lease.Status, error) {
	owned, err := a.ResolveOwner(typed)
	if owned.Owner == a.Who { // includes look-alikes of the actor's own nickname
		return owned, newRefusal(fsm.BadValue, "%s is you.", owned.Display)
	}
	return owned, err
}

// ResolveRecipient resolves a typed nickname to the recipient of a direct message. It refuses if the actor may mean an
// earlier owner of the nickname.
func (a Actor) ResolveRecipient(typed string) (lease.Status, error) {
	owned, err := a.resolveOtherUser(typed)
	if err != nil {
		return owned, err
	}
	return owned, a.CheckNickOwner("/msg", owned)
}

// ResolveMember resolves the target of a moderation command in the actor's room. A nickname resolves to its owner. A
// nickname without an owner resolves to the member who last owned it, or else to the last user who posted in the room
// under that nickname. A key prefix also identifies a member. Invited users count as members here, so that every
// invitation can be withdrawn.
func (a Actor) ResolveMember(typed string) (User, error) {
	if strings.HasPrefix(typed, keyPrefix) {
		all := a.membersByKey(typed)
		if len(all) == 0 {
			return User{}, newRefusal(fsm.NoSuchNick, "No member's key begins with %s.", texts.Shorten(typed))
		}
		return a.requireSingleMatch(all, lang.New("%s begins with %s.", lang.Count(len(all), "member"), texts.Shorten(typed)))
	}
	n, err := ParseUser(typed)
	if err != nil {
		return User{}, err
	}
	owned, noOwner := a.ResolveOwner(typed)
	if noOwner == nil {
		return User{owned.Owner, owned.Display}, nil
	}
	if had := a.membersFormerlyNamed(n.Display, ""); len(had) > 0 {
		return a.requireSingleMatch(had, lang.New("%s had the nickname %s.", lang.Count(len(had), "member"), n.Display))
	}
	for _, m := range slices.Backward(a.recentMessages()) {
		if a.PartnerNick == "" && strings.EqualFold(m.Nick, n.Display) {
			return User{m.From, m.Nick}, nil
		}
	}
	return User{}, noOwner
}

// requireSingleMatch returns the only user in the list. If there are several, it returns an error that starts with
// the description and lists their keys.
func (a Actor) requireSingleMatch(all []User, description *lang.Phrase) (User, error) {
	if len(all) == 1 {
		return all[0], nil
	}
	keys := texts.JoinWithOr(a.Lang, texts.TruncateList(a.Lang, maxListed, shortKeys(all)))
	return User{}, newRefusal(fsm.NoSuchNick, "%s Type the key of the one you mean: %s", description, keys)
}

// ResolveInvitee resolves a typed nickname to the user to invite. It never returns a former owner of the nickname.
func (a Actor) ResolveInvitee(typed string) (User, error) {
	owned, err := a.ResolveOwner(typed)
	if err != nil {
		return User{}, err
	}
	return User{owned.Owner, owned.Display}, a.confirmNickOwner("/invite", owned)
}

// ResolveBannedUser resolves a typed nickname to a user who is banned or muted in the actor's room.
func (a Actor) ResolveBannedUser(kind ban.Kind, typed string) (User, bool) {
	return a.findBanned(kind, typed, bansOfRoom)
}

// ResolveGloballyMutedUser resolves a typed nickname to a room member who is muted cluster-wide.
func (a Actor) ResolveGloballyMutedUser(typed string) (User, bool) {
	return a.findBanned(ban.Mute, typed, clusterWideMutes)
}

// findBanned resolves a nickname or key prefix to a user in the list of bans. A nickname resolves to its current
// owner if that owner is in the list. Otherwise it resolves to the user who was most recently banned under that
// nickname.
func (a Actor) findBanned(kind ban.Kind, typed string, bans func(*fsm.State, string) []ban.Ban) (who User, found bool) {
	now, unknown := a.ResolveMember(typed)
	typed = strings.TrimPrefix(typed, "@")
	a.View(func(st *fsm.State) {
		var since id.Wall
		for _, b := range bans(st, a.Place) {
			subject := id.Identity(b.ID.Subject)
			owner := unknown == nil && subject == now.ID
			named := strings.EqualFold(b.Nick, typed) || (strings.HasPrefix(typed, keyPrefix) && strings.HasPrefix(b.ID.Subject, typed))
			newest := !found || b.Wall >= since
			if b.ID.Kind != kind || !(owner || (named && newest)) {
				continue
			}
			who = User{subject, DisambiguateNick(st, subject, b.Nick)}
			found = true
			since = b.Wall
			if owner {
				return
			}
		}
	})
	return who, found
}

// membersByKey returns the members of the actor's room who match a key prefix. The prefix is compared with each
// member's identity and with the key that /whois shows.
func (a Actor) membersByKey(prefix string) []User {
	members := fsm.Query(a.View, func(st *fsm.State) []id.Identity { return membersAndInvitees(st, a.Place) })
	var found []id.Identity
	lookup.ViewInChunks(a.View, members, func(st *fsm.State, some []id.Identity) {
		for _, who := range some {
			if strings.HasPrefix(string(who), prefix) || strings.HasPrefix(string(lookup.DisplayKey(st, who)), prefix) {
				found = append(found, who)
			}
		}
	})
	return a.filterByLastNick(found, func(string) bool { return true })
}

// membersFormerlyNamed returns the members of the actor's room who last used the given nickname, except for its
// current owner. In a room that is too large to scan, it finds only members who are in the nickname's owner log.
func (a Actor) membersFormerlyNamed(name string, owner id.Identity) []User {
	var members []id.Identity
	n, _ := nick.Parse(name)
	a.View(func(st *fsm.State) {
		if st.Rooms().Size(a.Place) <= MaxMembersScanned {
			members = membersAndInvitees(st, a.Place)
			return
		}
		for _, en := range st.OwnerLog().OfNick(n.Key) {
			if st.Rooms().In(a.Place, en.Identity) && !slices.Contains(members, en.Identity) {
				members = append(members, en.Identity)
			}
		}
	})
	members = slices.DeleteFunc(members, func(who id.Identity) bool { return who == owner })
	return a.filterByLastNick(members, func(last string) bool { return strings.EqualFold(last, name) })
}

// filterByLastNick returns the users whose most recent nickname satisfies match, sorted by identity.
func (a Actor) filterByLastNick(all []id.Identity, match func(last string) bool) (found []User) {
	lookup.ViewInChunks(a.View, all, func(st *fsm.State, some []id.Identity) {
		for _, who := range some {
			if p, _ := st.Users().Get(who); match(p.Nick) {
				found = append(found, User{who, DisambiguateNick(st, who, p.Nick)})
			}
		}
	})
	slices.SortFunc(found, func(a, b User) int { return cmp.Compare(a.ID, b.ID) })
	return found
}

// formerOwnerHint returns a hint on how to select the former owners of a nickname by their key. It returns "" if no
// former owner is in the room, or if the current owner is in the room.
func (a Actor) formerOwnerHint(who User) string {
	in := fsm.Query(a.View, func(st *fsm.State) bool { return st.Rooms().In(a.Place, who.ID) })
	if in {
		return ""
	}
	had := a.membersFormerlyNamed(who.Nick, who.ID)
	if len(had) == 0 {
		return ""
	}
	return a.Lang.Text(" A member who was %s before has the key %s, which you can type instead of the nickname.", who.Nick,
		texts.JoinWithOr(a.Lang, texts.TruncateList(a.Lang, maxListed, shortKeys(had))))
}

func shortKeys(all []User) (keys []string) {
	for _, u := range all {
		keys = append(keys, id.Short(u.ID))
	}
	return keys
}
