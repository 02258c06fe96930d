// Package backupset manages the backups that belong to a cluster. Schedule writes them to a directory and deletes old
// ones, and Stats records the results for the metrics and for `admin status`.
//
// # Failures
//
// A schedule is failing from a failed attempt until it writes a backup, or finds a recent enough backup of another
// node in its directory. An attempt that hangs counts as failed, and so does a long wait for the archive. A failing
// schedule counts a failure at least every 15 minutes, on which the alert rules rely. A restarted node finds out anew
// whether its backups fail.
//
// # Ancestors
//
// A cluster's ancestors are the earlier clusters from which it was restored or recovered. They determine which of the
// older backups contain the cluster's own messages.
//
// `moniker restore` and `moniker recover` record the ancestor in an audit log entry. The audit log is part of the
// replicated state, so joining nodes and backups include it. Release 0.3.0 writes such entries too. Because the audit
// log drops old entries, each node also stores the ancestors in a file.
package backupset
