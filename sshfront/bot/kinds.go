package bot

import (
	"slices"
	"strings"

	"moniker/fsm/ban"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/plain"
)

// kind is an entry in the table of requests.
type kind struct {
	name   string
	fields string // that it takes beside do and id
	cost   host.Cost
	run    func(*job) (step, error) // the error is a refusal; it runs again if the cluster did not answer
}

// kinds returns all requests. A new one also needs an object in schema.json, and a row in the ways of package
// sshfront's tests.
func kinds() []kind {
	const (
		inPlace = "room to to_owner "
		onUser  = "room nick owner "
	)
	return []kind{
		{doHello, "version after nick person", host.Line, (*job).helloAgain},
		{doSay, inPlace + "text emote verbatim reply_to", host.Line, (*job).say},
		{"edit", inPlace + "of text", host.Line, (*job).edit},
		{"delete", inPlace + "of", host.Line, (*job).deleteMessage},
		{"react", inPlace + "of text", host.Line, react(true)},
		{"unreact", inPlace + "of text", host.Line, react(false)},
		{"read", inPlace + "of", host.Read, (*job).markRead},

		{"history", inPlace + "after before since until limit first page", host.Read, (*job).readHistory},
		{"mentions", "after before limit first page", host.Read, (*job).readMentions},
		{"search", inPlace + "text limit page", host.Read, (*job).searchMessages},

		{"rooms", "room joined page", host.Read, (*job).listRooms},
		{"conversations", "page", host.Read, (*job).listConversations},
		{"members", "room page", host.Read, (*job).listMembers},
		{"who", "page", host.Read, (*job).listWho},
		{"whois", "nick owner", host.Read, (*job).whois},
		{"bans", "room", host.Read, (*job).listBans},

		{"join", "room", host.Line, (*job).join},
		{doLeave, "room", host.Line, (*job).leave},
		{"topic", "room text", host.Line, (*job).setTopic},
		{"invite", onUser, host.Line, (*job).invite},
		{"kick", onUser + "reason", host.Line, (*job).kick},
		{"ban", onUser + "reason for_ms", host.Line, addBan(ban.Out)},
		{"unban", onUser, host.Line, removeBan(ban.Out)},
		{"mute", onUser + "reason for_ms", host.Line, addBan(ban.Mute)},
		{"unmute", onUser, host.Line, removeBan(ban.Mute)},
		{"op", onUser, host.Line, setOperator(true)},
		{"deop", onUser, host.Line, setOperator(false)},

		{"nick", "nick", host.Line, (*job).changeName},
		{"away", "text", host.Line, func(j *job) (step, error) { return proposing(j.actor().SetAway(plain.SafeLine(j.Text))) }},
		{"back", "", host.Line, func(j *job) (step, error) { return proposing(j.actor().SetBack()) }},
		{"offer", "bot commands", host.Line, (*job).offer},
		{doCommand, inPlace + "text", host.Line, (*job).slash},
		{"sync", "", host.Read, func(*job) (step, error) { return step{sync: true}, nil }},
		{"quit", "", host.Read, func(*job) (step, error) { return step{quit: true}, nil }},
	}
}

// kindOf returns the request with a name. For other names it returns one that is refused.
func kindOf(name string) kind {
	for _, k := range kinds() {
		if k.name == name {
			return k
		}
	}
	return kind{run: (*job).noSuchRequest}
}

func kindNames() (names []string) {
	for _, k := range kinds() {
		names = append(names, k.name)
	}
	return names
}

// takes reports whether a field counts. All do in a request that does not exist, because none is the mistake.
func (k kind) takes(field string) bool {
	return k.name == "" || field == "do" || field == "id" || slices.Contains(strings.Fields(k.fields), field)
}

func (*job) helloAgain() (step, error) { return step{}, bad("Only the first request is a hello.") }

func (j *job) noSuchRequest() (step, error) {
	all := strings.Join(kindNames()[1:], ", ")
	if j.Do == "" {
		return step{}, bad("The field do is missing. It is one of %s.", all)
	}
	return step{}, bad("There is no request %.40s. There are %s.", j.Do, all)
}
