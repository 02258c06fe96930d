// Package chat implements the slash commands that users type, such as /nick and /names, and their replies.
//
// A command parses its arguments, calls package ops, and returns an Outcome that specifies what to show and what to
// propose. Package ops resolves names and decides when to ask the user for confirmation. This package changes no
// state itself, and does not depend on SSH, terminals or the clock.
//
// # Adding a command
//
// To add a command, add an entry to the table for the command's topic. /help, tab completion and the hints for
// mistyped commands are generated from these tables. .github/CONTRIBUTING.md describes the other steps.
//
//	messageCommands     messages.go     posting, editing and reacting
//	roomCommands        rooms.go        joining, leaving and describing rooms
//	userCommands        users.go        listing and looking up users
//	accountCommands     account.go      the user's nickname, keys and settings
//	infoCommands        find.go         history, cluster status, help; /search is in search.go
//	moderationCommands  moderation.go   commands for room operators
//
// See Command for the fields of a table entry. TestStory writes each command's help to testdata/story.golden. Run
// that test with -update and review the diff.
package chat
