// Package chat has the commands that users type, such as /nick and /names, and the texts
// that answer them.
//
// A command parses its arguments, calls package ops, and returns an Outcome, which says what to show and what to
// propose. Package ops decides what names mean and when a person is asked. This package changes nothing itself, and
// knows nothing of SSH, terminals or the clock.
//
// # Adding a command
//
// Add an entry to the table of its topic. /help, completion and the hints for mistyped names read
// the tables. .github/CONTRIBUTING.md has the other steps.
//
//	messageCommands     messages.go     to write, edit and react
//	roomCommands        rooms.go        to enter, leave and describe rooms
//	peopleCommands      people.go       to see who is there
//	accountCommands     account.go      the user's name, keys and settings
//	findCommands        find.go         old messages, the cluster, help; search.go has /search
//	moderationCommands  moderation.go   for the operators of a room
//
// The fields of Command say what an entry has. TestStory writes each command's help to
// testdata/story.golden; run it with -update and read what has changed.
package chat
