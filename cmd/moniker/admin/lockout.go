package admin

import (
	"context"
	"fmt"
	"strings"

	"moniker/cmd/moniker/cli/accesstext"
	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/text/render"
)

// findSessionsNotOnAllowlist returns the open sessions whose keys the allowlist does not admit.
func (c *call) findSessionsNotOnAllowlist() (all []lease.Session) {
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) {
			for _, session := range s.Lease().SessionsIn(group) {
				if s.UnlistedKey(session.Print()) {
					all = append(all, session)
				}
			}
		})
	}
	return all
}

// endSessions ends sessions through the log, so that they cannot act through a node that has not yet applied their
// loss of access. It ignores the cancellation of ctx, because the caller may have lost access too.
func (c *call) endSessions(ctx context.Context, sessions []lease.Session) error {
	ctx = context.WithoutCancel(ctx)
	_, err := proposeInBatches(ctx, func(s lease.Session) error {
		_, err := c.submit(ctx, fsm.Kick{Session: s.ID, By: c.Who}) // a rejection means that the session has already ended
		return err
	}, sessions)
	return err
}

// setAllowlist turns the allowlist on or off, which also resumes suspended logins. It then ends the sessions that the
// allowlist excludes.
func (c *call) setAllowlist(ctx context.Context, value int64) error {
	wasSuspended := c.loginsSuspended()
	if err := c.propose(ctx, fsm.SetSetting{Name: setting.Allowlist, Value: value, By: c.Who}, string(setting.Allowlist)); err != nil {
		return err
	}
	if wasSuspended {
		fmt.Fprintln(c.Stderr, "Logins are resumed.")
	}
	excluded := c.findSessionsNotOnAllowlist()
	if err := c.endSessions(ctx, excluded); err != nil {
		return partialFailureError(err, "The allowlist is on, but sessions that it excludes may still be open. Repeat the command.")
	}
	if len(excluded) > 0 {
		fmt.Fprintf(c.Stderr, "Ended %s that the allowlist excludes.\n", render.Plural(len(excluded), "session"))
	}
	return nil
}

func (c *call) loginsSuspended() bool { return fsm.Query(c.node.View, (*fsm.State).LoginsSuspended) }

// adminCommand begins the command lines in advice.
const adminCommand = "moniker admin"

// suspensionNotice explains a suspension of logins, and names the commands that end it.
var suspensionNotice = strings.Join(accesstext.Suspended(adminCommand), "\n  ")

// warnIfSuspended is for commands that admit a key, which still cannot log in while logins are suspended.
func (c *call) warnIfSuspended() {
	if c.loginsSuspended() {
		fmt.Fprintln(c.Stderr, suspensionNotice)
	}
}
