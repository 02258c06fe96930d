package fronttest

import (
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
)

// Way is a way in. Its requests are templates, in which {place} is a room without its # or @NAME,
// {named} is #ROOM or @NAME, {enter} is the slash command that goes there, {to} names it in a bot's
// request, {old} is an early event, and {arg} is the argument.
type Way struct {
	Name     string
	traits   Ability                   // other than those of its requests
	Connect  func(*Visit, *ssh.Client) // nil: the way is a command
	First    string                    // the command, or the first input after connect
	Requests map[Ability]string        // input if the way stays open, else further commands
}

// Ability is a set of things that a way can do.
type Ability uint

// StaysOpen and the rest of its group are traits of a way. The second group has its requests.
const (
	StaysOpen    Ability = 1 << iota // until something ends it
	HasSession                       // while it runs
	IsTerminal                       // of a person, unlike pipes, commands and bots
	FollowsKey                       // to another user
	HasPrompt                        // at which it can ask for a name or a code
	MovesOn                          // to another node by itself, and shows an outage only in its status row
	ForOperators                     // only
	ShowsKept                        // messages when it opens
	ShowsNew                         // messages as they come
	Resumes                          // after the event {old}
	OnlyMentions                     // of all places, so it takes no place, and stays when one is closed
	IsRequest                        // of moniker-json, on a connection that the row "bot" stands for
	HasPerson                        // who is asked for consent
	IsBridge                         // which outlives nodes, and translates what they say
	OnlyPosts                        // in rooms, and answers with an HTTP status

	CanSay    // {arg} in the place
	CanJoin   // the room {arg}
	CanPart   // the room {arg}
	CanRead   // the kept messages of the place, on request
	CanSearch // the place and all others, and show what was said around a hit
	CanList   // rooms or users
	CanAct    // make each of acts, which is {typed} at a prompt and {fields} in JSON
	CanQuit
)

const (
	terminalTraits = StaysOpen | HasSession | IsTerminal | FollowsKey | ShowsKept | ShowsNew
	followerTraits = StaysOpen | HasSession | ShowsNew
	requestTraits  = StaysOpen | HasSession | IsRequest
)

var terminalRequests = map[Ability]string{
	CanSay: "{arg}", CanJoin: "/join #{arg}", CanPart: "/part #{arg}", CanRead: "/history 100", CanList: "/rooms\n/who\n/whois bob",
	CanSearch: "/history {named}\n/search in:{named}\n/search all after:2020\n/context 1",
	CanAct:    "{typed}", CanQuit: "/quit",
}

var botRequests = map[Ability]string{
	CanSay:  `{"do":"say","id":"{id}",{to},"text":"{arg}"}`,
	CanJoin: `{"do":"join","id":"{id}","room":"#{arg}"}`,
	CanPart: `{"do":"leave","id":"{id}","room":"#{arg}"}`,
	CanAct:  `{"id":"{id}",{fields}}`,
	CanQuit: `{"do":"quit"}`,
}

const botHello = `{"do":"hello","version":1}`

// slashRequests returns the requests that run slash commands, one a line, in the place.
func slashRequests(lines string) string {
	var all []string
	for line := range strings.SplitSeq(lines, "\n") {
		all = append(all, `{"do":"command","id":"{id}",{to},"text":"`+line+`"}`)
	}
	return strings.Join(all, "\n")
}

var commandRequests = map[Ability]string{
	CanSay: slashRequests("/me {arg}"), CanAct: slashRequests("{typed}"), CanQuit: slashRequests("/quit"),
	CanRead: slashRequests(terminalRequests[CanRead]), CanList: slashRequests(terminalRequests[CanList]),
	CanSearch: slashRequests(terminalRequests[CanSearch]),
	CanJoin:   `{"do":"command","text":"/join #{arg}"}`, CanPart: `{"do":"command","text":"/part #{arg}"}`,
}

var ircRequests = map[Ability]string{
	CanSay: "PRIVMSG {named} :{arg}", CanJoin: "JOIN #{arg}", CanPart: "PART #{arg}", CanRead: "MONIKER {named} history 100",
	CanList: "LIST\nWHO *\nWHOIS bob", CanSearch: "CHATHISTORY LATEST {named} * 100\nMONIKER {named} search all after:2020\nMONIKER context 1",
	CanAct: "MONIKER {named} {typed}", CanQuit: "QUIT",
}

// Ways are the rows of TestEveryWayInKeepsEveryRule.
var Ways = []Way{
	{"terminal", terminalTraits | HasPerson | HasPrompt, (*Visit).connectTerminal, "{enter}", terminalRequests},
	{"ssh -T", terminalTraits &^ IsTerminal, (*Visit).connectPlain, "{enter}", terminalRequests},
	{"moniker chat", terminalTraits | HasPerson | HasPrompt | MovesOn, (*Visit).connectChat, "{enter}", terminalRequests},
	{"bot", followerTraits, (*Visit).ConnectBot, botHello, botRequests},
	{"bot with after", followerTraits | ShowsKept | Resumes, (*Visit).ConnectBot, `{"do":"hello","version":1,"after":"{old}"}`, botRequests},
	{"bot command", requestTraits | ShowsKept, (*Visit).ConnectBot, botHello, commandRequests},
	{"bot for a person", requestTraits | HasPerson, (*Visit).ConnectBot, `{"do":"hello","version":1,"person":true}`, botRequests},
	{"irc", followerTraits | ShowsKept | HasPerson | IsBridge, (*Visit).connectIRC, "NICK alice\nUSER alice 0 * :alice", ircRequests},
	{"webhook", StaysOpen | HasSession | IsBridge | OnlyPosts, (*Visit).connectWebhook, "", map[Ability]string{CanSay: `{"channel":"{named}","text":"{arg}"}`}},
	requestWay("history", ShowsKept, CanRead, `"do":"history",{to},"limit":100`),
	requestWay("history with after", ShowsKept|Resumes, CanRead, `"do":"history",{to},"after":"{old}","first":true`),
	requestWay("search", ShowsKept, CanRead, `"do":"search",{to},"text":"after:2020"`),
	requestWay("mentions", ShowsKept|OnlyMentions, CanRead, `"do":"mentions"`),
	requestWay("mentions with after", ShowsKept|Resumes|OnlyMentions, CanRead, `"do":"mentions","after":"{old}"`),
	requestWay("rooms", 0, CanList, `"do":"rooms"`),
	requestWay("conversations", 0, CanList, `"do":"conversations"`),
	requestWay("members", 0, CanList, `"do":"members",{to}`),
	requestWay("who", 0, CanList, `"do":"who"`),
	requestWay("whois", 0, CanList, `"do":"whois","nick":"bob"`),
	requestWay("bans", 0, CanList, `"do":"bans",{to}`),
	requestWay("read", 0, CanList, `"do":"read",{to}`),
	requestWay("sync", 0, CanList, `"do":"sync"`),
	{"send from a pipe", StaysOpen | HasSession, nil, "send --lines {place}", map[Ability]string{CanSay: "{arg}"}},
	{"tail -f", followerTraits | ShowsKept, nil, "tail -f -n 100 {place}", nil},
	{"tail -f --after", followerTraits | ShowsKept | Resumes, nil, "tail -f --json --after {old} {place}", nil},
	{"mentions -f", followerTraits | ShowsKept | OnlyMentions, nil, "mentions -f", nil},
	{"mentions -f --after", followerTraits | ShowsKept | Resumes | OnlyMentions, nil, "mentions -f --json --after {old}", nil},
	{"admin", StaysOpen | ForOperators, nil, "admin watch", nil},
	CommandWay("send", HasSession, CanSay, "send {place} {arg}"),
	CommandWay("join", HasSession, CanJoin, "join {arg}"),
	CommandWay("part", HasSession, CanPart, "part {arg}"),
	CommandWay("tail", ShowsKept, CanRead, "tail -n 100 {place}"),
	CommandWay("tail --after", ShowsKept|Resumes, CanRead, "tail --after {old} {place}"),
	CommandWay("history", ShowsKept, CanRead, "history {place}"),
	CommandWay("history --after", ShowsKept|Resumes, CanRead, "history --json --after {old} {place}"),
	CommandWay("search", ShowsKept, CanRead, "search -n 100 in:{named}"),
	CommandWay("mentions", ShowsKept|OnlyMentions, CanRead, "mentions --json"),
	CommandWay("mentions --after", ShowsKept|Resumes|OnlyMentions, CanRead, "mentions --after {old}"),
	CommandWay("who", 0, CanList, "who --json"),
	CommandWay("whois", 0, CanList, "whois --json bob"),
	CommandWay("rooms", 0, CanList, "rooms"),
	CommandWay("export", 0, CanList, "export"),
	{Name: "help", First: "help"},
}

// CommandWay returns the way of a command that makes one request and ends.
func CommandWay(name string, traits, request Ability, command string) Way {
	return Way{Name: name, traits: traits, First: command, Requests: map[Ability]string{request: command}}
}

// requestWay returns the way of one request of moniker-json.
func requestWay(name string, traits, request Ability, fields string) Way {
	return Way{"bot " + name, requestTraits | traits, (*Visit).ConnectBot, botHello, map[Ability]string{request: `{"id":"{id}",` + fields + `}`}}
}

// WayNamed returns the row of Ways with that name.
func WayNamed(name string) Way {
	return Ways[slices.IndexFunc(Ways, func(w Way) bool { return w.Name == name })]
}

// Abilities returns the way's traits and requests.
func (w Way) Abilities() Ability {
	all := w.traits
	for a := range w.Requests {
		all |= a
	}
	return all
}

// Has reports whether the way has all abilities in a.
func (w Way) Has(a Ability) bool { return w.Abilities()&a == a }
