package slash

import (
	"cmp"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// accountCommands returns the commands that manage the user's own nickname, keys and settings.
func accountCommands() []Command {
	return []Command{
		{
			Name: "nick", Usage: "NAME", MaxWords: unlimitedWords, helpMentionsExpiry: true,
			Help: "change your nickname to NAME. The old one is kept for you for {lease.grace}. If NAME is taken, you keep the old " +
				"one. 1 to 24 letters or digits of any language, with - _ . inside: bob-at-home",
			HelpIfRegistering: "change your nickname to NAME. The old one stays yours until you /release it, if it is registered. " +
				"If NAME is taken, you keep the old one. 1 to 24 letters or digits of any language, with - _ . inside: bob-at-home",
			Run:      runNick,
			Synonyms: []string{"nickname", "rename"},
		},
		{
			Name: "set", Usage: "[NAME [VALUE]]", FreeText: true, ofUser: true,
			Reads: hasNoArgs,
			Help: "list or change your preferences. They apply on every node: how your terminals show things, who may send you " +
				"direct messages, and what /whois shows about you. The VALUE - restores the default. All users can see your zone, pronouns " +
				"and bio",
			Run:      runSlashSet,
			Complete: completeSettingArgs,
			Synonyms: []string{
				"settings", "prefs", "preferences", "options", "config", "theme", "color", "bell", "timestamp", "tz", "timezone", "bio", "pronouns",
			},
		},
		notifyCommand(),
		{
			Name: "away", Usage: "[TEXT]", FreeText: true, ofUser: true,
			Help: "mark yourself as away until /back, with TEXT as the reason. It is shown in /names, in /whois and to users who " +
				"write to you or mention you. Sending messages does not end it. After {idle.away} without typing on any terminal you are " +
				"away automatically, until you type again",
			Run:      func(c Call) Outcome { return c.toOutcome(c.SetAway(c.Args)) },
			Also:     []string{"afk", "brb"},
			Synonyms: []string{"gone", "status"},
		},
		{
			Name:     "back",
			Help:     "show that you are not away any more",
			Run:      func(c Call) Outcome { return c.toOutcome(c.ClearAway()) },
			Synonyms: []string{"unaway"},
		},
		{
			Name: "register", helpMentionsExpiry: true, isUseless: isOnTeamServer,
			Help: "reserve your nickname for {registration.ttl} after you last used it, instead of {lease.grace}, so that others " +
				"can send you direct messages while you are offline",
			HelpIfRegistering: "reserve your nickname for {registration.ttl} after you last used it. This server does that when " +
				"you log in or change your nickname, unless you are a guest or have nearly {limit.names} nicknames",
			Run: func(c Call) Outcome { return c.toOutcome(c.SetRegistration(true)) },
		},
		{
			Name: "unregister", helpMentionsExpiry: true, isUseless: isOnTeamServer,
			Help:              "end the registration of your nickname. It is then kept for {lease.grace} after you leave",
			HelpIfRegistering: "end the registration of your nickname until your next login. It is then kept for {lease.grace} after you leave",
			Run:               func(c Call) Outcome { return c.toOutcome(c.SetRegistration(false)) },
		},
		{
			Name: "release", Usage: "[NAME]", helpMentionsExpiry: true, isUseless: isOnTeamServer,
			Help: "give up a nickname of yours that no terminal uses: one that you left, or registered. Without NAME, leave " +
				"and give up the one that you use",
			Run:      runRelease,
			Complete: completeUnusedName,
		},
		{
			Name: "key", Usage: "[add | remove KEY | CODE]", MaxWords: unlimitedWords, Private: true, takesKeyCode: true,
			Help: "list, add or remove the SSH keys with which you log in. add: get a code for another device. CODE: enter that " +
				"code there. remove: lock out one of your keys. The start of its fingerprint is enough",
			helpOnTeamServer: lang.New("list or remove the SSH keys with which you log in. On this server, only an operator adds keys. " +
				"remove: lock out one of your keys. The start of its fingerprint is enough"),
			Run:      runSlashKey,
			Complete: completeKey,
		},
		hostKeyCommand(),
		newSlashForgetCommand(),
		{
			Name: "quit", FreeText: true, discardsText: true, helpMentionsExpiry: true,
			Help: "leave the chat, as Ctrl-D does. Your nickname is kept for at least {lease.grace}; /release gives it up. Guests " +
				"have no key, so their nicknames are not kept",
			HelpIfRegistering: "leave the chat, as Ctrl-D does. A registered nickname is kept for {registration.ttl}; /release " +
				"gives it up. Guests have no key, so their nicknames are not kept",
			Run:      func(c Call) Outcome { return Outcome{Quit: true, Answer: unsentPartMessageNotice(c, c.Args)} },
			Also:     []string{"exit", "bye", "logout"},
			Synonyms: []string{"disconnect"},
		},
	}
}

// unsentPartMessageNotice returns a notice that the user's parting message was not sent. It returns "" if there is no
// parting message.
func unsentPartMessageNotice(c Call, parting string) string {
	if parting == "" {
		return ""
	}
	return c.Lang.Text("Your parting words were not sent, because moniker shows none: %s", texts.Shorten(parting))
}

func runNick(c Call) Outcome {
	if c.Args == "" {
		return refuseWithUsage(c)
	}
	n, err := c.ParseNickToClaim(c.Args)
	if err != nil {
		return refuse(c.Lang.Error(err))
	}
	if n.Display == c.Nick.Display {
		return c.refusef("You are already %s. To change your nickname: /nick NAME", n.Display)
	}
	if err := c.ConfirmNickIsNotKeyCode(n); err != nil {
		return c.errorOutcome(err)
	}
	return Outcome{ClaimNick: &n}
}

// isAutoRegistrationEnabled reports whether the cluster registers nicknames at login.
func isAutoRegistrationEnabled(c Call) bool {
	return fsm.Query(c.View, (*fsm.State).RegistersNicks)
}

// isOnTeamServer reports whether the caller is a team member on a server with an allowlist.
func isOnTeamServer(c Call) bool {
	return fsm.Query(c.View, func(st *fsm.State) bool { return texts.IsOnTeamServer(st, c.Who) })
}

// runRelease implements /release. With registration.auto, it also frees a registered nickname.
func runRelease(c Call) Outcome {
	if c.Args == "" && !c.HasTeamNick() {
		return Outcome{Quit: true, ReleaseNick: true}
	}
	return c.toOutcome(c.ReleaseNick(cmp.Or(c.Args, c.Nick.Display)))
}

// completeUnusedName returns the tab completions among the user's own nicknames that no session is using.
func completeUnusedName(c Call, _, word string) []string {
	var names []string
	c.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(c.Who) {
			if n := st.Lease().Nick(key); n.State != lease.Held && !n.Team {
				names = append(names, n.Display)
			}
		}
	})
	return filterByPrefix(names, word)
}
