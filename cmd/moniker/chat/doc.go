// Package chat is the command `moniker chat`: an SSH client that continues at another node when its
// own one dies. Package resume, in sshfront, carries the terminal. This package finds the user's
// keys and the host keys, and has the terminal itself.
//
// Where OpenSSH is installed, `ssh -G` reports what ~/.ssh/config says of a node. Otherwise the usual
// files in ~/.ssh are used, and the configuration is not read.
//
//	chat.go      the command
//	host.go      what is known of a node: its address, whose keys, which known_hosts
//	keys.go      the user's keys, from the agent and from files
//	hostkey.go   whether a node is what it says it is
//	nextkey.go   learns the next host key while an operator changes it
//	dial.go      connects to a node
//	terminal.go  raw mode, the window's size and what is typed
//	config.go    writes an ssh_config for those who stay with OpenSSH
package chat
