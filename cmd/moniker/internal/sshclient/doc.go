// Package sshclient connects to the nodes of a cluster as OpenSSH would: it trusts the same hosts, and
// logs in with the same key. It needs no terminal, because questions go to a Prompter.
//
// Where OpenSSH is installed, `ssh -G` reports what ~/.ssh/config says of a node. Otherwise the usual
// files in ~/.ssh are used, and the configuration is not read. The rules are those of ssh_config(5)
// and of the section on known_hosts in sshd(8). TestSameOutcomeAsOpenSSH compares them with ssh itself.
//
// These differences are intended:
//
//   - All nodes have one host key. So a node that known_hosts does not list is accepted if it shows the key of
//     another node of the list. It is not recorded, because OpenSSH does not update a key that has two names.
//   - An unknown node is refused if known_hosts has another key for a node of the list, or revokes the key for one.
//   - The key of -i is offered before those of the agent.
//   - A proxy can ask the user only at the first login. ProxyUseFdpass and "ProxyCommand -" are errors.
//   - A key that only ssh can use is left out with a warning.
//   - A wrong passphrase is an error, and so is an agent that does not sign. The next key would be another user's.
//   - No line of known_hosts is removed.
//
// The files are:
//
//	nodes.go       the command line's list of nodes, and its options
//	host.go        what ssh_config says of a node
//	paths.go       the paths in ssh_config: blanks, ~, %h and ${NAME}
//	knownhosts.go  reads and writes known_hosts and the lists of revoked keys
//	hostkey.go     decides whether a node's key is trusted
//	nextkey.go     learns the next host key while an operator changes it
//	keyfile.go     reads the user's key files
//	keys.go        which keys are offered, and in what order
//	dial.go        connects to a node
//	proxy.go       connects through ProxyJump or ProxyCommand
//	proxyargs.go   the command line of a proxy
//	tunnel.go      the process of a proxy, as a connection
//	pacer.go       limits how often a proxy is started
//	learned.go     learns the other nodes from one
//	print.go       writes an ssh_config for those who stay with OpenSSH
package sshclient
