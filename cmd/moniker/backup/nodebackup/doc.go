// Package nodebackup writes the backups of a running node, on request and on a schedule, and spools
// uploaded backups. Package backup defines the file format, and package backupset manages the directory of
// scheduled backups.
package nodebackup
