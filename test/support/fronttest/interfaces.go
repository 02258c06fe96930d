package fronttest

import (
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
)

// Interface describes one means of accessing the server, such as a terminal, a pipe, an exec command or a bot. Its
// requests are templates. {place} is a room name without the #, or @NAME. {named} is #ROOM or @NAME. {enter} is the
// slash command that switches to the place, and {to} is the JSON field that addresses it in a bot request. {old} is
// an early event ID, and {arg} is the argument.
type Interface struct {
	Name     string
	traits   Ability                    // abilities in addition to those implied by Requests
	Connect  func(*Client, *ssh.Client) // nil for an exec command
	First    string                     // the exec command, or the first input after connecting
	Requests map[Ability]string         // request templates, sent as input lines if the interface stays open and as separate commands otherwise
}

// Ability is a bit set of the things that an Interface can do.
type Ability uint

// The first group of abilities describes the traits of an interface. The second group lists the requests that it
// supports.
const (
	StaysOpen    Ability = 1 << iota // keeps running until it is ended
	HasSession                       // holds a session while it runs
	IsTerminal                       // is an interactive terminal, not a pipe, command or bot
	FollowsKey                       // the session switches to another user if its SSH key is reassigned to that user
	HasPrompt                        // can prompt for a nickname or a pairing code
	FailsOver                        // moves to another node automatically, and shows an outage only in its status row
	ForOperators                     // is available only to operators
	ShowsHistory                     // shows earlier messages when it opens
	ShowsNew                         // shows new messages as they arrive
	Resumes                          // resumes after the event ID given by the {old} placeholder
	OnlyMentions                     // the interface shows only mentions, from all places, and keeps running if the user loses access to one place
	IsBotRequest                     // the interface is one kind of moniker-json request; connection-level rules are tested on the "bot" interface instead
	HasHuman                         // has a human user, who is asked for consent
	IsBridge                         // is a protocol bridge, which survives node failures
	OnlyPosts                        // can only post to rooms, and responds with an HTTP status

	CanPost   // posts {arg} in the place
	CanJoin   // joins the room {arg}
	CanPart   // leaves the room {arg}
	CanRead   // reads the history of the place on request
	CanSearch // searches the place and all others, and shows the context of a hit
	CanList   // lists rooms or users
	CanAct    // performs a chat action, given as {typed} at a prompt or as {fields} in JSON
	CanQuit
)

const (
	terminalTraits = StaysOpen | HasSession | IsTerminal | FollowsKey | ShowsHistory | ShowsNew
	followerTraits = StaysOpen | HasSession | ShowsNew
	requestTraits  = StaysOpen | HasSession | IsBotRequest
)

var terminalRequests = map[Ability]string{
	CanPost: "{arg}", CanJoin: "/join #{arg}", CanPart: "/part #{arg}", CanRead: "/history 100", CanList: "/rooms\n/who\n/whois bob",
	CanSearch: "/history {named}\n/search in:{named}\n/search all after:2020\n/context 1",
	CanAct:    "{typed}", CanQuit: "/quit",
}

var botRequests = map[Ability]string{
	CanPost: `{"do":"say","id":"{id}",{to},"text":"{arg}"}`,
	CanJoin: `{"do":"join","id":"{id}","room":"#{arg}"}`,
	CanPart: `{"do":"leave","id":"{id}","room":"#{arg}"}`,
	CanAct:  `{"id":"{id}",{fields}}`,
	CanQuit: `{"do":"quit"}`,
}

const botHello = `{"do":"hello","version":1}`

// slashCommandsToBotRequests converts slash commands, one per line, to bot request templates that run them in the
// place.
func slashCommandsToBotRequests(lines string) string {
	var all []string
	for line := range strings.SplitSeq(lines, "\n") {
		all = append(all, `{"do":"command","id":"{id}",{to},"text":"`+line+`"}`)
	}
	return strings.Join(all, "\n")
}

var commandRequests = map[Ability]string{
	CanPost: slashCommandsToBotRequests("/me {arg}"), CanAct: slashCommandsToBotRequests("{typed}"), CanQuit: slashCommandsToBotRequests("/quit"),
	CanRead: slashCommandsToBotRequests(terminalRequests[CanRead]), CanList: slashCommandsToBotRequests(terminalRequests[CanList]),
	CanSearch: slashCommandsToBotRequests(terminalRequests[CanSearch]),
	CanJoin:   `{"do":"command","text":"/join #{arg}"}`, CanPart: `{"do":"command","text":"/part #{arg}"}`,
}

var ircRequests = map[Ability]string{
	CanPost: "PRIVMSG {named} :{arg}", CanJoin: "JOIN #{arg}", CanPart: "PART #{arg}", CanRead: "MONIKER {named} history 100",
	CanList: "LIST\nWHO *\nWHOIS bob", CanSearch: "CHATHISTORY LATEST {named} * 100\nMONIKER {named} search all after:2020\nMONIKER context 1",
	CanAct: "MONIKER {named} {typed}", CanQuit: "QUIT",
}

// Interfaces lists the interfaces on which TestEveryInterfaceEnforcesEveryRule checks each rule.
var Interfaces = []Interface{
	{"terminal", terminalTraits | HasHuman | HasPrompt, (*Client).connectTerminal, "{enter}", terminalRequests},
	{"ssh -T", terminalTraits &^ IsTerminal, (*Client).connectWithoutPTY, "{enter}", terminalRequests},
	{"moniker chat", terminalTraits | HasHuman | HasPrompt | FailsOver, (*Client).connectChat, "{enter}", terminalRequests},
	{"bot", followerTraits, (*Client).ConnectBot, botHello, botRequests},
	{"bot with after", followerTraits | ShowsHistory | Resumes, (*Client).ConnectBot, `{"do":"hello","version":1,"after":"{old}"}`, botRequests},
	{"bot command", requestTraits | ShowsHistory, (*Client).ConnectBot, botHello, commandRequests},
	{"bot for a person", requestTraits | HasHuman, (*Client).ConnectBot, `{"do":"hello","version":1,"person":true}`, botRequests},
	{"irc", followerTraits | ShowsHistory | HasHuman | IsBridge, (*Client).connectIRC, "NICK alice\nUSER alice 0 * :alice", ircRequests},
	{"webhook", StaysOpen | HasSession | IsBridge | OnlyPosts, (*Client).connectWebhook, "", map[Ability]string{CanPost: `{"channel":"{named}","text":"{arg}"}`}},
	botRequestInterface("history", ShowsHistory, CanRead, `"do":"history",{to},"limit":100`),
	botRequestInterface("history with after", ShowsHistory|Resumes, CanRead, `"do":"history",{to},"after":"{old}","first":true`),
	botRequestInterface("search", ShowsHistory, CanRead, `"do":"search",{to},"text":"after:2020"`),
	botRequestInterface("mentions", ShowsHistory|OnlyMentions, CanRead, `"do":"mentions"`),
	botRequestInterface("mentions with after", ShowsHistory|Resumes|OnlyMentions, CanRead, `"do":"mentions","after":"{old}"`),
	botRequestInterface("rooms", 0, CanList, `"do":"rooms"`),
	botRequestInterface("conversations", 0, CanList, `"do":"conversations"`),
	botRequestInterface("members", 0, CanList, `"do":"members",{to}`),
	botRequestInterface("who", 0, CanList, `"do":"who"`),
	botRequestInterface("whois", 0, CanList, `"do":"whois","nick":"bob"`),
	botRequestInterface("bans", 0, CanList, `"do":"bans",{to}`),
	botRequestInterface("read", 0, CanList, `"do":"read",{to}`),
	botRequestInterface("sync", 0, CanList, `"do":"sync"`),
	{"send from a pipe", StaysOpen | HasSession, nil, "send --lines {place}", map[Ability]string{CanPost: "{arg}"}},
	{"tail -f", followerTraits | ShowsHistory, nil, "tail -f -n 100 {place}", nil},
	{"tail -f --after", followerTraits | ShowsHistory | Resumes, nil, "tail -f --json --after {old} {place}", nil},
	{"mentions -f", followerTraits | ShowsHistory | OnlyMentions, nil, "mentions -f", nil},
	{"mentions -f --after", followerTraits | ShowsHistory | Resumes | OnlyMentions, nil, "mentions -f --json --after {old}", nil},
	{"admin", StaysOpen | ForOperators, nil, "admin watch", nil},
	ExecCommandInterface("send", HasSession, CanPost, "send {place} {arg}"),
	ExecCommandInterface("join", HasSession, CanJoin, "join {arg}"),
	ExecCommandInterface("part", HasSession, CanPart, "part {arg}"),
	ExecCommandInterface("tail", ShowsHistory, CanRead, "tail -n 100 {place}"),
	ExecCommandInterface("tail --after", ShowsHistory|Resumes, CanRead, "tail --after {old} {place}"),
	ExecCommandInterface("history", ShowsHistory, CanRead, "history {place}"),
	ExecCommandInterface("history --after", ShowsHistory|Resumes, CanRead, "history --json --after {old} {place}"),
	ExecCommandInterface("search", ShowsHistory, CanRead, "search -n 100 in:{named}"),
	ExecCommandInterface("mentions", ShowsHistory|OnlyMentions, CanRead, "mentions --json"),
	ExecCommandInterface("mentions --after", ShowsHistory|Resumes|OnlyMentions, CanRead, "mentions --after {old}"),
	ExecCommandInterface("who", 0, CanList, "who --json"),
	ExecCommandInterface("members", 0, CanList, "members --json {place}"),
	ExecCommandInterface("rollcall", 0, CanList, "rollcall --json {place}"),
	ExecCommandInterface("whois", 0, CanList, "whois --json bob"),
	ExecCommandInterface("rooms", 0, CanList, "rooms"),
	ExecCommandInterface("export", 0, CanList, "export"),
	{Name: "help", First: "help"},
}

// ExecCommandInterface returns the Interface for an exec command that makes one request and exits.
func ExecCommandInterface(name string, traits, request Ability, command string) Interface {
	return Interface{Name: name, traits: traits, First: command, Requests: map[Ability]string{request: command}}
}

// botRequestInterface returns the Interface for one kind of moniker-json request.
func botRequestInterface(name string, traits, request Ability, fields string) Interface {
	return Interface{"bot " + name, requestTraits | traits, (*Client).ConnectBot, botHello, map[Ability]string{request: `{"id":"{id}",` + fields + `}`}}
}

// InterfaceByName returns the entry of Interfaces with the given name.
func InterfaceByName(name string) Interface {
	return Interfaces[slices.IndexFunc(Interfaces, func(w Interface) bool { return w.Name == name })]
}

// Abilities returns the union of the interface's traits and supported requests.
func (w Interface) Abilities() Ability {
	all := w.traits
	for a := range w.Requests {
		all |= a
	}
	return all
}

// HasAbilities reports whether the interface has all abilities in a.
func (w Interface) HasAbilities(a Ability) bool { return w.Abilities()&a == a }
