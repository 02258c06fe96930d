package slash

import (
	"slices"
	"strings"
	"sync"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/markup"
)

const (
	maxCandidates       = 100
	recentSpeakerWindow = 1000 // number of recent messages whose authors are suggested first
)

// Candidate is a tab completion. The Text field replaces the word, and the After field is a suffix to append.
type Candidate struct {
	Text, After string
}

// Complete returns up to 100 tab completions of word, best first. The before argument is the input that precedes
// word. The first word of a line completes to a command or a nickname. Later words of a message complete to a
// nickname or a room. Each command completes its own arguments.
func Complete(before, word string, c Call) []Candidate {
	word = foldWidth(word)
	if name, ok := strings.CutPrefix(word, "、"); ok && before == "" && name != "" {
		word = "/" + name
	}
	if before == "" && Parse(word).Command {
		builtIn := completeCommandName(c, "", word)
		ofBots := slices.DeleteFunc(completeBotCommand(c, word), func(name string) bool { return slices.Contains(builtIn, name) })
		return toCandidates(append(builtIn, ofBots...), " ")
	}
	if l := Parse(before); l.Command {
		if l.command.Complete == nil {
			return nil
		}
		return toCandidates(l.command.Complete(c, l.args, word), " ")
	}
	after := " "
	if before == "" && word != "" && !strings.ContainsRune("#@:", rune(word[0])) {
		after = ": " // the message is addressed to that user
	}
	return toCandidates(completeText(c, before, word), after)
}

func toCandidates(words []string, after string) []Candidate {
	var out []Candidate
	for _, w := range words[:min(len(words), maxCandidates)] {
		out = append(out, Candidate{w, after})
	}
	return out
}

// completeCommandName completes a built-in command name, with or without the leading slash.
func completeCommandName(c Call, before, word string) (found []string) {
	name, slash := strings.CutPrefix(word, "/")
	if before != "" {
		return nil
	}
	for _, cmd := range commandTable {
		switch {
		case !strings.HasPrefix(cmd.Name, strings.ToLower(name)) || !cmd.isOfferedTo(c):
		case slash:
			found = append(found, "/"+cmd.Name)
		default:
			found = append(found, cmd.Name)
		}
	}
	return found
}

// completeText completes a word in a message to a nickname, a #room or an emoji short code.
func completeText(c Call, _, word string) []string {
	switch {
	case word == "":
		return nil
	case word[0] == '#':
		return matchingRoomNames(c, word, true)
	case word[0] == ':' && len(word) > 1:
		return markup.Codes(word, maxCandidates)
	}
	return matchingNicks(c, word)
}

// completeNick completes a nickname as the first argument of a command.
func completeNick(c Call, before, word string) []string {
	if before != "" {
		return nil
	}
	return matchingNicks(c, word)
}

// completeOwnRoom completes one of the user's rooms as the first argument of a command.
func completeOwnRoom(c Call, before, word string) []string {
	if before != "" {
		return nil
	}
	return matchingRoomNames(c, word, false)
}

// matchingRoomNames returns the user's rooms whose names start with word. The word may omit the leading #. If all is
// set, the result also includes the other matching rooms that the user can see, at the end.
func matchingRoomNames(c Call, word string, all bool) (found []string) {
	prefix := "#" + strings.ToLower(strings.TrimPrefix(word, "#"))
	c.View(func(st *fsm.State) {
		add := func(name string) {
			if strings.HasPrefix(name, prefix) && len(found) < maxCandidates {
				found = append(found, name)
			}
		}
		joined := st.Rooms().OfUser(c.Who)
		for _, name := range joined {
			add(name)
		}
		if !all {
			return
		}
		for _, r := range st.Rooms().Rooms() {
			if strings.HasPrefix(r.Name, prefix) && len(found) < maxCandidates && !slices.Contains(joined, r.Name) && st.CanSee(r.Name, c.Who) {
				add(r.Name)
			}
		}
	})
	return found
}

// matchingNicks returns the nicknames that start with word, ignoring a leading @. Recent speakers in the current room
// come first, then the room's other members, then users from the caller's other places, and finally ignored users.
// The caller's own nicknames are excluded.
func matchingNicks(c Call, word string) []string {
	prefix, at := strings.CutPrefix(word, "@")
	s := nickSearch{call: c, prefix: strings.ToLower(prefix), seen: map[id.Identity]bool{c.Who: true}, budget: chat.MaxMembersScanned}
	s.connected = sync.OnceValue(func() []lookup.Nick {
		return lookup.OnlineNicks(c.View, func(_ *fsm.State, n lookup.Nick) bool { return strings.HasPrefix(n.Key, s.prefix) })
	})
	var places, private []string
	c.View(func(st *fsm.State) {
		s.own = st.Profiles().OfUser(c.Who)
		if who, ok := chat.Partner(c.Place, c.Who); ok {
			s.add(st, who)
		}
		s.addSpeakers(st, c.Place)
		places, private = slices.Clone(st.Rooms().OfUser(c.Who)), listConversations(st, c.Who)
	})
	s.addMembers(c.Place)
	for _, place := range places {
		if place != c.Place {
			s.addMembers(place)
		}
	}
	lookup.ViewInChunks(c.View, private, func(st *fsm.State, batch []string) {
		for _, place := range batch {
			if who, _ := chat.Partner(place, c.Who); len(s.found) < maxCandidates {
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

// nickSearch collects the nicknames that start with a prefix.
type nickSearch struct {
	call    Call
	own     profile.Row // profile of the calling user
	prefix  string
	seen    map[id.Identity]bool
	found   []string
	ignored []string // matching nicknames of ignored users

	budget    int                  // number of members that may still be visited
	connected func() []lookup.Nick // returns the matching nicknames of connected users
}

// addSpeakers adds the members who recently posted in a room, most recent first.
func (s *nickSearch) addSpeakers(st *fsm.State, place string) {
	messages := st.History().Last(place, recentSpeakerWindow)
	for i := len(messages) - 1; i >= 0 && len(s.found) < maxCandidates; i-- {
		if who := messages[i].From; !s.seen[who] && st.Rooms().In(place, who) {
			s.add(st, who)
		}
	}
}

// addMembers adds the matching nicknames of a room's members. If the room has more members than the search may still
// visit, it considers only connected members.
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
	var notIgnored, ignored []string
	lookup.ViewInChunks(s.call.View, members, func(st *fsm.State, batch []id.Identity) {
		for _, who := range batch {
			if keys := s.matchingKeys(st, who); s.own.Ignoring(who) {
				ignored = append(ignored, keys...)
			} else {
				notIgnored = append(notIgnored, keys...)
			}
		}
	})
	slices.Sort(notIgnored)
	slices.Sort(ignored)
	s.call.View(func(st *fsm.State) {
		s.found = append(s.found, s.displayNames(st, notIgnored)...)
		s.ignored = append(s.ignored, s.displayNames(st, ignored)...)
	})
}

// addConnected adds the members of a room who are connected.
func (s *nickSearch) addConnected(place string) {
	lookup.ViewInChunks(s.call.View, s.connected(), func(st *fsm.State, batch []lookup.Nick) {
		for _, n := range batch {
			if len(s.found) < maxCandidates && st.Rooms().In(place, n.Owner) {
				s.add(st, n.Owner)
			}
		}
	})
}

// add adds the matching nicknames of an identity.
func (s *nickSearch) add(st *fsm.State, who id.Identity) {
	names := s.displayNames(st, s.matchingKeys(st, who))
	if s.own.Ignoring(who) {
		s.ignored = append(s.ignored, names...)
	} else {
		s.found = append(s.found, names...)
	}
}

// matchingKeys returns the keys of an identity's matching nicknames in byte order. It returns nil if the identity was
// already visited.
func (s *nickSearch) matchingKeys(st *fsm.State, who id.Identity) (keys []string) {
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

// displayNames returns the nicknames for the given keys, up to the remaining candidate limit. Nicknames that are in
// use come first.
func (s *nickSearch) displayNames(st *fsm.State, keys []string) []string {
	var used, unused []string
	for _, key := range keys[:min(len(keys), max(0, maxCandidates-len(s.found)))] {
		if n := st.Lease().Nick(key); lookup.InUse(st, n.Ownership) {
			used = append(used, n.Display)
		} else {
			unused = append(unused, n.Display)
		}
	}
	return append(used, unused...)
}
