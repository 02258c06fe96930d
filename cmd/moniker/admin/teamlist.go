package admin

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/admin/team"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/calls/pushtopic"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
)

// teamMemberJSON is a row of `team list`.
type teamMemberJSON struct {
	Nick       string      `json:"nick"`
	Identity   id.Identity `json:"identity"`
	Connected  bool        `json:"connected"`
	LastLogin  timestamp   `json:"last_login"`   // when the user was last logged in; null if never
	Push       string      `json:"push"`         // off, on, text or renew
	LogsInWith []string    `json:"logs_in_with"` // empty if the user is locked out
	Operator   bool        `json:"operator"`
	Bot        bool        `json:"bot"`

	hasPush         bool
	hasForeignTopic bool
}

// The values of teamMemberJSON.LogsInWith.
const (
	withKey         = "key"
	withCertificate = "certificate"
)

func (c *call) teamListCommand() *cobra.Command {
	var asFile bool
	cmd := queryCommand("list", "show who can be reached, and who can log in, during an outage", func(cmd *cobra.Command, _ []string) error {
		if asFile {
			return c.printTeamFile(cmd)
		}
		return c.runTeamList(cmd)
	})
	cmd.Flags().BoolVar(&asFile, "file", false, "print the present team as a team file, to edit and sync")
	cmd.Long = `List the team, with each member's last login, push and ways to log in.

PUSH shows the user's value of /set push. Only a drill shows whether a
phone rings. "renew" means that a key was removed, so pushes show no details
until the user takes a new address. An address for another ntfy server than
this node's shows as "off". Bots do not count as without push.

A member who logs in only with certificates is locked out if single sign-on
fails. A new nickname counts as a login.`
	return cmd
}

func (c *call) printTeamFile(cmd *cobra.Command) error {
	if c.json {
		return cli.UsageErrorf(cmd, "--file has no JSON form.")
	}
	var file string
	var outsiders []string
	if err := c.readState(cmd.Context(), func(s *fsm.State) { file, outsiders = team.Format(s), team.Outsiders(s) }); err != nil {
		return err
	}
	if file == "" {
		return cli.Failf("To admit one more key: moniker admin allow add KEY", "this server has no team.")
	}
	// The warnings are comments, because a terminal such as that of ssh -t puts them into the file.
	if len(outsiders) > 0 {
		c.printWarnings([]string{"# These users are not members, so a sync removes them unless you add their lines: " + strings.Join(outsiders, ", ")})
	}
	if c.loginsSuspended() {
		c.printWarnings([]string{"# These are the keys of the restored data. Delete each key that has been removed since."})
	}
	_, err := io.WriteString(c.Stdout, file)
	return err
}

func (c *call) runTeamList(cmd *cobra.Command) error {
	members := []teamMemberJSON{}
	var now timestamp
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		now = timestamp(s.Clock())
		for _, name := range s.Lease().Team() {
			members = append(members, teamMemberToJSON(s, name, c.config.PushURL))
		}
	})
	if err != nil {
		return err
	}
	defer c.warnOfUselessPush(members)
	if !c.json {
		defer fmt.Fprintln(c.Stdout, summarizeTeam(members))
	}
	return c.showList(members, []column[teamMemberJSON]{
		{title: "NAME", cell: func(m teamMemberJSON) string { return m.Nick }},
		{title: "LAST LOGIN", cell: func(m teamMemberJSON) string { return m.formatLastLogin(now) }},
		{title: "PUSH", cell: func(m teamMemberJSON) string {
			if m.Bot {
				return "bot"
			}
			return m.Push
		}},
		{title: "LOGS IN WITH", cell: func(m teamMemberJSON) string { return cmp.Or(strings.Join(m.LogsInWith, ", "), "nothing") }},
		{title: "OPERATOR", cell: func(m teamMemberJSON) string {
			if m.Operator {
				return "yes"
			}
			return ""
		}},
	})
}

func teamMemberToJSON(s *fsm.State, name lease.Ownership, pushURL string) teamMemberJSON {
	who := name.Owner
	m := teamMemberJSON{
		Nick: name.Display, Identity: who, Connected: s.Lease().Present(who), Push: profile.Off, LogsInWith: []string{}, Operator: s.IsOperator(who),
	}
	m.Bot = record.CountsAsBot(s, who)
	switch person, _ := s.Users().Get(who); {
	case m.Connected:
		m.LastLogin = timestamp(s.Clock())
	case len(s.Rooms().OfUser(who)) > 0: // a user is in a room from the first login on
		m.LastLogin = timestamp(max(person.LastSeenWall, name.Wall)) // an exec command changes only the nickname's time
	}
	if !s.MayLogIn(who) {
		return m
	}
	m.LogsInWith = loginMethods(s, who)
	prefs := s.Profiles().OfUser(who)
	m.hasPush = pushtopic.HasPush(prefs, pushURL)
	switch pushtopic.StateOf(prefs, pushURL) {
	case pushtopic.Valid:
		m.Push = prefs.Get(profile.Push)
	case pushtopic.Exposed:
		m.Push = "renew"
	case pushtopic.Foreign:
		m.hasForeignTopic = true
	}
	return m
}

// warnOfUselessPush explains why members who have turned push on count as without push.
func (c *call) warnOfUselessPush(members []teamMemberJSON) {
	var foreign []string
	for _, m := range members {
		if m.hasForeignTopic {
			foreign = append(foreign, m.Nick)
		}
	}
	switch {
	case len(foreign) > 0:
		fmt.Fprintf(c.Stderr, "These have a push address for an ntfy server that %s does not use: %s.\n"+
			"  Check that all nodes have the same --push. Then each must type /set push on.\n", c.config.Self, strings.Join(foreign, ", "))
	case c.config.PushURL == "" && slices.ContainsFunc(members, func(m teamMemberJSON) bool { return m.Push != profile.Off }):
		fmt.Fprintf(c.Stderr, "%s has no --push, so it counts every member as without push.\n", c.config.Self)
	}
}

// loginMethods returns whether the allowlist admits a user with a plain key, with a certificate, or with both.
func loginMethods(s *fsm.State, who id.Identity) []string {
	has := map[string]bool{}
	for _, k := range s.Keys().OfUser(who) {
		if pubkey.IsListedAuthority(s, k.Print) {
			has[withCertificate] = true
		} else if !s.UnlistedKey(k.Print) {
			has[withKey] = true
		}
	}
	return slices.DeleteFunc([]string{withKey, withCertificate}, func(method string) bool { return !has[method] })
}

func (m teamMemberJSON) formatLastLogin(now timestamp) string {
	age := id.Duration(now - m.LastLogin)
	switch {
	case m.Connected:
		return "now"
	case m.LastLogin == 0:
		return "never"
	case age > id.Day:
		age -= age % id.Day
	}
	return render.Ago(fsmtime.ToDuration(age)) + " ago"
}

func summarizeTeam(members []teamMemberJSON) string {
	var withoutPush, withoutKey int64
	usesCertificates := false
	for _, m := range members {
		if !m.hasPush && !m.Bot {
			withoutPush++
		}
		if !slices.Contains(m.LogsInWith, withKey) {
			withoutKey++
		}
		if slices.Contains(m.LogsInWith, withCertificate) {
			usesCertificates = true
		}
	}
	summary := fmt.Sprintf("%s. Without push: %s.", render.Plural(len(members), "member"), render.Thousands(withoutPush))
	if usesCertificates {
		summary += " Locked out if single sign-on fails: " + render.Thousands(withoutKey) + "."
	}
	return summary
}
