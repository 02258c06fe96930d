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
// # Messages
//
// A mention that lacks the user's nickname, such as @here, gets the suffix "(cc NICK)" so that the client highlights
// it. A reply is preceded by a quote. A deletion is a notice unless the client has draft/message-redaction. Reactions
// need message-tags, and a message with several lines is split unless the client has draft/multiline. A NOTICE stays a
// NOTICE for IRC clients, so that bots do not answer each other. Other interfaces see the suffix "(notice)".
//
// # Replay and read positions
//
// A running bridge does not replay what it has delivered to any client. A client with draft/chathistory fetches old
// messages itself, up to 1,000 per page. A page selected by time may exceed its limit to finish a millisecond, so that
// paging skips nothing. Missed edits and deletions are found within the last 200 messages of 50 rooms or DMs.
//
// Notices, messages to several targets and messages from bots do not advance a read position. The reply to MARKREAD
// reports where the position has stopped.
//
// # Nicknames and hosts
//
// A user's host is the beginning of their key's fingerprint, so it survives a change of nickname. Nicknames in messages
// are converted back to moniker's spelling. The arguments of MONIKER are not converted, except for @NICK, msg,
// call and invite.
//
// After a reconnect, a nickname refers to the owner to whom the user last wrote, or else to the first owner who wrote
// to the user, or else to the current owner. The bridge finds these owners in the last 50 messages of the 20 newest
// DMs.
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
