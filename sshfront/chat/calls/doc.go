// Package calls decides whether a message asks for a call, and tells the caller whom it reaches and who has answered.
// The packages below it ring the phones and hear their answers. "The life of a call" in docs/design.md follows one call
// through all of them.
//
// A call may be late, or fail aloud. It never vanishes: its author is told if it was refused, if nothing alerts a
// colleague, and if pushes fail. No text depends on another user's ignore list, which is private.
//
// # Files
//
//	caller.go      the user who calls, or asks for a roll
//	words.go       whether a text asks for a call or an @here
//	permission.go  what the author of a refused call is told; fsm/calls.go decides who may call
//	reach.go       whom a call of a room alerts, and whom the caller must phone
//	direct.go      the same for a call of one user
//	phones.go      whose phone can ring, and what the caller is told if pushes fail
//	roll.go        who has answered
//	presence.go    tells a person from a program that uses their account
//
// # Packages
//
//	pushtopic  creates a phone's address, and decides who has push
//	pushstate  says whether a node can ring phones, and which node does
//	push       sends calls and unread mentions to the phones
//	tap        lets a phone answer a call with a button
//	rollcall   decides who may ask for a roll and of which call, and waits for the answers
package calls
