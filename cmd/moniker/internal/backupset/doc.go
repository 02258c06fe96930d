// Package backupset manages the backups that belong to a cluster. Schedule writes them to a directory and deletes old
// ones, and Stats records the results for the metrics.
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
