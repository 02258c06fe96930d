package admin

import (
	"fmt"
	"strings"
	"time"

	"moniker/cluster"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

// longBackupRetry is the wait from which a restart is worth suggesting. A node delays its first backup by up to 2 minutes.
const longBackupRetry = 3 * time.Minute

type backupFailureJSON struct {
	Cause   string `json:"cause"`
	RetryIn int64  `json:"retry_in_ms"` // time until the next attempt; 0 while an attempt is running
}

// nodesWithFailingBackups returns the names of the nodes whose scheduled backups fail. Non-voters count too, because
// such a node may be the only one that takes backups.
func nodesWithFailingBackups(s cluster.Status) (names []string) {
	for _, n := range s.Nodes {
		if n.BackupsFail() {
			names = append(names, n.Name)
		}
	}
	return names
}

// formatBackupFailures returns the cause and the time of the next attempt for each node whose scheduled backups fail.
func formatBackupFailures(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		if !n.BackupsFail() {
			continue
		}
		lines += fmt.Sprintf("Backups fail on %s: %s.\n", n.Name, strings.TrimSuffix(safe.Line(n.BackupFailure.Cause), "."))
		switch retryIn := n.BackupFailure.RetryIn; {
		case retryIn > longBackupRetry:
			lines += fmt.Sprintf("  It tries again in %s, or sooner if you restart it.\n", render.Ago(retryIn))
		case retryIn > 0:
			lines += fmt.Sprintf("  It tries again in %s.\n", render.Ago(max(retryIn, time.Second)))
		}
	}
	return lines
}
