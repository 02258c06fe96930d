package chat

import (
	"slices"
	"strings"
	"sync"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/markup"
)

const (
	maxCandidates = 100
	speakersBack  = 1000 // messages of a room in which completion looks for speakers
)

// Candidate is what a word may become, and what is typed after it.
type Candidate struct {
	Text, After string
}

// Complete returns what word may become, the best first and 100 at most. before is all that
// comes before it. The first word may become a command or a name, an argument what its
// command says, and a word of a message a name or a room.
func Complete(before, word string, c Call) []Candidate {
	word = fold(word)
	if name, ok := strings.CutPrefix(word, "、"); ok && before == "" && name != "" {
		word = "/" + name
	}
	if before == "" && Parse(word).Command {
		return candidates(append(commandNames("", word), offeredNames(c, word)...), " ")
	}
	if l := Parse(before); l.Command {
		if l.command.Complete == nil {
			return nil
		}
		return candidates(l.command.Complete(c, l.args, word), " ")
	}
	after := " "
	if before == "" && word != "" && !strings.ContainsRune("#@:", rune(word[0])) {
		after = ": " // the message is addressed to that user
	}
	return candidates(completeText(c, before, word), after)
}

func candidates(words []string, after string) []Candidate {
	var out []Candidate
	for _, w := range words[:min(len(words), maxCandidates)] {
		out = append(out, Candidate{w, after})
	}
	return out
}

// commandNames completes the name of a command, written with the slash or without.
func commandNames(before, word string) (found []string) {
	name, slash := strings.CutPrefix(word, "/")
	if before != "" {
		return nil
	}
	for _, cmd := range Commands() {
		switch {
		case !strings.HasPrefix(cmd.Name, strings.ToLower(name)):
		case slash:
			found = append(found, "/"+cmd.Name)
		default:
			found = append(found, cmd.Name)
		}
	}
	return found
}

// completeText completes a word of a message: a name, a room after #, or the short code of an
// emoji after a colon.
func completeText(c Call, _, word string) []string {
	switch {
	case word == "":
		return nil
	case word[0] == '#':
		return roomNames(c, word, true)
	case word[0] == ':' && len(word) > 1:
		return markup.Codes(word, maxCandidates)
	}
	return nicks(c, word)
}

// completeNick completes a name that is the only argument, or the first one.
func completeNick(c Call, before, word string) []string {
	if before != "" {
		return nil
	}
	return nicks(c, word)
}

// completeOwnRoom completes a room of the user that is the only argument.
func completeOwnRoom(c Call, before, word string) []string {
	if before != "" {
		return nil
	}
	return roomNames(c, word, false)
}

// roomNames completes the name of a room, written with # or without. The user's rooms come
// first. If all is set, the others that the user can see follow.
func roomNames(c Call, word string, all bool) (found []string) {
	prefix := "#" + strings.ToLower(strings.TrimPrefix(word, "#"))
	c.View(func(st *fsm.State) {
		add := func(name string) {
			if strings.HasPrefix(name, prefix) && len(found) < maxCandidates {
				found = append(found, name)
			}
		}
		of := st.Rooms().Of(c.Who)
		for _, name := range of {
			add(name)
		}
		if !all {
			return
		}
		for _, r := range st.Rooms().Rooms() {
			if strings.HasPrefix(r.Name, prefix) && len(found) < maxCandidates && !slices.Contains(of, r.Name) && st.Sees(r.Name, c.Who) {
				add(r.Name)
			}
		}
	})
	return found
}

// nicks completes a name, written with @ or without: first of users in the same room, those
// who wrote last before the others, then of users in the user's other rooms and conversations.
// The user's own names are left out. Ignored users come last.
func nicks(c Call, word string) []string {
	prefix, at := strings.CutPrefix(word, "@")
	s := nickSearch{call: c, prefix: strings.ToLower(prefix), seen: map[id.Identity]bool{c.Who: true}, budget: ops.MaxVisited}
	s.connected = sync.OnceValue(func() []online.Name {
		return online.Names(c.View, func(_ *fsm.State, n online.Name) bool { return strings.HasPrefix(n.Key, s.prefix) })
	})
	var places, private []string
	c.View(func(st *fsm.State) {
		s.own = st.Profiles().Of(c.Who)
		if who, is := ops.Partner(c.Place, c.Who); is {
			s.add(st, who)
		}
		s.addSpeakers(st, c.Place)
		places, private = slices.Clone(st.Rooms().Of(c.Who)), conversations(st, c.Who)
	})
	s.addMembers(c.Place)
	for _, place := range places {
		if place != c.Place {
			s.addMembers(place)
		}
	}
	ops.ViewInParts(c.View, private, func(st *fsm.State, some []string) {
		for _, place := range some {
			if who, _ := ops.Partner(place, c.Who); len(s.found) < maxCandidates {
				s.add(st, who)
			}
		}
	})
	all := append(s.found, s.ignored...)
	if at {
		for i := range all {
			all[i] = "@" + all[i]
		}
	}
	return all
}

// nickSearch gathers the names that begin with prefix.
type nickSearch struct {
	call    Call
	own     profile.Row // of the user who types
	prefix  string
	seen    map[id.Identity]bool
	found   []string
	ignored []string // names of ignored users

	budget    int                  // members that may still be visited
	connected func() []online.Name // those with the prefix
}

// addSpeakers adds the members of a room who have written there, the last one first.
func (s *nickSearch) addSpeakers(st *fsm.State, place string) {
	said := st.History().Last(place, speakersBack)
	for i := len(said) - 1; i >= 0 && len(s.found) < maxCandidates; i-- {
		if who := said[i].From; !s.seen[who] && st.Rooms().In(place, who) {
			s.add(st, who)
		}
	}
}

// addMembers adds the members of a room. If they exceed the budget, it adds those who are connected.
func (s *nickSearch) addMembers(place string) {
	if len(s.found) >= maxCandidates {
		return
	}
	var members []id.Identity
	large := false
	s.call.View(func(st *fsm.State) {
		large = st.Rooms().Size(place) > s.budget
		if !large {
			members = st.Rooms().Crowd(place)
		}
	})
	s.budget -= len(members)
	if large {
		s.addConnected(place)
		return
	}
	var heard, ignored []string
	ops.ViewInParts(s.call.View, members, func(st *fsm.State, some []id.Identity) {
		for _, who := range some {
			if keys := s.keysOf(st, who); s.own.Ignoring(who) {
				ignored = append(ignored, keys...)
			} else {
				heard = append(heard, keys...)
			}
		}
	})
	slices.Sort(heard)
	slices.Sort(ignored)
	s.call.View(func(st *fsm.State) {
		s.found = append(s.found, s.names(st, heard)...)
		s.ignored = append(s.ignored, s.names(st, ignored)...)
	})
}

// addConnected adds the members of a room who are connected.
func (s *nickSearch) addConnected(place string) {
	ops.ViewInParts(s.call.View, s.connected(), func(st *fsm.State, some []online.Name) {
		for _, n := range some {
			if len(s.found) < maxCandidates && st.Rooms().In(place, n.Owner) {
				s.add(st, n.Owner)
			}
		}
	})
}

// add adds the matching names of an identity.
func (s *nickSearch) add(st *fsm.State, who id.Identity) {
	names := s.names(st, s.keysOf(st, who))
	if s.own.Ignoring(who) {
		s.ignored = append(s.ignored, names...)
	} else {
		s.found = append(s.found, names...)
	}
}

// keysOf returns the keys of an identity's matching names in byte order, but none if it was
// seen before.
func (s *nickSearch) keysOf(st *fsm.State, who id.Identity) (keys []string) {
	if s.seen[who] {
		return nil
	}
	for _, key := range st.Lease().Owned(who) {
		if strings.HasPrefix(key, s.prefix) {
			s.seen[who] = true
			keys = append(keys, key)
		}
	}
	return keys
}

// names returns the names with these keys, as many as there is room for. Names in use come
// first.
func (s *nickSearch) names(st *fsm.State, keys []string) []string {
	var used, unused []string
	for _, key := range keys[:min(len(keys), max(0, maxCandidates-len(s.found)))] {
		if n := st.Lease().Name(key); online.InUse(st, n.Name) {
			used = append(used, n.Display)
		} else {
			unused = append(unused, n.Display)
		}
	}
	return append(used, unused...)
}
