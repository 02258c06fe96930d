// Package chat is the command `moniker chat`: an SSH client that continues at another node when its
// own one dies. Package sshclient connects to the nodes, and package resume, in sshfront, carries the
// terminal from one to the next. This package has the command and the terminal itself, and the first login
// of the commands of package bridge.
package chat
