// Package lineage knows from which clusters a cluster was restored or recovered, and so whose backups have its messages.
//
// The record is the line that restore and recover add to the audit. It is part of the state, so nodes that join and
// backups have it, and release 0.3.0 writes it too. The audit drops old lines, so each node also keeps them in a file.
package lineage

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/folder"
	"moniker/fsm"
	"moniker/fsm/id"
)

const file = "ancestors"

// Errors of Check. Their texts are the end of a sentence for the user.
var (
	ErrForeign = errors.New("it is of another cluster")
	ErrLater   = errors.New("it is from after the point from which this cluster was restored or recovered, so the rights to its messages are unknown")
)

// Restored returns the audit's line for the restore of a backup.
func Restored(b backup.Contents) string {
	return fmt.Sprintf("restore (cluster %s as of %s up to entry %d of term %d)", b.State.Cluster(), b.Made.UTC().Format(time.RFC3339), b.State.Applied(), b.State.Term())
}

// Recovered returns the audit's line for a recovery. command is "recover" with its options.
func Recovered(command, cluster string, last id.Index, term uint64) string {
	return fmt.Sprintf("%s (cluster %s up to entry %d of term %d)", command, cluster, last, term)
}

var line = regexp.MustCompile(`^(?:restore|recover)(?: --from-copy)? \(cluster (\w+)(?: as of (\S+))?(?: up to entry (\d+) of term (\d+))?\)$`)

// Ancestors has the audit's line for each earlier cluster.
type Ancestors []string

// With returns the ancestors together with those that a state records.
func (a Ancestors) With(s *fsm.State) Ancestors {
	all := slices.Clone(a)
	for _, act := range s.Acts().Acts() {
		if line.MatchString(act.Command) && !slices.Contains(all, act.Command) {
			all = append(all, act.Command)
		}
	}
	return all
}

// Load returns the ancestors that a folder remembers. An unreadable file has none, which only refuses backups.
func Load(f *folder.Folder) Ancestors {
	text, _, _ := f.Read(file)
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(l string) bool { return !line.MatchString(l) })
}

// Remember adds the ancestors in a node's state to those of its folder.
func Remember(f *folder.Folder, view func(func(*fsm.State))) error {
	known := Load(f)
	all := fsm.Query(view, func(s *fsm.State) Ancestors { return known.With(s) })
	if len(all) == len(known) {
		return nil
	}
	return f.Write(file, []byte(strings.Join(all, "\n")+"\n"))
}

// Check returns nil if all entries of a backup have led to the state s.
func (a Ancestors) Check(s *fsm.State, b backup.Contents) error {
	if b.State.Cluster() == s.Cluster() {
		return laterIf(b.State.Applied() > s.Applied())
	}
	for _, ancestor := range a.With(s) {
		m := line.FindStringSubmatch(ancestor)
		if m == nil || m[1] != b.State.Cluster() {
			continue
		}
		if m[3] == "" { // the restore of release 0.3.0 records only the time
			made, _ := time.Parse(time.RFC3339, m[2])
			return laterIf(b.Made.Truncate(time.Second).After(made))
		}
		last, _ := strconv.ParseUint(m[3], 10, 64)
		term, _ := strconv.ParseUint(m[4], 10, 64)
		// A leader of a later term may have replaced entries that the recovered node had.
		return laterIf(b.State.Applied() > id.Index(last) || b.State.Term() > term)
	}
	return ErrForeign
}

func laterIf(later bool) error {
	if later {
		return ErrLater
	}
	return nil
}
