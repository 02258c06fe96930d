package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// ignoredBy returns whom the user ignores, each by a present name, else by the last name,
// else by the key.
func ignoredBy(c Call) (all []ops.User) {
	c.View(func(st *fsm.State) {
		for _, who := range st.Profiles().Of(c.Who).Ignores {
			p, _ := st.People().Get(who)
			u := ops.User{ID: who, Name: ops.ToldApart(st, who, p.Nick)}
			if n, ok := ops.NameOf(st, who, p.Nick); ok {
				u.Name = n.Display
			}
			if u.Name == "" {
				u.Name = id.Short(who)
			}
			all = append(all, u)
		}
	})
	slices.SortFunc(all, func(a, b ops.User) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func ignoredNames(c Call) (names []string) {
	for _, u := range ignoredBy(c) {
		names = append(names, u.Name)
	}
	return names
}

func ignore(c Call) Outcome {
	all := ignoredBy(c)
	if c.Args == "" {
		if len(all) == 0 {
			return c.answerf("You ignore nobody. To ignore a user: /ignore NAME")
		}
		return answer(flow(c.Width, 0, c.Lang.Text("You ignore %s: ", texts.Count(len(all))), ignoredNames(c), c.comma()))
	}
	change, err := c.actor().Ignore(c.Args)
	if r, is := err.(*ops.Refusal); is && r.Similar != "" {
		r.Hint = lang.New("To ignore that user: /ignore %s", r.Similar)
	}
	return c.outcome(change, err)
}

func unignore(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	typed := strings.TrimPrefix(c.Args, "@")
	owned, err := c.actor().Owner(typed)
	all := ignoredBy(c)
	i := slices.IndexFunc(all, func(u ops.User) bool { return err == nil && u.ID == owned.Owner })
	if i < 0 { // the name may have another owner now
		i = slices.IndexFunc(all, func(u ops.User) bool {
			last, _, _ := strings.Cut(u.Name, " ")
			return strings.EqualFold(u.Name, typed) || strings.EqualFold(last, typed) || id.Short(u.ID) == typed
		})
	}
	if i >= 0 {
		return c.outcome(c.actor().Unignore(all[i]))
	}
	return c.refusef("You do not ignore %s. /ignore lists the users that you ignore.", texts.Shorten(typed))
}

func completeIgnored(c Call, before, word string) []string {
	if before != "" {
		return nil
	}
	var names []string
	for _, u := range ignoredBy(c) {
		if name, _, former := strings.Cut(u.Name, " "); former {
			names = append(names, id.Short(u.ID))
		} else {
			names = append(names, name)
		}
	}
	return withPrefix(names, word)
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
