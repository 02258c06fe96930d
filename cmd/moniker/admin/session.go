package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/nick"
)

// sessionJSON is a session.
type sessionJSON struct {
	ID       string         `json:"id"`
	Nick     string         `json:"nick"`
	Identity id.Identity    `json:"identity"`
	Key      id.Fingerprint `json:"key"` // the identity's key that this session logged in with
	Node     string         `json:"node"`
	Since    stamp          `json:"since"`
	Heard    int64          `json:"last_heard_ms"`
	Away     *int64         `json:"away_ms"` // time since the user went away; null if the user is not away
	Address  text           `json:"address"` // from where the user came; null if that is not known
	Purpose  text           `json:"purpose"` // terminal, pipe, command or bot; null if the session began below feature level 3
}

func (c *call) sessionCommand() *cobra.Command {
	kick := cli.Command("kick ID", "end a session; its user can log in again", c.kick)
	kick.Long = "End a session. ID is the first column of `session list`. The owner keeps the name for\n" +
		"the grace period, or longer if it is registered. To free the name:\n" +
		"moniker admin nick release NAME"
	return cli.Group("session", "connected users", queryCommand("list", "list all sessions", c.sessionList), kick)
}

func (c *call) sessionList(cmd *cobra.Command, _ []string) error {
	sessions := []sessionJSON{}
	var now stamp
	err := c.readGroups(cmd.Context(), func(s *fsm.State) { now = stamp(s.Clock()) }, func(s *fsm.State, group int) {
		for _, row := range s.Lease().SessionsIn(group) {
			sessions = append(sessions, copySession(s, row))
		}
	})
	if err != nil {
		return err
	}
	slices.SortFunc(sessions, func(a, b sessionJSON) int {
		return cmp.Or(cmp.Compare(a.Nick, b.Nick), cmp.Compare(a.Since, b.Since), cmp.Compare(a.ID, b.ID))
	})
	return showList(c, sessions, []column[sessionJSON]{
		{title: "SESSION", cell: func(s sessionJSON) string { return s.ID }},
		{title: "NAME", cell: func(s sessionJSON) string { return s.Nick }},
		{title: "NODE", cell: func(s sessionJSON) string { return s.Node }},
		{title: "SINCE (UTC)", cell: func(s sessionJSON) string { return s.Since.clock(now) }},
		{title: "LAST HEARD", cell: func(s sessionJSON) string { return ago(s.Heard) + " ago" }},
		{title: "ADDRESS", cell: func(s sessionJSON) string { return s.Address.orDash() }},
		{title: "KEY", cell: func(s sessionJSON) string { return short(s.Key) }},
		{title: "AWAY", cell: func(s sessionJSON) string {
			if s.Away == nil {
				return "-"
			}
			return ago(*s.Away)
		}},
		{title: "FOR", cell: func(s sessionJSON) string { return s.Purpose.orDash() }},
	})
}

func copySession(s *fsm.State, row lease.Session) sessionJSON {
	inc, _ := s.Lease().Incarnation(row.ID.Incarnation)
	// Each renewal of the node's lease says that its sessions are alive.
	heard := max(row.Heard, inc.Renewed)
	var away *int64
	if a, is := s.Away(row.Identity); is {
		away = new(until(s.Time(), a.At))
	}
	return sessionJSON{
		ID: sessionID(s, row.ID), Nick: s.Lease().Name(row.Nick).Display, Identity: row.Identity, Key: row.Print(),
		Node: nodeName(s, row.ID.Incarnation), Since: stamp(row.Wall), Heard: until(s.Time(), heard), Away: away,
		Address: text(s.Origins().Of(row.Identity).Address(row.ID)), Purpose: text(row.For.String()),
	}
}

// kickedJSON is the answer to `session kick`: the session and the state of its name.
type kickedJSON struct {
	ID      string `json:"id"`
	Nick    string `json:"nick"`
	State   string `json:"state"`         // held (by another session), grace, reserved or free
	Expires *int64 `json:"expires_in_ms"` // null if it is free
}

func (c *call) kick(cmd *cobra.Command, args []string) error {
	typed := args[0]
	var grace id.Duration
	if err := c.change(cmd.Context(), func(s *fsm.State) { grace = s.Settings().Span(setting.LeaseGrace) }); err != nil {
		return err
	}
	found, near := c.findSessions(typed)
	switch {
	case len(found) > 1:
		return cli.Failf("Free the name instead: moniker admin nick release NAME", "%d sessions have the id %s.", len(found), typed)
	case len(found) == 0 && len(near) > 0:
		return cli.Failf("Did you mean "+strings.Join(near, ", ")+"?", "there is no session %s.", typed)
	case len(found) == 0:
		return cli.Failf("To list all sessions: moniker admin session list", "there is no session %s.", typed)
	}
	was := found[0]
	name := fsm.Query(c.node.View, func(s *fsm.State) string { return s.Lease().Name(was.Nick).Display })
	if err := c.propose(cmd.Context(), fsm.Kick{Session: was.ID, By: c.Who}, "session "+typed); err != nil {
		return err
	}
	out := kickedJSON{ID: typed, Nick: name, State: "free"}
	var on []string
	registered := false
	c.node.View(func(s *fsm.State) {
		now := s.Lease().Name(was.Nick)
		if now.State == lease.Free || now.Owner != was.Identity {
			return
		}
		copied := copyName(s, now)
		on = copied.nodes()
		out.State = copied.State
		out.Expires = copied.Expires
		registered = copied.Registered
	})
	if c.json {
		return c.showJSON(out)
	}
	fmt.Fprintf(c.Stdout, "Session %s ended. %s\n", typed, nameAfterKick(out, on, registered, grace))
	return nil
}

// nameAfterKick says who has the name of a session that was ended.
func nameAfterKick(k kickedJSON, on []string, registered bool, grace id.Duration) string {
	switch {
	case k.State == "held":
		return fmt.Sprintf("%s has another session on %s.", k.Nick, strings.Join(on, ", "))
	case registered:
		return fmt.Sprintf("The name %s stays registered.", k.Nick)
	case k.State == "grace" && grace > 0:
		return fmt.Sprintf("The name %s is kept for its owner for %s.", k.Nick, formatSpan(grace))
	}
	return fmt.Sprintf("The name %s is free.", k.Nick)
}

// findSessions returns the sessions with the id that was typed. If there is none, near has
// ids that may have been meant: typed is a user's name, or lacks the node's name.
func (c *call) findSessions(typed string) (found []lease.Session, near []string) {
	const maxNear = 8
	name, err := nick.Parse(typed)
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) {
			for _, row := range s.Lease().SessionsIn(group) {
				full := sessionID(s, row.ID)
				switch {
				case full == typed:
					found = append(found, row)
				case row.ID.Short() == typed || (err == nil && row.Nick == name.Key):
					near = append(near, full)
				}
			}
		})
	}
	slices.Sort(near)
	return found, near[:min(len(near), maxNear)]
}
