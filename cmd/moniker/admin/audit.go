package admin

import (
	"cmp"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/nick"
)

// auditEntryJSON is an entry of the audit log.
type auditEntryJSON struct {
	Time    timestamp  `json:"time"`
	By      nullString `json:"by"`      // the operator; null for a local user or a node that joined with the shared secret
	ByNick  nullString `json:"by_nick"` // the operator's nickname at the time of the command
	UID     *uint32    `json:"uid"`     // UID of the local user; null for an operator with a key
	User    nullString `json:"user"`    // the name of the local user
	Address nullString `json:"address"` // the operator's remote address; null for a local user
	Node    string     `json:"node"`    // node that ran the command
	Command string     `json:"command"`
	Exit    *byte      `json:"exit_status"` // null if the command is still running or its node died
	Error   nullString `json:"error"`
}

func (c *call) auditCommand() *cobra.Command {
	var f auditFilter
	cmd := queryCommand("audit", "list the changes that operators have made", func(cmd *cobra.Command, _ []string) error {
		if f.last < 0 {
			return cli.UsageErrorf(cmd, "--last cannot be negative.")
		}
		if _, file := FileIn(User, f.by); file {
			return cli.UsageErrorf(cmd, "--by takes a nickname or a key, not a file.")
		}
		f.by = strings.TrimSpace(f.by)
		if pubkey.Resembles(f.by) && (len(strings.Fields(f.by)) > 1 || !strings.HasPrefix(f.by, "SHA256:")) { // a key in some form other than a bare fingerprint
			key, err := c.parseSingleKeyOperand(cmd, []string{f.by})
			if err != nil {
				return err
			}
			f.by = string(key.Print)
		}
		return c.runAudit(cmd, f)
	})
	cmd.Long = "List the commands by which operators changed something, newest last: who ran\n" +
		"them, from which address or through the node's socket, and their results. A\n" +
		"command without a result still runs, or its node died, was removed or lost\n" +
		"contact with the other nodes before it ended. The cluster remembers 10,000\n" +
		"commands, and fewer if they are long."
	cmd.Flags().Var((*amount.NumberFlag)(&f.last), "last", "show only this many of the newest commands, or all with 0")
	cmd.Flags().StringVar(&f.by, "by", "", "show only the commands of one operator or local user: a nickname, a local user name, a key (SHA256:...) or uid:NUMBER")
	cmd.Flags().StringVar(&f.since, "since", "", "show only commands since this time: "+timeExamples)
	cli.AllowEmpty(cmd.Flags(), "by", "since")
	return cmd
}

// auditFilter selects the audit entries to list.
type auditFilter struct {
	last  int    // number of newest entries to list; 0 lists all
	by    string // value of --by; empty matches all operators
	since string // unparsed value of --since; empty matches any time
}

func (c *call) runAudit(cmd *cobra.Command, f auditFilter) error {
	var entries []audit.Entry
	var now timestamp
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		now = timestamp(s.Clock())
		by := f.operatorMatcher(s)
		entries = slices.DeleteFunc(slices.Clone(s.AuditLog().Entries()), func(a audit.Entry) bool { return !by(a) })
	})
	if err != nil {
		return err
	}
	notes := io.Discard
	if c.Width > 0 && !c.json {
		notes = c.Stderr
	}
	since, _, err := parseTimeFlags(disambiguateMinutes(notes, f.since), "", now)
	if err != nil {
		return err
	}
	all := []auditEntryJSON{}
	for _, a := range entries {
		if a.Wall >= since {
			all = append(all, auditEntryToJSON(a))
		}
	}
	if f.last > 0 {
		all = all[max(0, len(all)-f.last):]
	}
	return c.showList(all, []column[auditEntryJSON]{
		{title: "TIME (UTC)", cell: func(a auditEntryJSON) string { return a.Time.format(now) }},
		{title: "BY", cell: auditEntryJSON.actorName},
		{title: "FROM", cell: auditEntryJSON.origin},
		{title: "NODE", cell: func(a auditEntryJSON) string { return a.Node }},
		{title: "RESULT", cell: auditEntryJSON.result},
		{title: "COMMAND", cut: true, cell: func(a auditEntryJSON) string { return a.Command }},
		{title: "ERROR", cut: true, cell: func(a auditEntryJSON) string { return a.Error.orDash() }},
		{title: "KEY", cell: auditEntryJSON.actorKey},
	})
}

// operatorMatcher returns a predicate that reports whether an audit entry matches --by. The flag accepts the names
// and keys as the audit table prints them. A nickname matches its latest owner, and also any operator who had that
// nickname when running the command.
func (f auditFilter) operatorMatcher(s *fsm.State) func(audit.Entry) bool {
	if f.by == "" {
		return func(audit.Entry) bool { return true }
	}
	if name, err := nick.Parse(f.by); err == nil {
		owner := lookupNick(s, name).lastOwner
		return func(a audit.Entry) bool {
			if a.Who == "" {
				return a.Name == f.by
			}
			had, err := nick.Parse(a.Name)
			return a.Who == owner || (err == nil && had.Key == name.Key)
		}
	}
	who, _ := s.Keys().Who(id.Fingerprint(f.by))
	return func(a audit.Entry) bool {
		if a.Who == "" {
			return a.Name == f.by || formatUID(a.UID) == f.by
		}
		return a.Who == who || strings.HasPrefix(string(a.Who), f.by)
	}
}

func auditEntryToJSON(a audit.Entry) auditEntryJSON {
	j := auditEntryJSON{
		Time: timestamp(a.Wall), By: nullString(a.Who), ByNick: nullString(a.Name), Address: nullString(a.Address),
		Node: a.Node, Command: a.Command, Error: nullString(a.Error),
	}
	switch {
	case a.Who == "" && a.Address != "": // a node joined with the shared secret; see audit.BySecret
		j.User, j.ByNick = nullString(a.Name), ""
	case a.Who == "":
		j.UID = &a.UID
		j.User = nullString(a.Name)
		j.ByNick = ""
	}
	if a.Ended {
		j.Exit = &a.Exit
	}
	return j
}

func (a auditEntryJSON) actorName() string {
	return cmp.Or(string(a.ByNick), string(a.User), a.actorKey())
}

func (a auditEntryJSON) actorKey() string {
	if a.UID != nil {
		return formatUID(*a.UID)
	}
	return cmp.Or(shortKey(string(a.By)), "-")
}

func (a auditEntryJSON) origin() string {
	if name, _, _ := strings.Cut(a.Command, " "); name == "restore" || name == "recover" { // these commands run offline, on the data directory
		return "folder"
	}
	if a.UID != nil {
		return "socket"
	}
	return a.Address.orDash()
}

func (a auditEntryJSON) result() string {
	switch {
	case a.Exit == nil:
		return "no result"
	case *a.Exit == cli.Done:
		return "done"
	case *a.Exit == cli.Unknown:
		return "not known"
	}
	return "failed"
}

// formatUID formats the UID of an OS user as "uid:NUMBER".
func formatUID(uid uint32) string { return "uid:" + strconv.FormatUint(uint64(uid), 10) }
