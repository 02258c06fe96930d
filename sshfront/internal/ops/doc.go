// Package ops has the operations of the chat: what a user can look up and change, by any interface. Slash commands,
// `ssh HOST COMMAND` and JSON requests parse their input, call a method of Actor, and print the result.
//
// An operation reads the state and changes nothing itself. It returns a Change, which the caller proposes, or a
// *Refusal. The state machine has the last word on rights and limits. This package adds two laws, which depend on
// what the user has seen:
//
//   - Audience. Text reaches only those whom the writer saw as its audience when they began to type it. If the place,
//     the partner or the target has changed or is in doubt, the text returns to the writer with the reason.
//   - Consent. A person is asked before their act destroys messages or shows private ones to more people, unless the
//     act names the one message or the one reader. A program is not asked.
//
// The caller decides the place of a line. At a terminal, package queue holds back lines that were typed for another one.
//
// # Files
//
//	actor.go       Actor, Change and Refusal
//	audience.go    the first law: which message or partner a line means
//	consent.go     the second law: all questions
//	names.go       parses names of users and rooms
//	users.go       which user a name means; gone.go explains why it means none
//	places.go      which place a word means
//	lists.go       users, rooms and bans as records
//	messages.go    write, edit, delete, react; notes.go and here.go report who will not see a message
//	rooms.go       join, leave, invite
//	modes.go       the topic and the other properties of a room
//	moderation.go  kick, ban, mute, make an operator
//	account.go     the user's own names and ignored users; away.go has their absence
//	codes.go       keeps codes of /key add out of texts
package ops
