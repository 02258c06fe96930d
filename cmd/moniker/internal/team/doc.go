// Package team parses a team file and plans the commands that bring a cluster in line with it.
//
// The team file lists who may log in, with which keys and under which nickname. Parse reads the file (file.go).
// NewPlan resolves each nickname to an account (account.go), and returns the required changes (plan.go). The package
// changes nothing itself. `moniker admin team sync` asks the operator for consent and proposes the plan's commands.
//
// A plan follows two rules:
//
//   - An account with a conflict, an unanswered question (doubt.go) or no room under a limit (limits.go) is in doubt.
//     It gains no key, nickname or access, and does not hold up other accounts.
//   - A key stays only if the file lists it for the account that it logs in to, whether or not that account is in
//     doubt (removals.go). Operators outside the team are exempt, and so is a member whom the file names without
//     any usable key.
//
// A plan adds keys before it removes any, because a user's last key cannot be revoked. If a plan is only partly
// applied, a new plan for the same file contains the remaining changes.
package team
