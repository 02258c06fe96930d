// Package nodebackup writes the backups of a running node, on request and on a schedule, and spools
// uploaded backups. Package backup defines the file format, and package backupset manages the directory of
// scheduled backups.
//
// Every backup is verified as `moniker restore` would verify it, which takes the memory of a second state. The archive
// is streamed, compressed and without its index, so memory use does not grow with the archive.
//
// The schedule starts once the node serves, after a random delay of up to 2 minutes. While the archive is backfilling,
// the schedule retries every 30 seconds and counts no failure for an hour. A scheduled backup to the node's own disk
// fails rather than make that disk low on space. Scheduled backups appear in the log, but not in the audit trail.
//
// A backup taken with --without-archive does not count for moniker_last_backup_timestamp_seconds. A cluster that is
// restored from it starts with the loss of the older messages accepted.
//
// `moniker admin archive fill` also verifies its backup first, and needs the memory of a second state for that.
package nodebackup
