package admin

import (
	"fmt"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/sshfront/text/render"
)

const diskAdvice = `Enlarge the disk or erase messages: see "A disk fills" in troubleshooting.md.`

type diskJSON struct {
	Size    int64 `json:"size_bytes"`
	Free    int64 `json:"free_bytes"`
	Reserve int64 `json:"reserve_bytes"`
	Low     bool  `json:"low"`
	Full    bool  `json:"full"` // only the reserved space is still free
}

// diskToJSON converts disk usage to its JSON form. It returns nil if the usage is unknown.
func diskToJSON(s store.Space) *diskJSON {
	if s.Size == 0 {
		return nil
	}
	return &diskJSON{s.Size, s.Free, s.Reserve(), s.IsLow(), s.IsFull()}
}

// describeLowDisk returns "full" or "almost full" for a disk that is low on space.
func describeLowDisk(s store.Space) string {
	if s.IsFull() {
		return "full"
	}
	return "almost full"
}

// formatDiskStalls returns a line for each node whose disk is stalled.
func formatDiskStalls(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		if n.DiskStall > 0 {
			lines += fmt.Sprintf("The disk of %s has been stalled for %s. The node continues when its disk does.\n", n.Name, render.Ago(n.DiskStall))
		}
	}
	return lines
}

// formatLowDiskWarnings returns a line for each node that is low on disk space, followed by advice.
func formatLowDiskWarnings(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		if d := n.Disk; d.IsLow() {
			lines += fmt.Sprintf("The disk of %s is %s: %s are free, and its reserve is %s.\n", n.Name, describeLowDisk(d),
				archivetext.FormatSize(d.Free), archivetext.FormatSize(d.Reserve()))
		}
	}
	if s.RefusesMessages {
		lines += "New messages are refused until a majority of the voters has free space.\n"
	}
	if lines == "" {
		return ""
	}
	return lines + "  " + diskAdvice + "\n"
}
