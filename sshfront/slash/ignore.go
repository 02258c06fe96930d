package slash

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// ignoredUsers returns the users whom the caller ignores. Each is labeled with a current nickname, falling back to
// the last nickname and then to the key fingerprint.
func ignoredUsers(c Call) (all []chat.User) {
	c.View(func(st *fsm.State) {
		for _, who := range st.Profiles().OfUser(c.Who).Ignores {
			p, _ := st.Users().Get(who)
			u := chat.User{ID: who, Nick: chat.DisambiguateNick(st, who, p.Nick)}
			if n, ok := chat.ReachableNick(st, who, p.Nick); ok {
				u.Nick = n.Display
			}
			if u.Nick == "" {
				u.Nick = id.Short(who)
			}
			all = append(all, u)
		}
	})
	slices.SortFunc(all, func(a, b chat.User) int { return strings.Compare(a.Nick, b.Nick) })
	return all
}

func ignoredNames(c Call) (names []string) {
	for _, u := range ignoredUsers(c) {
		names = append(names, u.Nick)
	}
	return names
}

func runIgnore(c Call) Outcome {
	all := ignoredUsers(c)
	if c.Args == "" {
		if len(all) == 0 {
			return c.answerf("You ignore nobody. To ignore a user: /ignore NAME")
		}
		return answer(wrapItems(c.Width, 0, c.Lang.Text("You ignore %s: ", texts.FormatCount(len(all))), ignoredNames(c), c.listSeparator()))
	}
	change, err := c.Ignore(c.Args)
	if r, ok := err.(*chat.Refusal); ok && r.SimilarNick != "" {
		r.Hint = lang.New("To ignore that user: /ignore %s", r.SimilarNick)
	}
	return c.toOutcome(change, err)
}

func runUnignore(c Call) Outcome {
	if c.Args == "" {
		return refuseWithUsage(c)
	}
	typed := strings.TrimPrefix(c.Args, "@")
	owned, err := c.ResolveOwner(typed)
	all := ignoredUsers(c)
	i := slices.IndexFunc(all, func(u chat.User) bool { return err == nil && u.ID == owned.Owner })
	if i < 0 { // the nickname may have changed owner
		i = slices.IndexFunc(all, func(u chat.User) bool {
			last, _, _ := strings.Cut(u.Nick, " ")
			return strings.EqualFold(u.Nick, typed) || strings.EqualFold(last, typed) || id.Short(u.ID) == typed
		})
	}
	if i >= 0 {
		return c.toOutcome(c.Unignore(all[i]))
	}
	return c.refusef("You do not ignore %s. /ignore lists the users that you ignore.", texts.Shorten(typed))
}

func completeIgnoredNick(c Call, before, word string) []string {
	if before != "" {
		return nil
	}
	var names []string
	for _, u := range ignoredUsers(c) {
		if name, _, former := strings.Cut(u.Nick, " "); former {
			names = append(names, id.Short(u.ID))
		} else {
			names = append(names, name)
		}
	}
	return filterByPrefix(names, word)
}

// WithoutDeleted returns the messages with most tombstones of deleted messages omitted. It retains at most one
// tombstone per author, and never two adjacent ones. Readers can then see that messages were deleted, but tombstones
// do not fill the screen.
func WithoutDeleted(all []history.Message) []history.Message {
	if !slices.ContainsFunc(all, history.Message.Deleted) {
		return all
	}
	kept := make([]history.Message, 0, len(all))
	var thinner chathistory.TombstoneFilter
	for i := len(all) - 1; i >= 0; i-- {
		if thinner.ShouldShow(&all[i]) {
			kept = append(kept, all[i])
		}
	}
	slices.Reverse(kept)
	return kept
}
