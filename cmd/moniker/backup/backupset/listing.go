package backupset

import (
	"os"
	"regexp"
	"time"

	"moniker/cmd/moniker/node/atomicfile"
)

// The file name of a scheduled backup contains its time, cluster and node, as in
// moniker-20260131T033000Z-5a6dad2926fdda53-n1.backup. Scheduling and pruning therefore need only a directory
// listing. Files with other names are never touched.
const timestampLayout = "20060102T150405Z"

var scheduledName = regexp.MustCompile(`^(\.?)moniker-(\d{8}T\d{6}Z)-(\w+)-([\w.-]+)\.backup(` + regexp.QuoteMeta(atomicfile.TempMark) + `\d+)?$`)

func fileName(made time.Time, cluster, node string) string {
	return "moniker-" + made.UTC().Format(timestampLayout) + "-" + cluster + "-" + node + ".backup"
}

// backupFile describes a file that a Schedule has written.
type backupFile struct {
	name, node string
	created    time.Time
	size       int64
}

// listing holds the backup files of one cluster in a directory.
type listing struct {
	complete      []backupFile // finished backups, oldest first; excludes backups dated in the future
	unfinished    []backupFile
	futureDated   int // number of finished backups that are dated too far in the future
	otherClusters int // number of complete backups of other clusters
}

// listBackups lists the scheduled backups in dir. Backups dated after the given cutoff time are counted but not
// listed, because their real age is unknown.
func listBackups(dir, cluster string, cutoff time.Time) (l listing, err error) {
	files, err := os.ReadDir(dir)
	for _, file := range files {
		m := scheduledName.FindStringSubmatch(file.Name())
		if m == nil || !file.Type().IsRegular() {
			continue
		}
		made, parseErr := time.Parse(timestampLayout, m[2])
		info, statErr := file.Info()
		if parseErr != nil || statErr != nil {
			continue
		}
		e := backupFile{name: file.Name(), node: m[4], created: made, size: info.Size()}
		hidden := m[1] != ""
		numbered := m[5] != ""
		ours := m[3] == cluster
		switch {
		case hidden && numbered && ours:
			l.unfinished = append(l.unfinished, e)
		case hidden || numbered || e.size == 0:
		case !ours:
			l.otherClusters++
		case made.After(cutoff):
			l.futureDated++
		default:
			l.complete = append(l.complete, e)
		}
	}
	return l, err
}

// newestTime returns the time of the newest backup, or the zero time.
func (l listing) newestTime() time.Time {
	if len(l.complete) == 0 {
		return time.Time{}
	}
	return l.complete[len(l.complete)-1].created
}
