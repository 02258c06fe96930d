// Package irc is a single-user IRC server. Each IRC connection opens a session of that user in the cluster through
// package client. This package only translates between the protocols and leaves all permission checks to the nodes.
//
// # Guarantees
//
//   - A single goroutine handles both the lines of a connection and the events of its session. Replies are therefore
//     in command order, and the bridge knows the ID of a message that it has sent before it sees the message's event.
//   - Message text cannot inject an IRC command. Every outgoing line goes through encodeLine, and every message goes
//     through splitText.
//   - Distinct nicknames stay distinct in both directions of the translation. A direct message never goes to a later
//     owner of a nickname.
//   - No command falls back to a default room or conversation. An IRC line that a client may send automatically,
//     without user input, never counts as the user's answer to a confirmation prompt.
//   - Only PRIVMSG and MARKREAD advance a read position. They never advance it past a mention or direct message that
//     the client has not acknowledged on that connection. MARKREAD does not pass a call that may still wait for its push.
//
// The server follows https://modern.ircdocs.horse and https://ircv3.net/irc.
//
// # Files
//
//	server.go      accepts connections
//	wire.go        reads and writes lines
//	register.go    capabilities, password and login; isupport.go advertises the limits
//	session.go     the main loop and the command table
//	response.go    tags, batches and labels
//	refusals.go    maps cluster errors to numerics and texts
//	outage.go      notifies the user while the bridge waits for a node
//	names.go       converts nicknames and hosts, and splits long texts
//	text.go        formatting codes, CTCP, and marking and splitting a NOTICE
//	roster.go      the client's view of channel membership
//	events.go      translates events to lines
//	messages.go    PRIVMSG, NOTICE, TAGMSG, REDACT; multiline.go handles BATCH
//	show.go        translates messages, edits, deletions and reactions; msgid.go builds their IDs
//	channels.go    JOIN, PART, TOPIC, NAMES, LIST, INVITE; modes.go handles MODE
//	moderation.go  KICK, bans, mutes and moderators
//	users.go       NICK, AWAY, WHO, WHOIS, WHOWAS, ISON, USERHOST and user modes
//	slash.go       MONIKER, which runs moniker's own slash commands
//	consent.go     confirmation prompts for actions that destroy or publish messages
//	history.go     CHATHISTORY
//	missed.go      replays unread and changed messages after a login or a gap
//	deliveries.go  tracks which messages were sent and which the client has acknowledged
//	positions.go   advances read positions; markers.go handles MARKREAD
package irc
