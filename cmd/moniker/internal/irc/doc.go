// Package irc is an IRC server for one user. Each connection is a session of that user in the cluster, through
// package client. The package translates, and leaves all rights to the nodes.
//
// # What it guarantees
//
//   - One goroutine handles the lines of a connection and the events of its session in turn. So answers have the
//     order of the commands, and the bridge knows the id of a message that it has sent before it sees its event.
//   - A text never becomes a command. Every line passes encode, and every message passes pieces.
//   - Different names stay different in both directions, and a private message never goes to a later owner of a name.
//   - No command has a default place, and no line that a client may send by itself confirms a question.
//   - Only a PRIVMSG or a MARKREAD moves a read position, and never past a message for the user that its connection has not confirmed.
//
// It follows https://modern.ircdocs.horse and https://ircv3.net/irc.
//
// # Files
//
//	server.go      accepts connections
//	wire.go        reads and writes lines
//	register.go    capabilities, the password, and the login; support.go has the limits
//	session.go     the loop, and the table of commands
//	response.go    tags, batches and labels
//	refusals.go    the numerics and reasons of refusals
//	outage.go      shows that no node serves
//	names.go       names and hosts in both directions, and the pieces of a long text
//	text.go        formatting codes, CTCP, and the mark and the halves of a NOTICE
//	roster.go      who the client believes to be in which channel
//	events.go      events become lines
//	messages.go    PRIVMSG, NOTICE, TAGMSG, REDACT; multiline.go has BATCH
//	show.go        messages, edits, deletions and reactions become lines; msgid.go has their ids
//	channels.go    JOIN, PART, TOPIC, NAMES, LIST, INVITE; modes.go has MODE
//	moderation.go  KICK, bans, mutes and operators
//	users.go       NICK, AWAY, WHO, WHOIS, WHOWAS, ISON, USERHOST, and the modes of users
//	slash.go       MONIKER, which runs moniker's own slash commands
//	consent.go     questions before an act destroys or publishes messages
//	history.go     CHATHISTORY
//	missed.go      unread and changed messages after a login or lost events
//	deliveries.go  which messages were sent, and which of them the client has confirmed
//	positions.go   moves read positions; markers.go has MARKREAD
package irc
