// Package chat implements the chat operations that all interfaces share. Slash commands, `ssh HOST COMMAND` and JSON
// requests each parse their input, call a method of Actor, and print the result.
//
// An operation only reads the state. It returns a Change, which the caller proposes, or a *Refusal. The state machine
// makes the final decision on permissions and limits. This package adds two invariants, which depend on what the user
// has seen:
//
//   - Audience. A text reaches only the audience that its author saw when they began typing. If the place, the
//     partner or the target has changed or is ambiguous, the text is returned to the author with the reason.
//   - Consent. A human must confirm an action that destroys messages, shows private messages to more users, or leaves a
//     room to its bots. No confirmation is needed if the action explicitly names the one message to destroy or the one
//     user to admit. Programs are not asked to confirm.
//
// The packages in this directory have the other rules that the interfaces share, such as who may log in (admission),
// what a session may read (delivery) and whom a call rings (calls). Package sshfront lists them. The permissions
// themselves are in package fsm: see State.MayLogIn, State.MayCall and rights.go.
//
// This package words the refusals, questions and results of its operations. Package texts says where other sentences
// belong.
//
// The caller decides which place an input line applies to. At a terminal, package queue holds back lines that were
// typed for a different place.
//
// # Files
//
//	actor.go       Actor, Change and Refusal; Advance interprets the answer to a Change
//	audience.go    the audience invariant: which message or partner a line refers to
//	newowner.go    asks a person, and refuses a program, if a nickname has passed to another user
//	consent.go     the consent invariant: all confirmation prompts
//	names.go       parses nicknames and room names
//	users.go       resolves a nickname to a user; departed.go explains why it has no owner
//	places.go      resolves an argument to a place
//	lists.go       lists users, rooms and bans as records; readers.go decides who is listed as a reader of a room
//	messages.go    post, edit, delete, react; notes.go reports who will not see a message
//	alerts.go      asks package calls what has become of a message's @all or @here
//	rooms.go       join, leave, invite
//	handover.go    keeps a room in the hands of a person when its moderator leaves
//	modes.go       the topic and the other properties of a room
//	moderation.go  kick, ban, mute, appoint a moderator
//	account.go     the user's own nicknames and ignore list; away.go has their away status
//	codes.go       prevents /key add codes from leaking into texts
//	retention.go   retention periods, and what an erasure also removes
//	draftline.go   the stored form of a draft's lines
package chat
