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
// You need neither Chinese nor root. The example is /headcount, which counts the nodes.
//
// First, add an entry to the table for the command's topic. /help, tab completion and the hints for mistyped commands
// are generated from these tables.
//
//	messageCommands     messages.go     posting, editing and reacting
//	roomCommands        rooms.go        joining, leaving and describing rooms
//	userCommands        users.go        listing and looking up users
//	accountCommands     account.go      the user's nickname, keys and settings
//	infoCommands        info.go         history, search, cluster status and help
//	moderationCommands  moderation.go   commands for moderators
//
// See Command for the fields of an entry. The name must not be in another entry's Also or Synonyms. In Usage, write
// NAME for a nickname. This is a complete command, for infoCommands:
//
//	{Name: "headcount", Help: "count the nodes", Run: countNodes, NeedsPlace: alwaysTrue, yieldsToBots: true},
//
//	func countNodes(c Call) Outcome {
//		n := fsm.Query(c.View, func(s *fsm.State) int { return len(s.Members().Members()) })
//		return c.answerf("%d nodes.", n)
//	}
//
// Second, test it in this package. A test that needs SSH belongs in sshfront/terminal/session/overssh instead.
//
//	func TestHeadcountCountsNodes(t *testing.T) {
//		w := newTestCluster(t, 3)
//		w.connect("alice", 1)
//		w.wantAnswer("alice", "/headcount", "3 nodes.")
//	}
//
// Third, add it to the two long tests that run every command on real nodes. The first line goes into chatSteps in
// test/e2e/commands_test.go, before /quit, and the second into recordChatCalls in test/compat/calls_test.go:
//
//	{"/headcount", `3 nodes\.`},
//	c.sendLines("bob", "/headcount")
//
// Then finish the change:
//
//  1. Run .ci/run update once, and review the diff. It adds the command to the manual's tables and the golden files,
//     and its texts to the Chinese catalog. You may leave those texts untranslated, as package lang explains.
//  2. Run go test -short ./sshfront/slash ./sshfront/text/lang. TestComplete lists the commands that begin with /n and
//     /wh, so add such a name there. The pull request runs the two long tests.
//  3. Add a line under "Features" in docs/CHANGELOG.md.
//
// # Commands that do more than answer
//
// A command that changes the state calls a method of the chat.Actor in its Call, and passes the results to c.toOutcome,
// as /away does.
//
// A command that can set Outcome.Go must have Moves, or a moves function if only some arguments switch places. A
// session relies on that to keep the lines after a failed switch from the wrong audience.
//
// A command that takes text of the user's choice must have FreeText. Its line is then held after a failed switch, and
// Line.Run refuses it if the room was opened meanwhile. Set Private or ofUser only if the text goes to no room.
//
// A command for `ssh HOST` belongs in sshfront/exec instead, and needs an entry in fronttest.Interfaces.
//
// # Names that bots use
//
// A bot may already offer your command's name, or a name one typo away. The example therefore sets yieldsToBots, so that
// such a bot still gets its lines. Such a line is a write to the current place, so the example also has NeedsPlace, and
// no Reads.
//
// A command that takes private text must not yield, because a bot would get that text. Users then call a bot's command of
// that name as /NAME@BOT, which needs a step in the changelog.
package slash
