package slash

import (
	"slices"
	"strings"

	"moniker/sshfront/text/words"
)

// OfferRefusal returns the reason why bots may not offer a command with the given name, or "" if the name is allowed.
// The answer does not depend on the table of commands, so a new command never stops a bot. If a bot offers the name of
// a built-in command, or a name one typo away, users invoke the bot's command as /NAME@BOT.
func OfferRefusal(name string) string {
	if slices.Contains(reservedNames, strings.ToLower(name)) {
		return "/" + name + " is reserved by moniker. Choose another name."
	}
	if intended, near := words.CorrectTypo(name, privateNames); near {
		return "/" + name + " is one typo from /" + intended + ", which takes private text. Choose another name."
	}
	return ""
}

// reservedNames lists the names that bots may not offer. It must never grow, because a running bot may offer any other.
var reservedNames = []string{
	"+1", "?", "action", "afk", "answer", "away", "back", "backlog", "ban", "banlist", "bans", "bell", "bio", "block",
	"boot", "brb", "bye", "channel", "channels", "chat", "close", "cluster", "color", "commands", "config", "correct",
	"del", "delete", "deop", "devoice", "disconnect", "dm", "edit", "emoji", "emote", "enter", "erase", "exit",
	"finger", "fix", "focus", "forgetme", "gag", "gone", "h", "help", "hide", "history", "ignore", "invite", "j",
	"join", "key", "kick", "kickban", "lastlog", "leave", "list", "lock", "log", "logout", "ls", "m", "man", "me",
	"members", "message", "motd", "msg", "mute", "n", "names", "nick", "nickname", "nodes", "online", "op", "open",
	"operator", "options", "part", "pm", "preferences", "prefs", "private", "privmsg", "pronouns", "q", "query",
	"quiet", "quit", "r", "re", "react", "reaction", "redact", "register", "registered", "release", "rename", "reply",
	"rm", "rooms", "s", "scrollback", "search", "seen", "servers", "set", "settings", "silence", "slow", "slowmode",
	"squelch", "status", "subject", "talk", "tell", "theme", "timestamp", "timezone", "topic", "tz", "unaway", "unban",
	"unblock", "unignore", "unmute", "unregister", "unsend", "usage", "users", "voice", "w", "whisper", "who", "whoami",
	"whois",
}

// privateNames lists the reserved names that take private text or a secret. Bots may not offer a name that is one typo
// away, because that typo would send the text to the bot. This list must never grow either.
var privateNames = []string{
	"msg", "m", "w", "tell", "whisper", "pm", "dm", "privmsg", "message", "reply", "r", "re", "answer", "query", "chat", "talk", "key",
}
