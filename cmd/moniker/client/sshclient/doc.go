// Package sshclient connects to the nodes of a cluster as OpenSSH would. It trusts the same hosts and logs in with
// the same key. It needs no terminal, because all prompts go through a Prompter.
//
// If OpenSSH is installed, the package runs `ssh -G` to get each node's settings from ~/.ssh/config. Otherwise it
// uses the default files in ~/.ssh and does not read the configuration. It follows the rules in ssh_config(5) and in
// the known_hosts section of sshd(8). TestSameOutcomeAsOpenSSH compares its behaviour with that of ssh.
//
// The following differences from OpenSSH are intentional:
//
//   - All nodes share one host key, so a node that is missing from known_hosts is accepted if it presents the known
//     key of another node on the command line. The node is not added to known_hosts, because OpenSSH does not update
//     a key that is listed under two names.
//   - A node that is missing from known_hosts is checked against the entries of all nodes on the command line. It is
//     refused if any of those entries has a different key or revokes the presented key.
//   - The key given with -i is offered before the agent's keys.
//   - A proxy can prompt the user only during the first login. ProxyUseFdpass and "ProxyCommand -" are errors.
//   - A key that only OpenSSH can use is skipped with a warning.
//   - A wrong passphrase or an agent that refuses to sign is an error, because falling back to the next key would log
//     in as a different user.
//   - USER@, :PORT, -l and -p override -o, wherever they stand. The first node's SetEnv applies to all nodes.
//   - The user and keys of the first node that has a key apply to all nodes.
//   - AddressFamily, Ciphers, MACs and KexAlgorithms count only on the command line.
//   - While a name does not resolve, its last addresses are used (package dnscache).
//   - Lines are never removed from known_hosts.
//
// The files are:
//
//	nodes.go       parses the node list on the command line
//	options.go     defines the flags, and the options that -o accepts
//	host.go        resolves a node's ssh_config settings
//	paths.go       handles spaces, ~, %h and ${NAME} in ssh_config paths
//	knownhosts.go  reads and writes known_hosts, and reads lists of revoked keys
//	hostkey.go     decides whether a node's host key is trusted
//	nextkey.go     learns the next host key during a key rotation
//	keyfile.go     reads the user's key files
//	keys.go        selects and orders the keys to offer
//	dial.go        connects to a node
//	prompter.go    asks and warns the user
//	parallel.go    lets dials run side by side, and ask the user once
//	relogin.go     keeps a client that reconnects in its account, also with a renewed certificate
//	proxy.go       connects through ProxyJump or ProxyCommand
//	proxyargs.go   builds the command line of a proxy
//	tunnel.go      wraps a proxy process as a net.Conn
//	proxylimit.go  limits how often a proxy is started
//	learned.go     learns the other nodes' addresses from a connected node
//	routes.go      applies ssh_config to the learned names, or to their names on a card
//	print.go       generates an ssh_config for users of plain OpenSSH
package sshclient
