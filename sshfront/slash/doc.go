// Package slash implements the slash commands that users type, such as /nick and /names, and their replies.
//
// A command parses its arguments, calls package chat, and returns an Outcome that specifies what to show and what to
// propose. Package chat resolves names and decides when to ask the user for confirmation. This package changes no
// state itself, and does not depend on SSH, terminals or the clock.
//
// This package words the usage, help and lists of its commands. Package texts says where other sentences belong.
//
// # Adding a command
//
// To add a command, add an entry to the table for the command's topic. /help, tab completion and the hints for
// mistyped commands are generated from these tables. The name must not be in another entry's Also or Synonyms. In Usage,
// write NAME for a nickname.
//
//	messageCommands     messages.go     posting, editing and reacting
//	roomCommands        rooms.go        joining, leaving and describing rooms
//	userCommands        users.go        listing and looking up users
//	accountCommands     account.go      the user's nickname, keys and settings
//	infoCommands        info.go         history, search, cluster status and help
//	moderationCommands  moderation.go   commands for moderators
//
// See Command for the fields of an entry. This is a complete command:
//
//	{Name: "headcount", Help: "count the nodes", Reads: alwaysTrue, Run: countNodes},
//
//	func countNodes(c Call) Outcome {
//		n := fsm.Query(c.View, func(s *fsm.State) int { return len(s.Members().Members()) })
//		return c.answerf("%d nodes.", n)
//	}
//
// A command that can set Outcome.Go must have Moves, or a moves function if only some arguments switch places. A
// session relies on that to keep the lines after a failed switch from the wrong audience.
//
// A command that takes text of the user's choice must have FreeText. Its line is then held after a failed switch, and
// Line.Run refuses it if the room was opened meanwhile. Set Private or ofUser only if the text goes to no room.
//
// A command that changes the state calls a method of the chat.Actor in its Call, and passes the results to c.toOutcome,
// as /away does.
//
// For every new command:
//
//  1. Run .ci/run update. It adds the new texts to text/lang/zh_CN.po.
//  2. Translate them as package lang describes, and update again. Review the changes in the golden files and in the
//     manual's tables of commands.
//  3. Test the command with newTestCluster. A test that needs SSH belongs in sshfront/terminal/session/overssh, because
//     here it would make go test compile the whole front end again. TestComplete may need to list the name.
//  4. Add a step to chatSteps in test/e2e/commands_test.go, and a call to recordChatCalls in
//     test/compat/calls_test.go. Only long runs check these two.
//
// A running bot may offer the new name, or a name one typo away, unless that name is in reservedNames. Set yieldsToBots,
// so that the bot still gets its lines. A command that takes private text must not yield. Users then call the bot's
// command as /NAME@BOT, so say that in the changelog.
//
// A command for `ssh HOST` belongs in sshfront/exec instead, and needs an entry in fronttest.Interfaces.
//
// # Special cases
//
// Without a selection, /edit, /delete and /react ignore messages that arrived while the user was typing. They change
// nothing if the last matching message on the screen belongs to another room or DM.
//
// A direct message never goes to the previous owner of a free nickname, but @NICKNAME in /history and /search still
// finds the DM with that owner. /history reads a bare year as a count.
//
// With registration.auto, /release also frees a registered nickname, and /unregister lasts only until the user next
// claims the nickname, which includes a failover.
//
// If the last moderator leaves a room in which all members are muted, that moderator can return, even to a private
// room, unless they are banned or were a guest. Until then only an operator can use /op. A member who stands in for
// moderators without access becomes a permanent moderator by using /op.
//
// For "/set private known", a room that was created open and made private later also counts as shared. An old DM can
// stop counting when the server is short of memory.
package slash
