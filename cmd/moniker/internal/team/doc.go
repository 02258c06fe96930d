// Package team reads a team's file, and plans the commands that make a cluster equal to it.
//
// The file says who may log in, with which keys and under which name. Parse reads it (file.go). NewPlan finds
// the account of each name (account.go), and returns the changes (plan.go) or the first reason against them. The
// package changes nothing itself: `moniker admin team sync` asks the plan's questions and proposes its commands.
//
// A plan adds keys before it removes any, so a user always has a key. After any part of a plan, a new plan
// for the same file has the rest.
package team
