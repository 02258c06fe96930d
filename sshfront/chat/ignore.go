package chat

import (
	"math"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
)

// ignoredUser is an identity that the user ignores.
type ignoredUser struct {
	who  id.Identity
	name string
}

// ignoredBy returns whom the user ignores, each by a present name, else by the last name,
// else by the key.
func ignoredBy(c Call) (all []ignoredUser) {
	c.View(func(st *fsm.State) {
		for _, who := range st.Profiles().Of(c.Who).Ignores {
			p, _ := st.People().Get(who)
			u := ignoredUser{who, ToldApart(st, who, p.Nick)}
			if n, ok := nameOf(st, who, p.Nick); ok {
				u.name = n.Display
			}
			if u.name == "" {
				u.name = shortKey(who)
			}
			all = append(all, u)
		}
	})
	slices.SortFunc(all, func(a, b ignoredUser) int { return strings.Compare(a.name, b.name) })
	return all
}

func ignoredNames(c Call) (names []string) {
	for _, u := range ignoredBy(c) {
		names = append(names, u.name)
	}
	return names
}

const keyPrefix = "SHA256:"

// shortKey returns the part of a fingerprint by which people tell keys apart.
func shortKey(who id.Identity) string {
	return string(who[:min(len(who), len(keyPrefix)+8)])
}

func ignore(c Call) Outcome {
	all := ignoredBy(c)
	if c.Args == "" {
		if len(all) == 0 {
			return c.answerf("You ignore nobody. To ignore a user: /ignore NAME")
		}
		return answer(flow(c.Width, 0, c.Lang.Text("You ignore %s: ", count(len(all))), ignoredNames(c), c.comma()))
	}
	n, err := typedName(c.Args)
	if err != nil {
		return refuse(c.Lang.Error(err))
	}
	var has lease.Status
	var ok bool
	var limit int64
	c.View(func(st *fsm.State) {
		has, ok = ownerOf(st, n)
		limit = st.Settings().Get(setting.LimitIgnored)
	})
	switch {
	case !ok:
		return refuse(noSuchName(c, n))
	case has.Owner == c.Who:
		return c.refusef("%s is you.", has.Display)
	case has.Key != n.Key:
		return c.refusef("Nobody has the name %s, but %s%s looks like it. To ignore that user: /ignore %s", n.Display, has.Display, UnlikeIn(c.Lang, n.Display, has.Display), has.Display)
	case slices.ContainsFunc(all, func(u ignoredUser) bool { return u.who == has.Owner }):
		return c.answerf("You already ignore %s. /unignore %s ends it.", has.Display, has.Display)
	case int64(len(all)) >= limit:
		return c.refusef("You ignore %s, which is the limit. To make room for another: /unignore NAME", lang.Count(len(all), "user"))
	}
	return setIgnored(has.Owner, true, c.Lang.Text("You ignore %s, under any name. /unignore %s ends it.", has.Display, has.Display))
}

func unignore(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	typed := strings.TrimPrefix(c.Args, "@")
	var owner id.Identity
	if n, err := typedName(typed); err == nil {
		c.View(func(st *fsm.State) { owner = st.Lease().Name(n.Key).Owner })
	}
	all := ignoredBy(c)
	i := slices.IndexFunc(all, func(u ignoredUser) bool { return u.who == owner })
	if i < 0 { // the name may have another owner now
		i = slices.IndexFunc(all, func(u ignoredUser) bool {
			last, _, _ := strings.Cut(u.name, " ")
			return strings.EqualFold(u.name, typed) || strings.EqualFold(last, typed) || shortKey(u.who) == typed
		})
	}
	if i >= 0 {
		return setIgnored(all[i].who, false, c.Lang.Text("You no longer ignore %s.", all[i].name))
	}
	return c.refusef("You do not ignore %s. /ignore lists the users that you ignore.", shorten(typed))
}

func completeIgnored(c Call, before, word string) []string {
	if before != "" {
		return nil
	}
	var names []string
	for _, u := range ignoredBy(c) {
		if name, _, former := strings.Cut(u.name, " "); former {
			names = append(names, shortKey(u.who))
		} else {
			names = append(names, name)
		}
	}
	return withPrefix(names, word)
}

// setIgnored ignores an identity or ends that. done is the answer once it is so.
func setIgnored(who id.Identity, on bool, done string) Outcome {
	return Outcome{
		Propose: fsm.SetIgnored{Who: who, On: on}.By,
		Done:    func() string { return done },
	}
}

// ignoredNote warns the author of a private message that they ignore its reader and will not
// see an answer. It is empty if they do not.
func ignoredNote(c Call, who id.Identity, name string) (text string) {
	c.View(func(st *fsm.State) {
		if st.Profiles().Of(c.Who).Ignoring(who) {
			text = c.Lang.Text("You ignore %s and will not see an answer. /unignore %s ends that.", name, name)
		}
	})
	return text
}

// Heard returns messages without those of users whom the reader ignores.
func Heard(st *fsm.State, reader id.Identity, said []history.Message) []history.Message {
	own := st.Profiles().Of(reader)
	if len(own.Ignores) == 0 {
		return said
	}
	return slices.DeleteFunc(slices.Clone(said), func(m history.Message) bool { return own.Ignoring(m.From) })
}

// LastHeard returns the last n messages of a place that are not of users whom the reader ignores.
// Of the deleted ones it has only those that WithoutDeleted leaves.
func LastHeard(st *fsm.State, reader id.Identity, place string, n int) []history.Message {
	return lastWithoutDeleted(Heard(st, reader, st.History().Last(place, math.MaxInt)), n)
}

// WithoutDeleted leaves out deleted messages, except one of each author, and one where several
// follow each other. So readers see that something is missing, and it does not fill their screen.
func WithoutDeleted(all []history.Message) []history.Message {
	if !slices.ContainsFunc(all, history.Message.Deleted) {
		return all
	}
	return lastWithoutDeleted(all, len(all))
}

func lastWithoutDeleted(all []history.Message, n int) []history.Message {
	kept := make([]history.Message, 0, min(n, len(all)))
	var thinner past.Thinner
	for i := len(all) - 1; i >= 0 && len(kept) < n; i-- {
		if thinner.Keeps(&all[i]) {
			kept = append(kept, all[i])
		}
	}
	slices.Reverse(kept)
	return kept
}
