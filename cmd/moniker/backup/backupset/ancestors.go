package backupset

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/id"
)

const ancestorsFile = "ancestors"

// Errors returned by CheckBackup. Each text is worded to complete a sentence that is shown to the user.
var (
	ErrUnrelatedCluster = errors.New("it is of another cluster")
	ErrDiverged         = errors.New("it is from after the point from which this cluster was restored or recovered, so the rights to its messages are unknown")
)

// RestoreAuditText returns the text of the audit entry that records the restore of a backup.
func RestoreAuditText(b backup.Contents) string {
	return fmt.Sprintf("restore (cluster %s as of %s up to entry %d of term %d)", b.State.Cluster(),
		b.Made.UTC().Format(time.RFC3339), b.State.Applied(), b.State.Term())
}

// RecoverAuditText returns the text of the audit entry that records a recovery. command is "recover" with its
// options.
func RecoverAuditText(command, cluster string, last id.Index, term uint64) string {
	return fmt.Sprintf("%s (cluster %s up to entry %d of term %d)", command, cluster, last, term)
}

var auditTextPattern = regexp.MustCompile(`^(?:restore|recover)(?: --from-copy)? \(cluster (\w+)(?: as of (\S+))?(?: up to entry (\d+) of term (\d+))?\)$`)

// Ancestors lists a cluster's predecessors. Each element is the audit text of a restore or a recovery.
type Ancestors []string

// MergeAuditLog returns a copy of the list, extended by the ancestors recorded in the audit log of s.
func (a Ancestors) MergeAuditLog(s *fsm.State) Ancestors {
	all := slices.Clone(a)
	for _, entry := range s.AuditLog().Entries() {
		if auditTextPattern.MatchString(entry.Command) && !slices.Contains(all, entry.Command) {
			all = append(all, entry.Command)
		}
	}
	return all
}

// LoadAncestors returns the ancestors stored in a data directory. It treats an unreadable file as empty, which at worst causes
// a valid backup to be rejected.
func LoadAncestors(f *datadir.Directory) Ancestors {
	text, _, _ := f.Read(ancestorsFile)
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(l string) bool { return !auditTextPattern.MatchString(l) })
}

// PersistAncestors reads the cluster's ancestors from the audit log and adds them to the ancestors file in the node's data
// directory.
func PersistAncestors(f *datadir.Directory, view func(func(*fsm.State))) error {
	known := LoadAncestors(f)
	all := fsm.Query(view, func(s *fsm.State) Ancestors { return known.MergeAuditLog(s) })
	if len(all) == len(known) {
		return nil
	}
	return f.Write(ancestorsFile, []byte(strings.Join(all, "\n")+"\n"))
}

// CheckBackup returns nil if every log entry reflected in the backup is part of the history of s, either in this
// cluster or in an ancestor.
func (a Ancestors) CheckBackup(s *fsm.State, b backup.Contents) error {
	if b.State.Cluster() == s.Cluster() {
		return errIfDiverged(b.State.Applied() > s.Applied())
	}
	for _, ancestor := range a.MergeAuditLog(s) {
		m := auditTextPattern.FindStringSubmatch(ancestor)
		if m == nil || m[1] != b.State.Cluster() {
			continue
		}
		if m[3] == "" { // a restore by release 0.3.0 records only the backup time, not the index and term
			made, _ := time.Parse(time.RFC3339, m[2])
			return errIfDiverged(b.Made.Truncate(time.Second).After(made))
		}
		last, _ := strconv.ParseUint(m[3], 10, 64)
		term, _ := strconv.ParseUint(m[4], 10, 64)
		// Compare the term as well as the index, because a leader of a later term may have overwritten log entries
		// that the recovered node had.
		return errIfDiverged(b.State.Applied() > id.Index(last) || b.State.Term() > term)
	}
	return ErrUnrelatedCluster
}

func errIfDiverged(later bool) error {
	if later {
		return ErrDiverged
	}
	return nil
}
