// Moniker is a chat server over SSH in which every nickname has exactly one owner, on all nodes and after every
// crash.
//
// # Directories
//
// The packages of a group import no later group. Start reading at app/serve.go.
//
// The directory cli has what all subcommands share:
//
//	cli                 help, usage errors, exit statuses and questions
//	cli/cmdio           the standard streams, and inputs that may be a file
//	cli/advertised      the SSH addresses that nodes advertise, and their names on a card
//	cli/accesstext      the texts about who may log in
//	cli/nicktext        the texts about whether a nickname expires
//	cli/archivetext     the texts about the archive
//
// The directory node has what the process of `moniker serve` needs around its cluster.Node:
//
//	node/config         the options
//	node/datadir        the data directory: its lock, the remembered options and the keys
//	node/atomicfile     replaces a file safely
//	node/peers          forms or finds a cluster from --peers and a secret
//	node/frontadapter   connects the SSH front end to the node
//	node/resources      the limits of the disk and of the process
//	node/nodelog        the log
//	node/monitor        metrics, health probes, the status page and systemd
//
// The directory backup saves a cluster's data, and begins a new cluster from it:
//
//	backup              the format of a backup file
//	backup/backupset    the schedule of backups, which also deletes old ones
//	backup/nodebackup   reads a running node into a backup
//	backup/recovery     `moniker restore` and `moniker recover`
//
// The directory admin has `moniker admin`:
//
//	admin               the commands, which run inside a node
//	admin/team          parses a team file, and plans a sync
//	admin/socket        carries a command to the node on this machine
//	admin/adminclient   the part that runs in the operator's process
//
// The directory client has the subcommands that log in to a cluster as a user:
//
//	client/sshclient    connects as OpenSSH would
//	client/chat         `moniker chat`
//	client/bridge       the command lines of `moniker irc` and `moniker webhook`
//	client/irc          the IRC server of the former
//	client/webhook      the HTTP server of the latter
//
// The other directories put the program together. The directory package also has the files of the OS packages and the
// container:
//
//	demo                `moniker demo`
//	app                 parses the command line, and wires a node
//	package/man         generates the man pages
package main
