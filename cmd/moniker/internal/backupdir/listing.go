package backupdir

import (
	"os"
	"regexp"
	"time"
)

// The name of a scheduled backup has its time, its cluster and its node, so that a listing is enough to
// decide everything: moniker-20260131T033000Z-5a6dad2926fdda53-n1.backup. Other files are never touched.
const stamp = "20060102T150405Z"

var scheduledName = regexp.MustCompile(`^(\.?)moniker-(\d{8}T\d{6}Z)-(\w+)-([\w.-]+)\.backup(` + regexp.QuoteMeta(unfinished) + `\d+)?$`)

func fileName(made time.Time, cluster, node string) string {
	return "moniker-" + made.UTC().Format(stamp) + "-" + cluster + "-" + node + ".backup"
}

// entry is a file that a schedule has written.
type entry struct {
	name, node string
	made       time.Time
	size       int64
}

// listing has the files of one cluster in a folder.
type listing struct {
	whole      []entry // oldest first, without those that are ahead
	unfinished []entry
	ahead      int // whole backups that are dated after the horizon
	foreign    int // whole backups of other clusters
}

// list reads a folder. Backups that are dated after horizon are only counted, because their age is not known.
func list(dir, cluster string, horizon time.Time) (l listing, err error) {
	files, err := os.ReadDir(dir)
	for _, file := range files {
		m := scheduledName.FindStringSubmatch(file.Name())
		if m == nil || !file.Type().IsRegular() {
			continue
		}
		made, wrong := time.Parse(stamp, m[2])
		info, gone := file.Info()
		if wrong != nil || gone != nil {
			continue
		}
		e := entry{name: file.Name(), node: m[4], made: made, size: info.Size()}
		hidden := m[1] != ""
		numbered := m[5] != ""
		ours := m[3] == cluster
		switch {
		case hidden && numbered && ours:
			l.unfinished = append(l.unfinished, e)
		case hidden || numbered || e.size == 0:
		case !ours:
			l.foreign++
		case made.After(horizon):
			l.ahead++
		default:
			l.whole = append(l.whole, e)
		}
	}
	return l, err
}

// newest returns the time of the newest backup, or the zero time.
func (l listing) newest() time.Time {
	if len(l.whole) == 0 {
		return time.Time{}
	}
	return l.whole[len(l.whole)-1].made
}
