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
	"moniker/sshfront/amount"
	"moniker/sshfront/nick"
	"moniker/sshfront/pubkey"
)

// actJSON is an act of an operator.
type actJSON struct {
	Time    stamp   `json:"time"`
	By      text    `json:"by"`      // the operator; null for a local user, and for a node that joined by the secret
	ByNick  text    `json:"by_nick"` // the operator's name at that time
	UID     *uint32 `json:"uid"`     // of the local user; null for an operator with a key
	User    text    `json:"user"`    // the name of the local user
	Address text    `json:"address"` // from which the operator came; null for a local user
	Node    string  `json:"node"`    // that ran the command
	Command string  `json:"command"`
	Exit    *byte   `json:"exit_status"` // null: the command runs, or its node died meanwhile
	Error   text    `json:"error"`
}

func (c *call) auditCommand() *cobra.Command {
	var f actFilter
	cmd := queryCommand("audit", "list the commands that changed something, and who gave them", func(cmd *cobra.Command, _ []string) error {
		if f.last < 0 {
			return cli.UsageErrorf(cmd, "--last cannot be negative.")
		}
		if _, file := FileIn(Person, f.by); file {
			return cli.UsageErrorf(cmd, "--by takes a name or a key, and no file.")
		}
		f.by = strings.TrimSpace(f.by)
		if pubkey.Resembles(f.by) && (len(strings.Fields(f.by)) > 1 || !strings.HasPrefix(f.by, "SHA256:")) { // more than a fingerprint
			key, err := c.key(cmd, []string{f.by})
			if err != nil {
				return err
			}
			f.by = string(key.Print)
		}
		return c.auditList(cmd, f)
	})
	cmd.Long = "List the commands by which operators changed something, newest last: who gave them, from\n" +
		"which address or through the node's socket, and their results. A command without a result\n" +
		"still runs, or its node died, was removed or lost the others before it ended. The cluster\n" +
		"remembers 10,000 commands, and fewer if they are long."
	cmd.Flags().Var((*amount.NumberFlag)(&f.last), "last", "only the newest ones, so many; 0: all")
	cmd.Flags().StringVar(&f.by, "by", "", "only those of one operator or local user: a name, a key (SHA256:...) or uid:NUMBER")
	cmd.Flags().StringVar(&f.since, "since", "", "only newer ones: "+timeExamples)
	cli.AllowEmpty(cmd.Flags(), "by", "since")
	return cmd
}

// actFilter says which acts to list.
type actFilter struct {
	last  int    // 0: all
	by    string // empty: of all operators
	since string // as it was typed; empty: of any age
}

func (c *call) auditList(cmd *cobra.Command, f actFilter) error {
	var acts []audit.Act
	var now stamp
	var level uint64
	err := c.read(cmd.Context(), func(s *fsm.State) {
		now, level = stamp(s.Clock()), s.Level()
		by := f.operator(s)
		acts = slices.DeleteFunc(slices.Clone(s.Acts().Acts()), func(a audit.Act) bool { return !by(a) })
	})
	switch {
	case err != nil:
		return err
	case level < fsm.KindBeginAct.Level():
		return cli.Failf("When all nodes run this release: moniker admin upgrade", "the cluster keeps no record of operators' commands before its upgrade.")
	}
	notes := io.Discard
	if c.Width > 0 && !c.json {
		notes = c.Stderr
	}
	since, _, err := timeFlags(withMinutes(notes, f.since), "", now)
	if err != nil {
		return err
	}
	all := []actJSON{}
	for _, a := range acts {
		if a.Wall >= since {
			all = append(all, copyAct(a))
		}
	}
	if f.last > 0 {
		all = all[max(0, len(all)-f.last):]
	}
	return showList(c, all, []column[actJSON]{
		{title: "TIME (UTC)", cell: func(a actJSON) string { return a.Time.clock(now) }},
		{title: "BY", cell: actJSON.name},
		{title: "FROM", cell: actJSON.from},
		{title: "NODE", cell: func(a actJSON) string { return a.Node }},
		{title: "RESULT", cell: actJSON.result},
		{title: "COMMAND", cut: true, cell: func(a actJSON) string { return a.Command }},
		{title: "ERROR", cut: true, cell: func(a actJSON) string { return a.Error.orDash() }},
		{title: "KEY", cell: actJSON.key},
	})
}

// operator returns a function that reports whether an act is by the operator in the filter.
// It accepts what the table shows. A name means its owner, and everyone who had it when
// they gave a command.
func (f actFilter) operator(s *fsm.State) func(audit.Act) bool {
	if f.by == "" {
		return func(audit.Act) bool { return true }
	}
	if name, err := nick.Parse(f.by); err == nil {
		owner := lookUp(s, name).last
		return func(a audit.Act) bool {
			if a.Who == "" {
				return a.Name == f.by
			}
			had, err := nick.Parse(a.Name)
			return a.Who == owner || (err == nil && had.Key == name.Key)
		}
	}
	who, _ := s.Keys().Who(id.Fingerprint(f.by))
	return func(a audit.Act) bool {
		if a.Who == "" {
			return a.Name == f.by || localUser(a.UID) == f.by
		}
		return a.Who == who || strings.HasPrefix(string(a.Who), f.by)
	}
}

func copyAct(a audit.Act) actJSON {
	j := actJSON{
		Time: stamp(a.Wall), By: text(a.Who), ByNick: text(a.Name), Address: text(a.Address), Node: a.Node, Command: a.Command, Error: text(a.Error),
	}
	switch {
	case a.Who == "" && a.Address != "": // audit.BySecret
		j.User, j.ByNick = text(a.Name), ""
	case a.Who == "":
		j.UID = &a.UID
		j.User = text(a.Name)
		j.ByNick = ""
	}
	if a.Ended {
		j.Exit = &a.Exit
	}
	return j
}

func (a actJSON) name() string { return cmp.Or(string(a.ByNick), string(a.User), a.key()) }

func (a actJSON) key() string {
	if a.UID != nil {
		return localUser(*a.UID)
	}
	return cmp.Or(short(string(a.By)), "-")
}

func (a actJSON) from() string {
	if name, _, _ := strings.Cut(a.Command, " "); name == "restore" || name == "recover" { // no node ran
		return "folder"
	}
	if a.UID != nil {
		return "socket"
	}
	return a.Address.orDash()
}

func (a actJSON) result() string {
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

// localUser describes a user of a node's machine.
func localUser(uid uint32) string { return "uid:" + strconv.FormatUint(uint64(uid), 10) }
