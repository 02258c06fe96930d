package irc

import (
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/presence"
	"moniker/fsm/room"
	"moniker/sshfront/bot/client"
	rules "moniker/sshfront/text/nick"
)

const maxTokens = 13 // max tokens per ISUPPORT line

// sendISupport advertises the supported modes and limits in the 004 and 005 (ISUPPORT) replies.
func (s *session) sendISupport(hello client.Event) {
	tokens := []string{
		"AWAYLEN=" + formatInt(presence.MaxText),
		"BOT=B",
		"CASEMAPPING=ascii",
		"CHANMODES=" + listModes + ",,," + flagModes,
		"CHANNELLEN=" + formatInt(room.MaxName), // the limit is advertised in bytes, because clients do not treat a name with more bytes than CHANNELLEN as a channel
		"CHANTYPES=#",
		"CHATHISTORY=" + formatInt(maxHistory),
		"CLIENTTAGDENY=*,-reply,-draft/reply,-draft/react,-draft/unreact",
		"HOSTLEN=" + formatInt(max(hostSize, len(hostForIdentity("guest:")))),
		"KICKLEN=" + formatInt(ban.MaxReason),
		"MODES", // no limit on mode changes per line
		"MSGREFTYPES=msgid,timestamp",
		"NETWORK=moniker",
		// NICKLEN is the maximum number of characters, not the much larger maximum number of bytes, because weechat
		// shortens every outgoing line by NICKLEN bytes. A nickname with more bytes causes no loss of text, because
		// each recipient's bridge splits long messages again.
		"NICKLEN=" + formatInt(len("_")+rules.MaxLetters),
		"PREFIX=(o)@",
		"TARGMAX=JOIN:,KICK:,LIST:,NAMES:,NOTICE:,PART:,PRIVMSG:,WHOIS:,WHOWAS:",
		"TOPICLEN=" + formatInt(hello.MaxTopic),
		"USERLEN=" + formatInt(len(userName)),
		"UTF8MAPPING=rfc8265",
		"UTF8ONLY",
	}
	s.reply("004", serverName, "moniker", "B", flagModes+listModes+"o", listModes+"o")
	for some := range slices.Chunk(tokens, maxTokens) {
		s.reply("005", append(some, "are supported by this server")...)
	}
}
