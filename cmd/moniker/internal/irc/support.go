package irc

import (
	"cmp"
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/presence"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/bot/client"
	rules "moniker/sshfront/nick"
)

const maxTokens = 13 // of one line of ISUPPORT

// showSupport sends the modes and the limits.
func (s *session) showSupport(hello client.Event) {
	topic, _ := setting.Define(setting.LimitTopic)
	tokens := []string{
		"AWAYLEN=" + number(presence.MaxText),
		"BOT=B",
		"CASEMAPPING=ascii",
		"CHANMODES=" + listModes + ",,," + flagModes,
		"CHANNELLEN=" + number(room.MaxName), // bytes, because clients do not take a longer name for a channel
		"CHANTYPES=#",
		"CHATHISTORY=" + number(maxHistory),
		"CLIENTTAGDENY=*,-reply,-draft/reply,-draft/react,-draft/unreact",
		"HOSTLEN=" + number(max(hostSize, len(hostOf("guest:")))),
		"KICKLEN=" + number(ban.MaxReason),
		"MODES", // any number
		"MSGREFTYPES=msgid,timestamp",
		"NETWORK=moniker",
		// Letters, because weechat takes as many bytes from each message. No text is lost if a nick has more bytes,
		// because the bridge of each reader splits the message again.
		"NICKLEN=" + number(len("_")+rules.MaxLetters),
		"PREFIX=(o)@",
		"TARGMAX=JOIN:,KICK:,LIST:,NAMES:,NOTICE:,PART:,PRIVMSG:,WHOIS:,WHOWAS:",
		"TOPICLEN=" + number(cmp.Or(int64(hello.MaxTopic), topic.Default)),
		"USERLEN=" + number(len(userName)),
		"UTF8MAPPING=rfc8265",
		"UTF8ONLY",
	}
	s.reply("004", serverName, "moniker", "B", flagModes+listModes+"o", listModes+"o")
	for some := range slices.Chunk(tokens, maxTokens) {
		s.reply("005", append(some, "are supported by this server")...)
	}
}
