package admin

import (
	"fmt"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/cmd/moniker/internal/archivetext"
)

const diskAdvice = `Enlarge the disk or erase messages: see "A disk fills" in troubleshooting.md.`

type diskJSON struct {
	Size    int64 `json:"size_bytes"`
	Free    int64 `json:"free_bytes"`
	Reserve int64 `json:"reserve_bytes"`
	Low     bool  `json:"low"`
	Full    bool  `json:"full"` // only the reserve is left
}

// diskAsJSON returns nil if nothing is known of the disk.
func diskAsJSON(s store.Space) *diskJSON {
	if s.Size == 0 {
		return nil
	}
	return &diskJSON{s.Size, s.Free, s.Reserve(), s.IsLow(), s.IsFull()}
}

// diskState returns the words for a disk that is low.
func diskState(s store.Space) string {
	if s.IsFull() {
		return "full"
	}
	return "almost full"
}

// diskLines returns a line for each disk that is low, and what to do.
func diskLines(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		if d := n.Disk; d.IsLow() {
			lines += fmt.Sprintf("The disk of %s is %s: %s are free, and its reserve is %s.\n", n.Name, diskState(d), archivetext.Size(d.Free), archivetext.Size(d.Reserve()))
		}
	}
	if s.RefusesMessages {
		lines += "New messages are refused until a majority of the voters has room.\n"
	}
	if lines == "" {
		return ""
	}
	return lines + "  " + diskAdvice + "\n"
}

// adviceWhileDegraded returns what --strict tells the operator to do.
func adviceWhileDegraded(s cluster.Status) string {
	if s.RefusesMessages {
		return "New messages are refused. " + diskAdvice
	}
	for _, n := range s.Degraded() {
		if !n.Serves() || !n.Disk.IsLow() {
			return "The chat continues. Bring all voters back before you stop another node."
		}
	}
	return diskAdvice
}
