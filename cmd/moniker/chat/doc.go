// Package chat implements `moniker chat`, an SSH client that fails over to another node when its current node dies.
// Package sshclient connects to the nodes, and package resume in sshfront resumes the terminal session on the next
// node. This package contains the command, the local terminal handling, and the initial login used by package bridge.
package chat
