// Package secrets distributes the secrets that must never be written to the log: the SSH host keys and, for voters,
// the CA with its key. Each node pulls newer secrets from all other nodes. A node that changes a secret does not push
// it, but only prompts the others to pull sooner.
//
// # Invariants
//
//   - A node sends or accepts secrets only after a linearizable read has shown that the peer is a member. A removed
//     node can therefore neither obtain nor inject new secrets.
//   - Only voters get the key of the CA.
//   - Versions only increase. The generation of a CA is a log index.
//   - A secret is stored before it is used.
//
// A node gets its vote only once it has the key of the CA, and the last node with that key cannot be removed. A rotation
// of the CA affects neither join tokens nor backups.
package secrets
