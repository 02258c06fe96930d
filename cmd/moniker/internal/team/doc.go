// Package team parses a team file and plans the commands that bring a cluster in line with it.
//
// The team file lists who may log in, with which keys and under which nickname. Parse reads the file (file.go).
// NewPlan resolves each nickname to an account (account.go), and returns the required changes (plan.go) or the first
// error that prevents them. The package changes nothing itself. `moniker admin team sync` asks the operator for
// confirmation and proposes the plan's commands.
//
// A plan adds keys before it removes any, so a user always has a key. If a plan is only partly applied, a new plan
// for the same file contains the remaining changes.
package team
