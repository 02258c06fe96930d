// Package team parses a team file and plans the commands that bring a cluster in line with it.
//
// The team file lists who may log in, with which keys and under which nickname. Parse reads the file (file.go).
// NewPlan resolves each nickname to an account (account.go), and returns the required changes (plan.go). The package
// changes nothing itself. `moniker admin team sync` asks the operator for consent and proposes the plan's commands.
//
// Three laws hold, and test/team checks them:
//
//   - The file decides who logs in. An account belongs to at most one nickname of the file, and keeps only the keys
//     that the file lists under that nickname (removals.go). Only members stay operators. Except after a restore, a
//     member without a usable line also keeps the keys that the file does not list at all.
//   - A sync never brings back a removed key, and never moves a key to another account. `admin key add` does both.
//   - There is a way back. After wrong files, the plan for the right file names the commands that return every user
//     to their own account. Only a first key never moves, because it is the account's identity.
//
// An account with a conflict (doubt.go), an unanswered question (question.go) or no room under a limit (limits.go) is
// in doubt. It gains no key, nickname or access, and holds up neither other accounts nor any removal. Only a plan
// that locks out most of the team, or its caller, needs consent as a whole (lockout.go). A file with more keys than
// the allowlist can hold gets no plan at all (CheckLength).
//
// A plan adds keys before it removes any, because a user's last key cannot be removed. If a plan is only partly
// applied, a new plan for the same file contains the remaining changes.
package team
