package bot

import (
	"slices"
	"strings"

	"moniker/fsm/ban"
	"moniker/sshfront/limit/ratelimit"
	"moniker/sshfront/text/plain"
)

// requestKind describes one type of request: its name, accepted fields, rate limit category and handler.
type requestKind struct {
	name   string
	fields string // space-separated fields accepted in addition to "do" and "id"
	cost   ratelimit.Cost
	run    func(*requestJob) (requestPlan, error) // handler that plans the request or returns a refusal; called again if the cluster did not respond
}

// requestKinds returns all request types. When you add a type, also describe it in schema.json, and add an entry to
// the table fronttest.Interfaces.
func requestKinds() []requestKind {
	const (
		inPlace = "room to to_owner "
		onUser  = "room nick owner "
	)
	return []requestKind{
		{doHello, "version after nick person replaces", ratelimit.Write, (*requestJob).refuseRepeatedHello},
		{doSay, inPlace + "text emote verbatim call reply_to", ratelimit.Write, (*requestJob).postMessage},
		{"edit", inPlace + "of text", ratelimit.Write, (*requestJob).edit},
		{"delete", inPlace + "of", ratelimit.Write, (*requestJob).deleteMessage},
		{"react", inPlace + "of text", ratelimit.Write, reactionHandler(true)},
		{"unreact", inPlace + "of text", ratelimit.Write, reactionHandler(false)},
		{"read", inPlace + "of", ratelimit.Read, (*requestJob).markRead},

		{"history", inPlace + "after before since until limit first page", ratelimit.Read, (*requestJob).readHistory},
		{"mentions", "after before limit first page", ratelimit.Read, (*requestJob).readMentions},
		{"search", inPlace + "text limit page", ratelimit.Read, (*requestJob).searchMessages},

		{"rooms", "room joined page", ratelimit.Read, (*requestJob).listRooms},
		{"conversations", "page", ratelimit.Read, (*requestJob).listConversations},
		{"members", "room page", ratelimit.Read, (*requestJob).listMembers},
		{"who", "page", ratelimit.Read, (*requestJob).listOnlineUsers},
		{"whois", "nick owner", ratelimit.Read, (*requestJob).whois},
		{"bans", "room", ratelimit.Read, (*requestJob).listBans},

		{"join", "room", ratelimit.Write, (*requestJob).join},
		{doLeave, "room", ratelimit.Write, (*requestJob).leave},
		{"topic", "room text", ratelimit.Write, (*requestJob).setTopic},
		{"invite", onUser, ratelimit.Write, (*requestJob).invite},
		{"kick", onUser + "reason", ratelimit.Write, (*requestJob).kick},
		{"ban", onUser + "reason for_ms", ratelimit.Write, banHandler(ban.Out)},
		{"unban", onUser, ratelimit.Write, unbanHandler(ban.Out)},
		{"mute", onUser + "reason for_ms", ratelimit.Write, banHandler(ban.Mute)},
		{"unmute", onUser, ratelimit.Write, unbanHandler(ban.Mute)},
		{"op", onUser, ratelimit.Write, setOperatorHandler(true)},
		{"deop", onUser, ratelimit.Write, setOperatorHandler(false)},

		{"nick", "nick", ratelimit.Write, (*requestJob).changeName},
		{"away", "text", ratelimit.Write, func(j *requestJob) (requestPlan, error) {
			return planProposal(j.actor().SetAway(plain.SafeLine(j.Text)))
		}},
		{"back", "", ratelimit.Write, func(j *requestJob) (requestPlan, error) { return planProposal(j.actor().ClearAway()) }},
		{"offer", "bot commands", ratelimit.Write, (*requestJob).registerCommands},
		{doCommand, inPlace + "text", ratelimit.Write, (*requestJob).runSlashCommand},
		{"sync", "", ratelimit.Read, func(*requestJob) (requestPlan, error) { return requestPlan{sync: true}, nil }},
		{"quit", "", ratelimit.Read, func(*requestJob) (requestPlan, error) { return requestPlan{quit: true}, nil }},
	}
}

// lookupRequestKind returns the request type with the given name. For an unknown name it returns a type whose handler
// refuses the request.
func lookupRequestKind(name string) requestKind {
	for _, k := range requestKinds() {
		if k.name == name {
			return k
		}
	}
	return requestKind{run: (*requestJob).refuseUnknownRequest}
}

func requestNames() (names []string) {
	for _, k := range requestKinds() {
		names = append(names, k.name)
	}
	return names
}

// acceptsField reports whether the request type uses the field. An unknown request type accepts all fields, so that
// the refusal names only the unknown type and lists no ignored fields.
func (k requestKind) acceptsField(field string) bool {
	return k.name == "" || field == "do" || field == "id" || slices.Contains(strings.Fields(k.fields), field)
}

func (*requestJob) refuseRepeatedHello() (requestPlan, error) {
	return requestPlan{}, badRequestf("Only the first request is a hello.")
}

func (j *requestJob) refuseUnknownRequest() (requestPlan, error) {
	all := strings.Join(requestNames()[1:], ", ")
	if j.Do == "" {
		return requestPlan{}, badRequestf("The field do is missing. It is one of %s.", all)
	}
	return requestPlan{}, badRequestf("There is no request %.40s. There are %s.", j.Do, all)
}
