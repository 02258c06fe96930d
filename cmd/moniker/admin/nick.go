package admin

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/nicktext"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
)

// nickJSON describes a nickname, its owner and its sessions.
type nickJSON struct {
	Nick       string        `json:"nick"`
	Owner      id.Identity   `json:"owner"`
	State      string        `json:"state"`
	Registered bool          `json:"registered"`
	Token      string        `json:"token"`
	Expires    *int64        `json:"expires_in_ms"`
	Sessions   []sessionItem `json:"sessions"`
	Team       bool          `json:"team,omitempty"` // the nickname belongs to the team and does not expire

	whyItStays string // for tables; "" if the nickname is freed at Expires
}

type sessionItem struct {
	ID    string    `json:"id"`
	Node  string    `json:"node"`
	Since timestamp `json:"since"`
}

func (c *call) nickCommand() *cobra.Command {
	return cli.Group("nick", "manage nicknames and their owners",
		c.nickListCommand(),
		queryCommand("show NAME", "show a nickname's owner, state and sessions", c.runNickShow),
		queryCommand("history NAME", "list the changes of a nickname's ownership", c.runNickHistory),
		c.nickReleaseCommand(), c.nickRenameCommand(), c.nickReserveCommand(),
		cli.Command("register NAME", "keep a nickname for its owner beyond the grace period", func(cmd *cobra.Command, args []string) error {
			return c.setNickRegistered(cmd, args[0], true)
		}),
		cli.Command("refuse NAME", "forbid a nickname and its look-alikes for all users", c.runNickRefuse),
		cli.Command("permit NAME", "permit a refused nickname again", c.runNickPermit),
		queryCommand("refused", "list the refused nicknames", c.runNickRefusedList),
		cli.Command("unregister NAME", "end a nickname's registration", func(cmd *cobra.Command, args []string) error {
			return c.setNickRegistered(cmd, args[0], false)
		}))
}

func (c *call) nickListCommand() *cobra.Command {
	cmd := queryCommand("list", "list all nicknames", c.runNickList)
	cmd.Long = `List all nicknames, with their owners and the nodes of their sessions.

OWNER is an account. It is named after its first key, even if that key has been
removed since. "key list NAME" shows the keys that log in.

STATE is one of:

  held        its owner has a session
  grace       its owner has left, and only they can claim it for lease.grace
  reserved    the grace period is over, but the nickname is registered

TOKEN is the fencing token. Each claim of a free or reserved nickname raises it.

EXPIRES is the time until the nickname is free, unless its owner returns. For a
nickname that stays, it says why:

  in use      its owner has a session
  registered  it will be reserved for its owner, and only then counts down
  team        it belongs to a member of the team

For up to lease.ttl after a node dies, its sessions are still listed.`
	return cmd
}

func (c *call) runNickList(cmd *cobra.Command, _ []string) error {
	names := []nickJSON{}
	var groups [lease.Groups][]nickJSON // one slice per group of nicknames, because growing a single long slice would copy it while the state is locked
	err := c.readStateInGroups(cmd.Context(), func(*fsm.State) {}, func(s *fsm.State, group int) {
		for _, n := range s.Lease().NicksIn(group) {
			groups[group] = append(groups[group], nickToJSON(s, n))
		}
	})
	if err != nil {
		return err
	}
	names = append(names, slices.Concat(groups[:]...)...)
	slices.SortFunc(names, compareNicks)
	return c.showList(names, []column[nickJSON]{
		{title: "NAME", cell: func(n nickJSON) string { return n.Nick }},
		{title: "STATE", cell: func(n nickJSON) string { return n.State }},
		{title: "TOKEN", right: true, cell: func(n nickJSON) string { return n.Token }},
		{title: "EXPIRES", cell: func(n nickJSON) string { return nicktext.Expires(n.whyItStays, formatTimeLeft(*n.Expires)) }},
		{title: "OWNER", cell: func(n nickJSON) string { return shortKey(n.Owner) }},
		{title: "SESSIONS", cell: func(n nickJSON) string { return nullString(strings.Join(n.nodes(), ", ")).orDash() }},
	})
}

func compareNicks(a, b nickJSON) int { return cmp.Compare(a.Nick, b.Nick) }

// nodes returns the sorted names of the nodes that host the nickname's sessions.
func (n nickJSON) nodes() []string {
	var on []string
	for _, s := range n.Sessions {
		if !slices.Contains(on, s.Node) {
			on = append(on, s.Node)
		}
	}
	slices.Sort(on)
	return on
}

func nickToJSON(s *fsm.State, n lease.Status) nickJSON {
	j := nickJSON{
		Nick: n.Display, Owner: n.Owner, State: record.StateName(n.State), Registered: n.Registered, Token: n.Token.String(),
		Expires: new(record.ExpiresInMS(s, n)), Sessions: []sessionItem{}, Team: n.Team, whyItStays: nicktext.WhyItStays(n),
	}
	for _, sid := range n.Live {
		row, _ := s.Lease().Session(sid)
		j.Sessions = append(j.Sessions, sessionItem{ID: sessionID(s, sid), Node: nodeName(s, sid.Incarnation), Since: timestamp(row.Wall)})
	}
	return j
}

func (c *call) runNickShow(cmd *cobra.Command, args []string) error {
	name, err := parseNick(args[0])
	if err != nil {
		return err
	}
	var found nickLookup
	var j nickJSON
	var grace id.Duration
	var now timestamp
	err = c.readState(cmd.Context(), func(s *fsm.State) {
		found = lookupNick(s, name)
		grace, now = s.Settings().Span(setting.LeaseGrace), timestamp(s.Clock())
		j = nickToJSON(s, found.Status)
	})
	switch {
	case err != nil:
		return err
	case found.State == lease.Free:
		return found.notInUseError()
	case c.json:
		return c.showJSON(j)
	}
	io.WriteString(c.Stdout, describeNick(j, grace, now))
	return nil
}

func describeNick(n nickJSON, grace id.Duration, now timestamp) string {
	then := "free"
	switch {
	case n.State == "held" && !n.Owner.Guest():
		then = formatDuration(grace) + " of grace"
	case n.State == "grace" && n.Registered:
		then = "reserved: it is registered"
	}
	future := formatTimeLeft(*n.Expires) + " left, then " + then
	if n.Team {
		future = "a nickname of the team does not expire"
	}
	out := padLabel(n.Nick) + fmt.Sprintf("%s, fencing token %s; %s\n", n.State, n.Token, future)
	out += padLabel("owner") + string(n.Owner) + "\n"
	for _, s := range n.Sessions {
		out += padLabel("session") + fmt.Sprintf("%s on %s since %s UTC\n", s.ID, s.Node, s.Since.format(now))
	}
	return out
}

// runNickHistory lists the retained ownership changes of a nickname, oldest first. It also works for a nickname that
// is not in use.
func (c *call) runNickHistory(cmd *cobra.Command, args []string) error {
	name, err := parseNick(args[0])
	if err != nil {
		return err
	}
	var found nickLookup
	var changes []ownerlog.Entry
	var now timestamp
	err = c.readState(cmd.Context(), func(s *fsm.State) {
		now, found = timestamp(s.Clock()), lookupNick(s, name)
		changes = slices.Clone(s.OwnerLog().OfNick(name.Key))
	})
	switch {
	case err != nil:
		return err
	case len(changes) == 0 && found.similar != "":
		return found.notInUseError()
	}
	events := make([]eventJSON, 0, len(changes))
	for _, e := range changes {
		events = append(events, ownerLogEntryToJSON(e))
	}
	return c.showList(events, []column[eventJSON]{
		{title: "TIME (UTC)", cell: func(e eventJSON) string { return e.Time.format(now) }},
		{title: "EVENT", cell: func(e eventJSON) string { return e.Event }},
		{title: "TOKEN", right: true, cell: func(e eventJSON) string { return string(e.Token) }},
		{title: "OWNER", cell: func(e eventJSON) string { return shortKey(e.Owner) }},
		{title: "NODE", cell: func(e eventJSON) string { return e.Node.orDash() }},
		{title: "WHY", cell: func(e eventJSON) string { return e.causeCell().orDash() }},
	})
}

// ownerLogEntryToJSON converts an entry of the ownership log to the event format of `watch`.
func ownerLogEntryToJSON(e ownerlog.Entry) eventJSON {
	cause, by := record.CauseAndActor(e.Cause, e.By)
	j := eventJSON{
		Time: timestamp(e.Wall), Index: e.ID.Index, Event: lookupEventKind(e.Kind).name, Nick: nullString(e.Nick), Token: nullString(e.Token.String()),
		Owner: nullString(e.Identity), Node: nullString(e.Node), By: nullString(by), Cause: nullString(cause),
	}
	if e.Session.Number != 0 && e.Node != "" {
		j.Session = nullString(e.Node + "-" + e.Session.Short())
	}
	return j
}

// nickLookup is the result of looking up a nickname given by an operator.
type nickLookup struct {
	requested nick.Nickname
	lease.Status
	lastOwner id.Identity // the current owner, or else the most recent owner; empty if unknown
	lastNick  string      // the nickname as lastOwner spelled it
	similar   string      // a lookalike nickname that is in use; set only if the requested nickname is not in use
}

// lookupNick looks up a nickname given by an operator. A lookalike nickname is reported but never matched, because it
// belongs to another user.
func lookupNick(s *fsm.State, requested nick.Nickname) nickLookup {
	owned, _ := lookup.Owner(s, lease.Nick(requested))
	last, _ := lookup.LastOwner(s, requested.Key)
	if owned.Key == requested.Key {
		return nickLookup{requested: requested, Status: owned, lastOwner: owned.Owner, lastNick: owned.Display}
	}
	return nickLookup{requested: requested, similar: owned.Display, lastOwner: last.Identity, lastNick: last.Nick}
}

// notInUseError returns the error for a nickname that has no owner.
func (n nickLookup) notInUseError() error {
	hint := nickListHint
	if n.similar != "" {
		hint = n.similar + texts.LookAlikeHint(lang.English, n.requested.Display, n.similar) + " looks similar, but is another nickname.\n" + hint
	}
	return cli.Failf(hint, "no user has the nickname %s.", n.requested.Display)
}
