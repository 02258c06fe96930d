// Package recovery implements `moniker restore` and `moniker recover`. Both begin an epoch: a new cluster
// of one node that continues with the state of an old cluster. Every node opens its archive with
// [OpenArchive], which completes an interrupted recovery.
//
// A new epoch numbers its log entries from the time of day, so that it repeats no event id or fencing token of the old
// cluster. A restore writes the archive while it reads the backup, but takes effect only after the entire file is
// verified and the new state and keys are read back. A recovery keeps the archive in place, and needs no space for
// a copy.
package recovery
