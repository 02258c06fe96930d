package irc

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// maxFormer is how many users the roster remembers after they have left all lists, so that their hosts can be banned.
const maxFormer = 1000

// roster mirrors the client's lists of channels and users. IRC knows a user by one nick, and moniker by an owner that
// may have several names.
type roster struct {
	channels map[string]map[string]bool // the owners in each of the user's channels; true for operators
	names    map[string]string          // of those owners
	owners   map[string]string          // by the folded name
	partners map[string]string          // the owner that private messages to a folded name go to
	topics   map[string]string          // by the channel
	former   []string                   // the owners who have left all lists, the latest last
}

func newRoster() roster {
	return roster{map[string]map[string]bool{}, map[string]string{}, map[string]string{}, map[string]string{}, map[string]string{}, nil}
}

// apart returns a name that tells a user from another one with the same name. Private messages to it go to that user.
func (r *roster) apart(name, owner string) string {
	distinct := name + "[" + hostOf(owner) + "]"
	for n := 2; r.pin(distinct, owner) != owner; n++ { // two hosts may differ only in case
		distinct = name + "[" + hostOf(owner) + number(n) + "]"
	}
	return distinct
}

// ownerApart returns the owner of a name that apart has made, or "". The cluster knows no such name.
func (r *roster) ownerApart(name string) string {
	if !strings.HasSuffix(name, "]") {
		return ""
	}
	return r.partners[fold(name)]
}

// pin lets private messages to a name go to an owner, unless they go to one already. It returns where they go.
func (r *roster) pin(name, owner string) string {
	if r.partners[fold(name)] == "" {
		r.partners[fold(name)] = owner
	}
	return r.partners[fold(name)]
}

// meant returns the owner whom the client knows by a name, from a conversation or else from a list, or "".
func (r *roster) meant(name string) string {
	return cmp.Or(r.partners[fold(name)], r.owners[fold(name)])
}

// withNames replaces the nicks of known users in a text by their names, so that a nick that the client has completed is a mention.
func (r *roster) withNames(text string) string {
	return textParts.ReplaceAllStringFunc(text, func(word string) string {
		if name := toName(word); name != word && r.meant(name) != "" {
			return name
		}
		return word
	})
}

// has reports whether a user is listed in a channel.
func (r *roster) has(channel, owner string) bool {
	_, is := r.channels[channel][owner]
	return is
}

// add lists a user in a channel of the user. One who is listed elsewhere keeps that name.
func (r *roster) add(channel, owner, name string, operator bool) {
	r.channels[channel][owner] = operator
	if r.names[owner] == "" {
		r.rename(owner, name)
	}
}

func (r *roster) rename(owner, name string) {
	r.forget(owner)
	r.names[owner], r.owners[fold(name)] = name, owner
}

func (r *roster) forget(owner string) {
	if key := fold(r.names[owner]); r.owners[key] == owner {
		delete(r.owners, key)
	}
	delete(r.names, owner)
}

// remove takes a user out of a channel, or out of all if that is "".
func (r *roster) remove(channel, owner string) {
	elsewhere := false
	for name, members := range r.channels {
		if channel == "" || name == channel {
			delete(members, owner)
		}
		elsewhere = elsewhere || r.has(name, owner)
	}
	if !elsewhere {
		r.forget(owner)
		r.former = append(r.former[max(0, len(r.former)+1-maxFormer):], owner)
	}
}

// seen returns the owners who are listed, or were lately.
func (r *roster) seen() []string { return append(slices.Sorted(maps.Keys(r.names)), r.former...) }

// drop removes a channel.
func (r *roster) drop(channel string) {
	for owner := range r.channels[channel] {
		r.remove(channel, owner)
	}
	delete(r.channels, channel)
	delete(r.topics, channel)
}
