// Package secrets spreads what members give each other and never put into the log: the SSH host keys,
// and for voters the CA with its key. Each node fetches newer secrets from all others. A node that has
// changed them only makes the others fetch sooner.
//
// # Invariants
//
//   - Secrets are given and taken only after a linearizable read has shown that the other node is a
//     member. So a removed node gets no new secret, and plants none.
//   - Only voters get the key of the CA.
//   - Versions only rise. The generation of a CA is an index of the log.
//   - A secret is stored before it is used.
package secrets
