// Package cmdsession keeps the session of an exec command, and retries its changes until the cluster answers.
//
// # Guarantees
//
//   - A retry never posts a message twice. Nor does a second command with the same --id and the same text.
//   - An error says whether the last request may have been applied.
//   - A command gets a new session after its client was suspended or its node was cut off.
//
// # Files
//
//	session.go      the session, which is reopened after interruptions
//	sender.go       posts messages and applies other changes
//	retry.go        proposes one change until it is answered
//	idempotency.go  the keys that prevent a retried command from sending duplicates
package cmdsession
