package ops

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

const (
	keyPrefix = "SHA256:"
	maxListed = 20 // names or keys in one sentence

	// MaxVisited is how many members of a room one command visits.
	MaxVisited = 5000
)

// User is an identity, and the name by which the actor knows it.
type User struct {
	ID   id.Identity
	Name string
}

// OwnerOrSimilar returns the owned name that the actor has typed, with @ or without, or else one that looks like it.
// It is only for showing that name.
func (a Actor) OwnerOrSimilar(typed string) (owned lease.Status, err error) {
	n, err := ParseUser(typed)
	if err != nil {
		return owned, err
	}
	found := false
	a.View(func(st *fsm.State) { owned, found = lookup.Owner(st, n) })
	if found {
		return owned, nil
	}
	if why := a.nameGone(n); why != nil {
		return owned, &Refusal{Code: fsm.NoSuchName, Phrase: why}
	}
	return owned, refuse(fsm.NoSuchName, "Nobody has the name %s.", n.Display).hint("/names shows who is here.")
}

// Owner returns the owned name that the actor has typed. It refuses a name that only looks like an owned one, so that
// nothing reaches the wrong user.
func (a Actor) Owner(typed string) (lease.Status, error) {
	owned, err := a.OwnerOrSimilar(typed)
	n, _ := ParseUser(typed)
	if err != nil || owned.Key == n.Key {
		return owned, err
	}
	r := refuse(fsm.NoSuchName, "Nobody has the name %s, but %s%s looks like it.", n.Display, owned.Display, unlike{n.Display, owned.Display})
	r.Similar = owned.Display
	return owned, r
}

// unlike is an argument of a phrase, which names a letter in which two names differ.
type unlike struct{ typed, other string }

func (u unlike) In(l lang.Lang) string { return texts.UnlikeIn(l, u.typed, u.other) }

// Recipient returns the name of another user who is to get private text.
func (a Actor) Recipient(typed string) (lease.Status, error) {
	owned, err := a.Owner(typed)
	switch {
	case owned.Owner == a.Who: // also by a name that looks like theirs
		return owned, refuse(fsm.BadValue, "%s is you.", owned.Display)
	case err != nil:
		return owned, err
	}
	return owned, a.checkSameOwner("/msg", owned)
}

// Member returns the user whom a name means to an operator of the actor's room. That is the owner of the name. Without
// an owner it is the member who had the name last, or else the last user who wrote under it in the room. The
// beginning of a key names a member, too.
func (a Actor) Member(typed string) (User, error) {
	if strings.HasPrefix(typed, keyPrefix) {
		all := a.membersByKey(typed)
		if len(all) == 0 {
			return User{}, refuse(fsm.NoSuchName, "The key of no member begins with %s.", texts.Shorten(typed))
		}
		return a.onlyOne(all, lang.New("%s begins with %s.", lang.Count(len(all), "member"), texts.Shorten(typed)))
	}
	n, err := ParseUser(typed)
	if err != nil {
		return User{}, err
	}
	owned, noOwner := a.Owner(typed)
	if noOwner == nil {
		return User{owned.Owner, owned.Display}, nil
	}
	if had := a.formerMembers(n.Display, ""); len(had) > 0 {
		return a.onlyOne(had, lang.New("%s had the name %s.", lang.Count(len(had), "member"), n.Display))
	}
	for _, m := range slices.Backward(a.recentMessages()) {
		if a.With == "" && strings.EqualFold(m.Nick, n.Display) {
			return User{m.From, m.Nick}, nil
		}
	}
	return User{}, noOwner
}

// onlyOne returns the only one of some members. If there are more, several says what they have in common.
func (a Actor) onlyOne(all []User, several *lang.Phrase) (User, error) {
	if len(all) == 1 {
		return all[0], nil
	}
	keys := texts.OneOf(a.Lang, texts.AtMost(a.Lang, maxListed, keysOf(all)))
	return User{}, refuse(fsm.NoSuchName, "%s Type the key of the one you mean: %s", several, keys)
}

// Invitee returns the user whom a name means in an invitation. That is never a former owner of the name.
func (a Actor) Invitee(typed string) (User, error) {
	owned, err := a.Owner(typed)
	if err != nil {
		return User{}, err
	}
	return User{owned.Owner, owned.Display}, a.checkSameOwner("/invite", owned)
}

// Banned returns the user whom a name means among the bans or the mutes of the actor's room.
func (a Actor) Banned(kind ban.Kind, typed string) (User, bool) {
	return a.findBanned(kind, typed, bansOfRoom)
}

// MutedEverywhere returns the member whom a name means among those who are muted in all rooms.
func (a Actor) MutedEverywhere(typed string) (User, bool) {
	return a.findBanned(ban.Mute, typed, mutedEverywhere)
}

// findBanned returns the owner of a name if one of the bans is theirs, or else the user who was banned last under that
// name. The beginning of a key is possible, too.
func (a Actor) findBanned(kind ban.Kind, typed string, bans func(*fsm.State, string) []ban.Ban) (who User, found bool) {
	now, unknown := a.Member(typed)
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
			who = User{subject, ToldApart(st, subject, b.Nick)}
			found = true
			since = b.Wall
			if owner {
				return
			}
		}
	})
	return who, found
}

// membersByKey returns the members of the user's room whose identity, or whose key in /whois, begins with prefix.
func (a Actor) membersByKey(prefix string) []User {
	members := fsm.Query(a.View, func(st *fsm.State) []id.Identity { return st.Rooms().Crowd(a.Place) })
	var found []id.Identity
	ViewInParts(a.View, members, func(st *fsm.State, some []id.Identity) {
		for _, who := range some {
			if strings.HasPrefix(string(who), prefix) || strings.HasPrefix(string(lookup.Key(st, who)), prefix) {
				found = append(found, who)
			}
		}
	})
	return a.withLastNames(found, func(string) bool { return true })
}

// formerMembers returns the members of the user's room whose last name this is, except its present
// owner. In a room that is too large to visit, it finds only those who are in the log of the name.
func (a Actor) formerMembers(name string, owner id.Identity) []User {
	var members []id.Identity
	n, _ := nick.Parse(name)
	a.View(func(st *fsm.State) {
		if st.Rooms().Size(a.Place) <= MaxVisited {
			members = st.Rooms().Crowd(a.Place)
			return
		}
		for _, en := range st.OwnerLog().Of(n.Key) {
			if st.Rooms().In(a.Place, en.Identity) && !slices.Contains(members, en.Identity) {
				members = append(members, en.Identity)
			}
		}
	})
	members = slices.DeleteFunc(members, func(who id.Identity) bool { return who == owner })
	return a.withLastNames(members, func(last string) bool { return strings.EqualFold(last, name) })
}

// withLastNames returns the users for whose last name match is true, in the order of their keys.
func (a Actor) withLastNames(all []id.Identity, match func(last string) bool) (found []User) {
	ViewInParts(a.View, all, func(st *fsm.State, some []id.Identity) {
		for _, who := range some {
			if p, _ := st.People().Get(who); match(p.Nick) {
				found = append(found, User{who, ToldApart(st, who, p.Nick)})
			}
		}
	})
	slices.SortFunc(found, func(a, b User) int { return cmp.Compare(a.ID, b.ID) })
	return found
}

// formerNote says that a name does not mean the members who had it before, and how to name them.
// It is empty if there are none, or if the owner of the name is a member.
func (a Actor) formerNote(who User) string {
	in := fsm.Query(a.View, func(st *fsm.State) bool { return st.Rooms().In(a.Place, who.ID) })
	if in {
		return ""
	}
	had := a.formerMembers(who.Name, who.ID)
	if len(had) == 0 {
		return ""
	}
	return a.Lang.Text(" A member who was %s before has the key %s, which you can type instead of the name.", who.Name, texts.OneOf(a.Lang, texts.AtMost(a.Lang, maxListed, keysOf(had))))
}

func keysOf(all []User) (keys []string) {
	for _, u := range all {
		keys = append(keys, id.Short(u.ID))
	}
	return keys
}
