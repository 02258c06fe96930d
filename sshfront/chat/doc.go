// Package chat implements the slash commands that users type, such as /nick and /names, and their replies.
//
// A command parses its arguments, calls package ops, and returns an Outcome that specifies what to show and what to
// propose. Package ops resolves names and decides when to ask the user for confirmation. This package changes no
// state itself, and does not depend on SSH, terminals or the clock.
//
// # Adding a command
//
// Add an entry to the table of its topic. /help, completion and the hints for mistyped names read
// the tables. .github/CONTRIBUTING.md has the other steps.
//
//	messageCommands     messages.go     posting, editing and reacting
//	roomCommands        rooms.go        joining, leaving and describing rooms
//	userCommands        users.go        listing and looking up users
//	accountCommands     account.go      the user's nickname, keys and settings
//	infoCommands        find.go         history, cluster status, help; /search is in search.go
//	moderationCommands  moderation.go   commands for room operators
//
// See Command for the fields of an entry. TestStory writes each command's help to testdata/story.golden. Run it with
// -update and review the diff.
package chat
