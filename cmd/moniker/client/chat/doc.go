// Package chat implements `moniker chat`, an SSH client that fails over to another node when its current node dies.
// Package sshclient connects to the nodes, and package resume in sshfront resumes the terminal session on the next
// node. This package contains the command, the local terminal handling, and the initial login used by package bridge.
//
// # Choosing a node
//
// The first login tries the listed nodes in order, and a failover chooses a node at random. A node that was learned
// from the cluster must present the same host key. It gets the configuration of the node that the user named,
// including its bastion. If the bastion refuses a later login, the client waits 15 seconds, and doubles the pause up
// to 10 minutes.
//
// A HostName or a proxy that ssh_config has for a learned name applies too. If the user has named a node as `admin card`
// does, such as moniker-chat1, the other nodes are looked up under the card's names first.
//
// # Differences from ssh
//
// The documentation of cmd/moniker/client/sshclient lists the intentional differences in trusting hosts and
// choosing keys. The following details differ too.
//
// In the choice of the user's keys:
//
//   - A key file with CRLF line ends or no final newline is used, although some releases of ssh skip it.
//   - A PEM key without a .pub file is offered before the agent's other keys if the agent also holds it.
//   - A CertificateFile whose key is only in the agent is offered even if PubkeyAcceptedAlgorithms excludes that key.
//   - "PubkeyAcceptedAlgorithms ssh-rsa" allows RSA keys, which sign with SHA-2.
//
// In other options of ssh_config:
//
//   - The token %C has the value that OpenSSH gave it before 10.7.
//   - "UpdateHostKeys ask" counts as "no". With "yes", the next host key is added even at the first login or during a
//     session, but only for the names that the user gave or the cluster advertises.
//   - The shell that runs a ProxyCommand receives a learned host name in a variable, so %h must not be in single quotes
//     inside "$(...)". A nested shell, as in sh -c "nc %h %p", receives the name as part of its command. Such a name is
//     an IP address, or contains only letters, digits and "_.-".
package chat
