package admin

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/nick"
	"moniker/sshfront/record"
)

// nameJSON is a user name.
type nameJSON struct {
	Nick       string        `json:"nick"`
	Owner      id.Identity   `json:"owner"`
	State      string        `json:"state"`
	Registered bool          `json:"registered"`
	Token      string        `json:"token"`
	Expires    *int64        `json:"expires_in_ms"`
	Sessions   []sessionItem `json:"sessions"`
	Team       bool          `json:"team,omitempty"` // the name does not expire
}

type sessionItem struct {
	ID    string `json:"id"`
	Node  string `json:"node"`
	Since stamp  `json:"since"`
}

func (c *call) nickCommand() *cobra.Command {
	return cli.Group("nick", "user names and their owners",
		queryCommand("list", "list all names", c.nickList),
		queryCommand("show NAME", "show a name", c.nickShow),
		queryCommand("history NAME", "list the changes of a name's ownership", c.nickHistory),
		c.releaseCommand(), c.renameCommand(), c.reserveCommand(),
		cli.Command("register NAME", "keep a name for its owner beyond the grace period", func(cmd *cobra.Command, args []string) error {
			return c.nickRegister(cmd, args[0], true)
		}),
		cli.Command("refuse NAME", "refuse a name, and those that look like it, to everybody", c.nickRefuse),
		cli.Command("permit NAME", "permit a name again", c.nickPermit),
		queryCommand("refused", "list the names that are refused", c.nickRefused),
		cli.Command("unregister NAME", "end a name's registration", func(cmd *cobra.Command, args []string) error {
			return c.nickRegister(cmd, args[0], false)
		}))
}

func (c *call) nickList(cmd *cobra.Command, _ []string) error {
	names := []nameJSON{}
	var groups [lease.Groups][]nameJSON // one long list would be copied under the lock when it grows
	err := c.readGroups(cmd.Context(), func(*fsm.State) {}, func(s *fsm.State, group int) {
		for _, n := range s.Lease().NamesIn(group) {
			groups[group] = append(groups[group], copyName(s, n))
		}
	})
	if err != nil {
		return err
	}
	names = append(names, slices.Concat(groups[:]...)...)
	slices.SortFunc(names, func(a, b nameJSON) int { return cmp.Compare(a.Nick, b.Nick) })
	return showList(c, names, []column[nameJSON]{
		{title: "NAME", cell: func(n nameJSON) string { return n.Nick }},
		{title: "STATE", cell: func(n nameJSON) string { return n.State }},
		{title: "TOKEN", right: true, cell: func(n nameJSON) string { return n.Token }},
		{title: "LEFT", cell: nameJSON.left},
		{title: "KEY", cell: func(n nameJSON) string { return short(n.Owner) }},
		{title: "SESSIONS", cell: func(n nameJSON) string { return text(strings.Join(n.nodes(), ", ")).orDash() }},
	})
}

func (n nameJSON) isPermanent() bool { return n.Team && n.State == "reserved" }

// left returns how long the name stays in its state.
func (n nameJSON) left() string {
	if n.isPermanent() {
		return "-"
	}
	return left(*n.Expires)
}

// nodes returns the nodes that the name's sessions are on, sorted.
func (n nameJSON) nodes() []string {
	var on []string
	for _, s := range n.Sessions {
		if !slices.Contains(on, s.Node) {
			on = append(on, s.Node)
		}
	}
	slices.Sort(on)
	return on
}

func copyName(s *fsm.State, n lease.Status) nameJSON {
	j := nameJSON{
		Nick: n.Display, Owner: n.Owner, State: record.StateName(n.State), Registered: n.Registered, Token: n.Token.String(),
		Expires: new(record.ExpiresInMS(s, n)), Sessions: []sessionItem{}, Team: n.Team,
	}
	for _, sid := range n.Live {
		row, _ := s.Lease().Session(sid)
		j.Sessions = append(j.Sessions, sessionItem{ID: sessionID(s, sid), Node: nodeName(s, sid.Incarnation), Since: stamp(row.Wall)})
	}
	return j
}

func (c *call) nickShow(cmd *cobra.Command, args []string) error {
	name, err := parseNick(args[0])
	if err != nil {
		return err
	}
	var found foundName
	var j nameJSON
	var grace id.Duration
	var now stamp
	err = c.read(cmd.Context(), func(s *fsm.State) {
		found = lookUp(s, name)
		grace, now = s.Settings().Span(setting.LeaseGrace), stamp(s.Clock())
		j = copyName(s, found.Status)
	})
	switch {
	case err != nil:
		return err
	case found.State == lease.Free:
		return found.notInUse()
	case c.json:
		return c.showJSON(j)
	}
	io.WriteString(c.Stdout, describeName(j, grace, now))
	return nil
}

func describeName(n nameJSON, grace id.Duration, now stamp) string {
	then := "free"
	switch {
	case n.State == "held":
		then = formatSpan(grace) + " of grace"
	case n.State == "grace" && n.Registered:
		then = "reserved: it is registered"
	}
	future := n.left() + " left, then " + then
	if n.isPermanent() {
		future = "a name of the team does not expire"
	}
	out := label(n.Nick) + fmt.Sprintf("%s, token %s; %s\n", n.State, n.Token, future)
	out += label("key") + string(n.Owner) + "\n"
	for _, s := range n.Sessions {
		out += label("session") + fmt.Sprintf("%s on %s since %s UTC\n", s.ID, s.Node, s.Since.clock(now))
	}
	return out
}

// nickHistory lists the changes of a name's ownership that the cluster remembers, oldest
// first. A name that is not in use can have a history.
func (c *call) nickHistory(cmd *cobra.Command, args []string) error {
	name, err := parseNick(args[0])
	if err != nil {
		return err
	}
	var found foundName
	var changes []ownerlog.Entry
	var now stamp
	err = c.read(cmd.Context(), func(s *fsm.State) {
		now, found = stamp(s.Clock()), lookUp(s, name)
		changes = slices.Clone(s.OwnerLog().Of(name.Key))
	})
	switch {
	case err != nil:
		return err
	case len(changes) == 0 && found.similar != "":
		return found.notInUse()
	}
	events := make([]eventJSON, 0, len(changes))
	for _, e := range changes {
		events = append(events, pastEvent(e))
	}
	return showList(c, events, []column[eventJSON]{
		{title: "TIME (UTC)", cell: func(e eventJSON) string { return e.Time.clock(now) }},
		{title: "EVENT", cell: func(e eventJSON) string { return e.Event }},
		{title: "TOKEN", right: true, cell: func(e eventJSON) string { return string(e.Token) }},
		{title: "KEY", cell: func(e eventJSON) string { return short(e.Owner) }},
		{title: "NODE", cell: func(e eventJSON) string { return e.Node.orDash() }},
		{title: "WHY", cell: func(e eventJSON) string { return e.Why.orDash() }},
	})
}

// pastEvent returns an entry of the ownership log as watch shows it.
func pastEvent(e ownerlog.Entry) eventJSON {
	j := eventJSON{
		Time: stamp(e.Wall), Index: e.ID.Index, Event: watchedAs(e.Kind).name, Nick: text(e.Nick), Token: text(e.Token.String()),
		Owner: text(e.Identity), Node: text(e.Node), By: text(e.By), Why: text(record.Cause(e.Why)),
	}
	if e.Session.Number != 0 && e.Node != "" {
		j.Session = text(e.Node + "-" + e.Session.Short())
	}
	return j
}

// foundName is what the state has about a name that an operator typed.
type foundName struct {
	typed nick.Name
	lease.Status
	last     id.Identity // the owner, or the last owner if the name is not in use; empty if none is known
	lastNick string      // the name as that owner wrote it
	similar  string      // a name in use that looks like typed, if typed itself is not in use
}

// lookUp finds a name that an operator typed. Commands never act on a name that only looks
// like it, because that belongs to another person.
func lookUp(s *fsm.State, typed nick.Name) foundName {
	owned, last := chat.Owners(s, lease.Nick(typed))
	if owned.Key == typed.Key {
		return foundName{typed: typed, Status: owned, last: owned.Owner, lastNick: owned.Display}
	}
	return foundName{typed: typed, similar: owned.Display, last: last.Identity, lastNick: last.Nick}
}

// notInUse returns the error of a command about a name that has no owner.
func (n foundName) notInUse() error {
	do := listNames
	if n.similar != "" {
		do = n.similar + chat.Unlike(n.typed.Display, n.similar) + " looks similar, but is another name.\n" + do
	}
	return cli.Failf(do, "no user has the name %s.", n.typed.Display)
}
