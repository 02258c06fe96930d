package bot

import (
	"slices"
	"strings"

	"moniker/fsm/ban"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/text/plain"
)

// requestKind describes one type of request: its name, accepted fields, rate limit category and handler.
type requestKind struct {
	name   string
	fields string // space-separated fields accepted in addition to "do" and "id"
	cost   host.Cost
	run    func(*requestJob) (requestPlan, error) // handler that plans the request or returns a refusal; called again if the cluster did not respond
}

// requestKinds returns all request types. When you add a type, also describe it in schema.json, and add a row to the
// table fronttest.Interfaces.
func requestKinds() []requestKind {
	const (
		inPlace = "room to to_owner "
		onUser  = "room nick owner "
	)
	return []requestKind{
		{doHello, "version after nick person replaces", host.CostWrite, (*requestJob).refuseRepeatedHello},
		{doSay, inPlace + "text emote verbatim call reply_to", host.CostWrite, (*requestJob).postMessage},
		{"edit", inPlace + "of text", host.CostWrite, (*requestJob).edit},
		{"delete", inPlace + "of", host.CostWrite, (*requestJob).deleteMessage},
		{"react", inPlace + "of text", host.CostWrite, reactionHandler(true)},
		{"unreact", inPlace + "of text", host.CostWrite, reactionHandler(false)},
		{"read", inPlace + "of", host.CostRead, (*requestJob).markRead},

		{"history", inPlace + "after before since until limit first page", host.CostRead, (*requestJob).readHistory},
		{"mentions", "after before limit first page", host.CostRead, (*requestJob).readMentions},
		{"search", inPlace + "text limit page", host.CostRead, (*requestJob).searchMessages},

		{"rooms", "room joined page", host.CostRead, (*requestJob).listRooms},
		{"conversations", "page", host.CostRead, (*requestJob).listConversations},
		{"members", "room page", host.CostRead, (*requestJob).listMembers},
		{"who", "page", host.CostRead, (*requestJob).listOnlineUsers},
		{"whois", "nick owner", host.CostRead, (*requestJob).whois},
		{"bans", "room", host.CostRead, (*requestJob).listBans},

		{"join", "room", host.CostWrite, (*requestJob).join},
		{doLeave, "room", host.CostWrite, (*requestJob).leave},
		{"topic", "room text", host.CostWrite, (*requestJob).setTopic},
		{"invite", onUser, host.CostWrite, (*requestJob).invite},
		{"kick", onUser + "reason", host.CostWrite, (*requestJob).kick},
		{"ban", onUser + "reason for_ms", host.CostWrite, banHandler(ban.Out)},
		{"unban", onUser, host.CostWrite, unbanHandler(ban.Out)},
		{"mute", onUser + "reason for_ms", host.CostWrite, banHandler(ban.Mute)},
		{"unmute", onUser, host.CostWrite, unbanHandler(ban.Mute)},
		{"op", onUser, host.CostWrite, setOperatorHandler(true)},
		{"deop", onUser, host.CostWrite, setOperatorHandler(false)},

		{"nick", "nick", host.CostWrite, (*requestJob).changeName},
		{"away", "text", host.CostWrite, func(j *requestJob) (requestPlan, error) {
			return planProposal(j.actor().SetAway(plain.SafeLine(j.Text)))
		}},
		{"back", "", host.CostWrite, func(j *requestJob) (requestPlan, error) { return planProposal(j.actor().ClearAway()) }},
		{"offer", "bot commands", host.CostWrite, (*requestJob).registerCommands},
		{doCommand, inPlace + "text", host.CostWrite, (*requestJob).runSlashCommand},
		{"sync", "", host.CostRead, func(*requestJob) (requestPlan, error) { return requestPlan{sync: true}, nil }},
		{"quit", "", host.CostRead, func(*requestJob) (requestPlan, error) { return requestPlan{quit: true}, nil }},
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
