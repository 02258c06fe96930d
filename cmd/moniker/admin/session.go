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
	"moniker/sshfront/text/nick"
)

// sessionJSON describes a user's session in JSON output.
type sessionJSON struct {
	ID              string         `json:"id"`
	Nick            string         `json:"nick"`
	Identity        id.Identity    `json:"identity"`
	Key             id.Fingerprint `json:"key"` // the key that the session logged in with; a user may have several keys
	Node            string         `json:"node"`
	Since           timestamp      `json:"since"`
	LastHeardMillis int64          `json:"last_heard_ms"`
	Away            *int64         `json:"away_ms"` // time since the user went away; null if the user is not away
	Address         nullString     `json:"address"` // the client's remote address; null if unknown
	Purpose         nullString     `json:"purpose"` // the session's interface (terminal, pipe, command or bot); null for a session in older data
}

func (c *call) sessionCommand() *cobra.Command {
	kick := cli.Command("kick ID", "end a session; its user can log in again", c.runSessionKick)
	kick.Long = "End a session. ID is the first column of `session list`. The owner keeps the\n" +
		"nickname for the grace period, or longer if it is registered. To free the\n" +
		"nickname: moniker admin nick release NAME"
	return cli.Group("session", "list and end sessions", queryCommand("list", "list all sessions", c.runSessionList), kick)
}

func (c *call) runSessionList(cmd *cobra.Command, _ []string) error {
	sessions := []sessionJSON{}
	var now timestamp
	err := c.readStateInGroups(cmd.Context(), func(s *fsm.State) { now = timestamp(s.Clock()) }, func(s *fsm.State, group int) {
		for _, row := range s.Lease().SessionsIn(group) {
			sessions = append(sessions, sessionToJSON(s, row))
		}
	})
	if err != nil {
		return err
	}
	slices.SortFunc(sessions, func(a, b sessionJSON) int {
		return cmp.Or(cmp.Compare(a.Nick, b.Nick), cmp.Compare(a.Since, b.Since), cmp.Compare(a.ID, b.ID))
	})
	return c.showList(sessions, []column[sessionJSON]{
		{title: "SESSION", cell: func(s sessionJSON) string { return s.ID }},
		{title: "NAME", cell: func(s sessionJSON) string { return s.Nick }},
		{title: "NODE", cell: func(s sessionJSON) string { return s.Node }},
		{title: "SINCE (UTC)", cell: func(s sessionJSON) string { return s.Since.format(now) }},
		{title: "LAST HEARD", cell: func(s sessionJSON) string { return formatMillis(s.LastHeardMillis) + " ago" }},
		{title: "ADDRESS", cell: func(s sessionJSON) string { return s.Address.orDash() }},
		{title: "KEY", cell: func(s sessionJSON) string { return shortKey(s.Key) }},
		{title: "AWAY", cell: func(s sessionJSON) string {
			if s.Away == nil {
				return "-"
			}
			return formatMillis(*s.Away)
		}},
		{title: "FOR", cell: func(s sessionJSON) string { return s.Purpose.orDash() }},
	})
}

func sessionToJSON(s *fsm.State, row lease.Session) sessionJSON {
	inc, _ := s.Lease().Incarnation(row.ID.Incarnation)
	// A renewal of the node's lease counts as a heartbeat for all of the node's sessions.
	heard := max(row.Heard, inc.Renewed)
	var away *int64
	if a, is := s.Away(row.Identity); is {
		away = new(millisUntil(s.Time(), a.At))
	}
	return sessionJSON{
		ID: sessionID(s, row.ID), Nick: s.Lease().Nick(row.Nick).Display, Identity: row.Identity, Key: row.Print(),
		Node: nodeName(s, row.ID.Incarnation), Since: timestamp(row.Wall), LastHeardMillis: millisUntil(s.Time(), heard), Away: away,
		Address: nullString(s.Origins().OfUser(row.Identity).Address(row.ID)), Purpose: nullString(row.For.String()),
	}
}

// sessionKickJSON is the output of `session kick`. It has the ended session and the resulting state of its nickname.
type sessionKickJSON struct {
	ID      string `json:"id"`
	Nick    string `json:"nick"`
	State   string `json:"state"`         // held (by another session), grace, reserved or free
	Expires *int64 `json:"expires_in_ms"` // null if the nickname is free
}

func (c *call) runSessionKick(cmd *cobra.Command, args []string) error {
	arg := args[0]
	var grace id.Duration
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) { grace = s.Settings().Span(setting.LeaseGrace) }); err != nil {
		return err
	}
	found, suggestions := c.findSessions(arg)
	switch {
	case len(found) > 1:
		return cli.Failf("Free the nickname instead: moniker admin nick release NAME", "%d sessions have the id %s.", len(found), arg)
	case len(found) == 0 && len(suggestions) > 0:
		return cli.Failf("Did you mean "+strings.Join(suggestions, ", ")+"?", "there is no session %s.", arg)
	case len(found) == 0:
		return cli.Failf("To list all sessions: moniker admin session list", "there is no session %s.", arg)
	}
	was := found[0]
	name := fsm.Query(c.node.View, func(s *fsm.State) string { return s.Lease().Nick(was.Nick).Display })
	if err := c.propose(cmd.Context(), fsm.Kick{Session: was.ID, By: c.Who}, "session "+arg); err != nil {
		return err
	}
	out := sessionKickJSON{ID: arg, Nick: name, State: "free"}
	var nodes []string
	registered := false
	c.node.View(func(s *fsm.State) {
		now := s.Lease().Nick(was.Nick)
		if now.State == lease.Free || now.Owner != was.Identity {
			return
		}
		copied := nickToJSON(s, now)
		nodes = copied.nodes()
		out.State = copied.State
		out.Expires = copied.Expires
		registered = copied.Registered
	})
	if c.json {
		return c.showJSON(out)
	}
	fmt.Fprintf(c.Stdout, "Session %s ended. %s\n", arg, describeNickAfterKick(out, nodes, registered, grace))
	return nil
}

// describeNickAfterKick returns a sentence about the state of a kicked session's nickname.
func describeNickAfterKick(k sessionKickJSON, nodes []string, registered bool, grace id.Duration) string {
	switch {
	case k.State == "held":
		return fmt.Sprintf("%s has another session on %s.", k.Nick, strings.Join(nodes, ", "))
	case registered:
		return fmt.Sprintf("The nickname %s stays registered.", k.Nick)
	case k.State == "grace" && grace > 0:
		return fmt.Sprintf("The nickname %s is kept for its owner for %s.", k.Nick, formatDuration(grace))
	}
	return fmt.Sprintf("The nickname %s is free.", k.Nick)
}

// findSessions returns the sessions whose ID equals arg. If arg is instead a nickname, or a session ID without its
// node prefix, the matching full IDs are returned as suggestions.
func (c *call) findSessions(arg string) (found []lease.Session, suggestions []string) {
	const maxNear = 8
	name, err := nick.Parse(arg)
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) {
			for _, row := range s.Lease().SessionsIn(group) {
				full := sessionID(s, row.ID)
				switch {
				case full == arg:
					found = append(found, row)
				case row.ID.Short() == arg || (err == nil && row.Nick == name.Key):
					suggestions = append(suggestions, full)
				}
			}
		})
	}
	slices.Sort(suggestions)
	return found, suggestions[:min(len(suggestions), maxNear)]
}
