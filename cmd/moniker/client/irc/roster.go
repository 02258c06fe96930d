package irc

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// maxFormerMembers is how many users the roster remembers after they have left all shared channels, so that they can
// still be banned by host.
const maxFormerMembers = 1000

// roster mirrors the client's view of channels and their members. IRC identifies a user by a single nick. moniker
// identifies a user by an identity (the owner), which may have several nicknames.
type roster struct {
	channels map[string]map[string]bool // maps each joined channel to its members' identities; the value is true for a room operator
	names    map[string]string          // maps an identity to its nickname
	owners   map[string]string          // maps a case-folded nickname to the identity that owns it
	partners map[string]string          // maps a case-folded nickname to the identity that gets the direct messages sent to that nickname
	topics   map[string]string          // maps a channel to its topic
	flags    map[string]map[string]bool // maps a channel to its modes; see flagsOf
	former   []string                   // identities that have left all shared channels, most recent last
}

func newRoster() roster {
	return roster{
		channels: map[string]map[string]bool{}, names: map[string]string{}, owners: map[string]string{},
		partners: map[string]string{}, topics: map[string]string{}, flags: map[string]map[string]bool{},
	}
}

// makeAlias returns an alias of the form name[host] that distinguishes a user from another with the same nickname.
// Direct messages to the alias go to that user.
func (r *roster) makeAlias(name, owner string) string {
	distinct := name + "[" + hostForIdentity(owner) + "]"
	// add a number if the alias is taken, which can happen when two users' hosts differ only in case
	for n := 2; r.bindNickToIdentity(distinct, owner) != owner; n++ {
		distinct = name + "[" + hostForIdentity(owner) + formatInt(n) + "]"
	}
	return distinct
}

// aliasOwner returns the identity behind an alias created by makeAlias, or "". Aliases are unknown to the cluster.
func (r *roster) aliasOwner(name string) string {
	if !strings.HasSuffix(name, "]") {
		return ""
	}
	return r.partners[foldName(name)]
}

// bindNickToIdentity binds a nickname to an identity for direct messages, unless the nickname is already bound. It
// returns the bound identity.
func (r *roster) bindNickToIdentity(name, owner string) string {
	if r.partners[foldName(name)] == "" {
		r.partners[foldName(name)] = owner
	}
	return r.partners[foldName(name)]
}

// identityForNick returns the identity that the client knows by a nickname, or "". Direct message partners take
// precedence over channel members.
func (r *roster) identityForNick(name string) string {
	return cmp.Or(r.partners[foldName(name)], r.owners[foldName(name)])
}

// translateNicks replaces the IRC nicks of known users in text with their moniker nicknames, so that a tab-completed
// nick counts as a mention.
func (r *roster) translateNicks(text string) string {
	return textParts.ReplaceAllStringFunc(text, func(word string) string {
		if name := fromIRCNick(word); name != word && r.identityForNick(name) != "" {
			return name
		}
		return word
	})
}

// hasMember reports whether a user is listed in a channel.
func (r *roster) hasMember(channel, owner string) bool {
	_, is := r.channels[channel][owner]
	return is
}

// add adds a user to a joined channel. A user who is already in the roster keeps the nickname recorded there.
func (r *roster) add(channel, owner, name string, operator bool) {
	r.channels[channel][owner] = operator
	if r.names[owner] == "" {
		r.rename(owner, name)
	}
}

func (r *roster) rename(owner, name string) {
	r.removeName(owner)
	r.names[owner], r.owners[foldName(name)] = name, owner
}

func (r *roster) removeName(owner string) {
	if key := foldName(r.names[owner]); r.owners[key] == owner {
		delete(r.owners, key)
	}
	delete(r.names, owner)
}

// remove removes a user from a channel, or from all channels if channel is "".
func (r *roster) remove(channel, owner string) {
	elsewhere := false
	for name, members := range r.channels {
		if channel == "" || name == channel {
			delete(members, owner)
		}
		elsewhere = elsewhere || r.hasMember(name, owner)
	}
	if !elsewhere {
		r.removeName(owner)
		r.former = append(r.former[max(0, len(r.former)+1-maxFormerMembers):], owner)
	}
}

// knownIdentities returns the identities that are in the roster or have left it recently.
func (r *roster) knownIdentities() []string {
	return append(slices.Sorted(maps.Keys(r.names)), r.former...)
}

// removeChannel removes a channel with its member list and topic.
func (r *roster) removeChannel(channel string) {
	for owner := range r.channels[channel] {
		r.remove(channel, owner)
	}
	delete(r.channels, channel)
	delete(r.topics, channel)
	delete(r.flags, channel)
}
