package chat

import (
	"cmp"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/internal/texts"
)

// accountCommands are the commands for the user's own name, keys and settings.
func accountCommands() []Command {
	return []Command{
		{
			Name: "nick", Usage: "NAME", MaxWords: anyWords, ofExpiry: true,
			Help: "change your name to NAME. The old one is kept for you for {lease.grace}. If NAME is taken, you keep the old one. 1 to 24 letters or digits of any " +
				"language, with - _ . inside: bob-at-home",
			HelpIfRegistering: "change your name to NAME. The old one stays yours until you /release it, if it is registered. If NAME is taken, you keep " +
				"the old one. 1 to 24 letters or digits of any language, with - _ . inside: bob-at-home",
			Run:      changeNick,
			Synonyms: []string{"nickname", "rename"},
		},
		{
			Name: "set", Usage: "[NAME [VALUE]]", FreeText: true,
			Reads: bare,
			Help: "change how your terminals show things, who may write to you in private, and what /whois says about you, on every node. " +
				"Without arguments, list all settings. The VALUE - restores the default. Everybody can see your zone, pronouns and bio",
			Run:      set,
			Complete: completeSet,
			Synonyms: []string{
				"settings", "prefs", "preferences", "options", "config", "theme", "color", "bell", "timestamp", "tz", "timezone", "bio", "pronouns",
			},
		},
		notifyCommand(),
		{
			Name: "away", Usage: "[TEXT]", FreeText: true,
			Help: "show that you are away, with a reason: to users who write to you or mention you, in /names and in /whois, until you type /back. " +
				"Writing messages does not end it. After {idle.away} without typing on any terminal you are away without the command, until " +
				"you type again",
			Run:      func(c Call) Outcome { return c.outcome(c.actor().SetAway(c.Args)) },
			Also:     []string{"afk", "brb"},
			Synonyms: []string{"gone"},
		},
		{
			Name:     "back",
			Help:     "show that you are not away any more",
			Run:      func(c Call) Outcome { return c.outcome(c.actor().SetBack()) },
			Synonyms: []string{"unaway"},
		},
		{
			Name: "register", ofExpiry: true,
			Help: "reserve your name for {registration.ttl} after you last used it, instead of {lease.grace}, so that others can write to you in private " +
				"while you are gone",
			HelpIfRegistering: "reserve your name for {registration.ttl} after you last used it. This server does that when you log in or change your " +
				"name, unless you are a guest or have nearly {limit.names} names",
			Run: func(c Call) Outcome { return c.outcome(c.actor().SetRegistration(true)) },
		},
		{
			Name: "unregister", ofExpiry: true,
			Help:              "end /register. Your name is then kept for {lease.grace} after you leave, as others are",
			HelpIfRegistering: "end the registration of your name until your next login. It is then kept for {lease.grace} after you leave",
			Run:               func(c Call) Outcome { return c.outcome(c.actor().SetRegistration(false)) },
		},
		{
			Name: "release", Usage: "[NAME]", ofExpiry: true,
			Help:     "give up a name of yours that no terminal uses: one that you left, or registered. Without NAME, leave and give up the one that you use",
			Run:      release,
			Complete: completeUnusedName,
		},
		{
			Name: "key", Usage: "[add | remove KEY | CODE]", MaxWords: anyWords, Private: true,
			Help: "list the keys with which you can log in. add: get a code for another device. CODE: enter that code there. remove: lock out " +
				"one of your keys. The start of its fingerprint is enough",
			Run:      key,
			Complete: completeKey,
		},
		hostKeyCommand(),
		forgetCommand(),
		{
			Name: "quit", FreeText: true, ofExpiry: true,
			Help: "leave, as Ctrl-D does. Your name is kept for at least {lease.grace}; /release gives it up. Guests have no key, so their " +
				"names are not kept",
			HelpIfRegistering: "leave, as Ctrl-D does. A registered name is kept for {registration.ttl}; /release gives it up. Guests have no key, " +
				"so their names are not kept",
			Run:      func(c Call) Outcome { return Outcome{Quit: true, Answer: unread(c, c.Args)} },
			Also:     []string{"exit", "bye", "logout"},
			Synonyms: []string{"q", "disconnect"},
		},
	}
}

// unread says that a parting word goes nowhere. It is empty if there is none.
func unread(c Call, parting string) string {
	if parting == "" {
		return ""
	}
	return c.Lang.Text("Your parting words were not sent, because moniker shows none: %s", texts.Shorten(parting))
}

func changeNick(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	n, err := c.actor().NewName(c.Args)
	if err != nil {
		return refuse(WhyNot(c.Lang, err))
	}
	if n.Display == c.Nick.Display {
		return c.refusef("You are already %s. To change your name: /nick NAME", n.Display)
	}
	return Outcome{Take: &n}
}

// registersNames reports whether the cluster registers names at login.
func registersNames(c Call) bool {
	return fsm.Query(c.View, (*fsm.State).RegistersNames)
}

func release(c Call) Outcome {
	if c.Args == "" && !c.actor().HasTeamName() {
		return Outcome{Quit: true, GiveUp: true}
	}
	return c.outcome(c.actor().Release(cmp.Or(c.Args, c.Nick.Display)))
}

// completeUnusedName completes those of the user's names that no session uses.
func completeUnusedName(c Call, _, word string) []string {
	var names []string
	c.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(c.Who) {
			if n := st.Lease().Name(key); n.State != lease.Held && !n.Team {
				names = append(names, n.Display)
			}
		}
	})
	return withPrefix(names, word)
}
