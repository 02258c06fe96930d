package sshfront

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/fake"
	"moniker/sshfront/record"
	"moniker/sshfront/resume"
	"moniker/sshfront/session"
)

// way is a way in. Its requests are templates, in which {place} is a room without its # or @NAME,
// {named} is #ROOM or @NAME, {enter} is the slash command that goes there, {to} names it in a bot's
// request, {old} is an early event, and {arg} is the argument.
type way struct {
	name     string
	traits   ability                   // other than those of its requests
	connect  func(*visit, *ssh.Client) // nil: the way is a command
	first    string                    // the command, or the first input after connect
	requests map[ability]string        // input if the way stays open, else further commands
}

// ability is a set of things that a way can do.
type ability uint

const (
	staysOpen    ability = 1 << iota // until something ends it
	hasSession                       // while it runs
	isTerminal                       // of a person, unlike pipes, commands and bots
	followsKey                       // to another user
	hasPrompt                        // at which it can ask for a name or a code
	movesOn                          // to another node by itself, and shows an outage only in its status row
	forOperators                     // only
	showsKept                        // messages when it opens
	showsNew                         // messages as they come
	resumes                          // after the event {old}
	onlyMentions                     // of all places, so it takes no place, and stays when one is closed
	isRequest                        // of moniker-json, on a connection that the row "bot" stands for

	canSay    // {arg} in the place
	canJoin   // the room {arg}
	canPart   // the room {arg}
	canRead   // the kept messages of the place, on request
	canSearch // the place and all others, and show what was said around a hit
	canList   // rooms or users
	canAct    // make each of acts, which is {typed} at a prompt and {fields} in JSON
	canQuit
)

const (
	terminalTraits = staysOpen | hasSession | isTerminal | followsKey | showsKept | showsNew
	followerTraits = staysOpen | hasSession | showsNew
	requestTraits  = staysOpen | hasSession | isRequest
)

var terminalRequests = map[ability]string{
	canSay: "{arg}", canJoin: "/join #{arg}", canPart: "/part #{arg}", canRead: "/history 100", canList: "/rooms\n/who\n/whois bob",
	canSearch: "/history {named}\n/search in:{named}\n/search all after:2020\n/context 1",
	canAct:    "{typed}", canQuit: "/quit",
}

var botRequests = map[ability]string{
	canSay:  `{"do":"say","id":"{id}",{to},"text":"{arg}"}`,
	canJoin: `{"do":"join","id":"{id}","room":"#{arg}"}`,
	canPart: `{"do":"leave","id":"{id}","room":"#{arg}"}`,
	canAct:  `{"id":"{id}",{fields}}`,
	canQuit: `{"do":"quit"}`,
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

var commandRequests = map[ability]string{
	canSay: slashRequests("/me {arg}"), canAct: slashRequests("{typed}"), canQuit: slashRequests("/quit"),
	canRead: slashRequests(terminalRequests[canRead]), canList: slashRequests(terminalRequests[canList]),
	canSearch: slashRequests(terminalRequests[canSearch]),
	canJoin:   `{"do":"command","text":"/join #{arg}"}`, canPart: `{"do":"command","text":"/part #{arg}"}`,
}

// ways are the rows of TestEveryWayInKeepsEveryRule.
var ways = []way{
	{"terminal", terminalTraits | hasPrompt, (*visit).connectTerminal, "{enter}", terminalRequests},
	{"ssh -T", terminalTraits &^ isTerminal, (*visit).connectPlain, "{enter}", terminalRequests},
	{"moniker chat", terminalTraits | hasPrompt | movesOn, (*visit).connectChat, "{enter}", terminalRequests},
	{"bot", followerTraits, (*visit).connectBot, botHello, botRequests},
	{"bot with after", followerTraits | showsKept | resumes, (*visit).connectBot, `{"do":"hello","version":1,"after":"{old}"}`, botRequests},
	{"bot command", requestTraits | showsKept, (*visit).connectBot, botHello, commandRequests},
	requestWay("history", showsKept, canRead, `"do":"history",{to},"limit":100`),
	requestWay("history with after", showsKept|resumes, canRead, `"do":"history",{to},"after":"{old}","first":true`),
	requestWay("search", showsKept, canRead, `"do":"search",{to},"text":"after:2020"`),
	requestWay("mentions", showsKept|onlyMentions, canRead, `"do":"mentions"`),
	requestWay("mentions with after", showsKept|resumes|onlyMentions, canRead, `"do":"mentions","after":"{old}"`),
	requestWay("rooms", 0, canList, `"do":"rooms"`),
	requestWay("conversations", 0, canList, `"do":"conversations"`),
	requestWay("members", 0, canList, `"do":"members",{to}`),
	requestWay("who", 0, canList, `"do":"who"`),
	requestWay("whois", 0, canList, `"do":"whois","nick":"bob"`),
	requestWay("bans", 0, canList, `"do":"bans",{to}`),
	requestWay("read", 0, canList, `"do":"read",{to}`),
	requestWay("sync", 0, canList, `"do":"sync"`),
	{"send from a pipe", staysOpen | hasSession, nil, "send --lines {place}", map[ability]string{canSay: "{arg}"}},
	{"tail -f", followerTraits | showsKept, nil, "tail -f -n 100 {place}", nil},
	{"tail -f --after", followerTraits | showsKept | resumes, nil, "tail -f --json --after {old} {place}", nil},
	{"mentions -f", followerTraits | showsKept | onlyMentions, nil, "mentions -f", nil},
	{"mentions -f --after", followerTraits | showsKept | resumes | onlyMentions, nil, "mentions -f --json --after {old}", nil},
	{"admin", staysOpen | forOperators, nil, "admin watch", nil},
	commandWay("send", hasSession, canSay, "send {place} {arg}"),
	commandWay("join", hasSession, canJoin, "join {arg}"),
	commandWay("part", hasSession, canPart, "part {arg}"),
	commandWay("tail", showsKept, canRead, "tail -n 100 {place}"),
	commandWay("tail --after", showsKept|resumes, canRead, "tail --after {old} {place}"),
	commandWay("history", showsKept, canRead, "history {place}"),
	commandWay("history --after", showsKept|resumes, canRead, "history --json --after {old} {place}"),
	commandWay("search", showsKept, canRead, "search -n 100 in:{named}"),
	commandWay("mentions", showsKept|onlyMentions, canRead, "mentions --json"),
	commandWay("mentions --after", showsKept|resumes|onlyMentions, canRead, "mentions --after {old}"),
	commandWay("who", 0, canList, "who --json"),
	commandWay("whois", 0, canList, "whois --json bob"),
	commandWay("rooms", 0, canList, "rooms"),
	commandWay("export", 0, canList, "export"),
	{name: "help", first: "help"},
}

// commandWay returns the way of a command that makes one request and ends.
func commandWay(name string, traits, request ability, command string) way {
	return way{name: name, traits: traits, first: command, requests: map[ability]string{request: command}}
}

// requestWay returns the way of one request of moniker-json.
func requestWay(name string, traits, request ability, fields string) way {
	return way{"bot " + name, requestTraits | traits, (*visit).connectBot, botHello, map[ability]string{request: `{"id":"{id}",` + fields + `}`}}
}

func wayNamed(name string) way {
	return ways[slices.IndexFunc(ways, func(w way) bool { return w.name == name })]
}

func (w way) abilities() ability {
	all := w.traits
	for a := range w.requests {
		all |= a
	}
	return all
}

func (w way) has(a ability) bool { return w.abilities()&a == a }

// scene is one cell of the table, in virtual time. alice uses the way through n1. bob and carol are
// on n2. All three are in #ops and #spare, which bob runs.
type scene struct {
	*testing.T
	way      way
	w        *world
	srv      *Server
	log      tape
	network  *fake.Listener
	old      id.Event                  // before all that happens in the rooms
	guest    bool                      // alice comes without a key
	cutOff   atomic.Pointer[time.Time] // when n1 lost the majority; nil while it serves
	starting atomic.Bool               // n1 has not served yet
	requests int
	others   map[string]id.Session // of bob and carol
}

// aliceAddress is where all connections of a scene come from.
const aliceAddress = "192.0.2.7"

func newScene(t *testing.T, way way) *scene {
	s := &scene{T: t, way: way, w: newLaggingWorld(t), network: fake.Listen()}
	s.w.pass(id.Second) // the state takes the time zero for never
	bob, _ := s.attach("bob")
	carol, old := s.attach("carol")
	s.others, s.old = map[string]id.Session{"bob": bob, "carol": carol}, old
	for _, name := range []string{"bob", "carol", "alice"} {
		s.joins(name, "ops")
		s.joins(name, "spare")
	}
	s.srv = startServerAt(t, s.network, s.w.n1, func(c *Config) {
		c.Health, c.Logger = s.health, hclog.New(&hclog.LoggerOptions{Output: &s.log})
		c.Admin = func(ctx context.Context, _ AdminRequest) int { <-ctx.Done(); return 0 }
	}).srv
	return s
}

// hasLogged checks that the log matches a regular expression.
func (s *scene) hasLogged(want string) {
	s.Helper()
	if got := s.log.String(); !regexp.MustCompile(want).MatchString(got) {
		s.Errorf("the log does not match %s:\n%s", want, got)
	}
}

func (s *scene) health() session.Health {
	if s.starting.Load() {
		return session.Health{Standing: session.Starting}
	}
	if since := s.cutOff.Load(); since != nil {
		return session.Health{Standing: session.Waiting, For: time.Since(*since), Away: time.Since(*since)}
	}
	return session.Health{Standing: session.Serving}
}

// setMajority takes the majority from n1, or gives it back.
func (s *scene) setMajority(has bool) {
	if now := time.Now(); has {
		s.cutOff.Store(nil)
		s.w.release()
	} else {
		s.cutOff.Store(&now)
		s.w.hold()
	}
	s.w.mu.RLock()
	seats := slices.Clone(s.w.seats)
	s.w.mu.RUnlock()
	for _, seat := range seats {
		seat.wake()
	}
	s.wait(3 * time.Second)
}

// wait lets virtual time pass, and returns when nothing runs any more.
func (s *scene) wait(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// settle waits for all that happens without a notable delay.
func (s *scene) settle() { s.wait(time.Second) }

// operate commits commands of an operator.
func (s *scene) operate(commands ...fsm.Command) {
	s.Helper()
	for _, c := range commands {
		s.w.ok(s.w.n2.inc, c)
	}
}

// attach gives a user a session on n2.
func (s *scene) attach(name string) (id.Session, id.Event) {
	s.Helper()
	s.w.n2.last++
	sid := id.Session{Incarnation: s.w.n2.inc, Number: s.w.n2.last}
	return sid, s.w.ok(s.w.n2.inc, fsm.Attach{Session: sid, Identity: idOf(name), Nick: nameOf(name)}).Event
}

// as commits a command of a user on n2. alice has a session there only meanwhile.
func (s *scene) as(name string, c interface {
	By(id.Session, id.Token) fsm.Command
}) id.Event {
	s.Helper()
	sid, here := s.others[name]
	if !here {
		sid, _ = s.attach(name)
		defer s.operate(fsm.Detach{Session: sid})
	}
	return s.w.ok(s.w.n2.inc, s.addressed(c.By(sid, s.w.state(nameOf(name).Key).Token))).Event
}

// addressed makes each text mention alice, if the way shows no others.
func (s *scene) addressed(c fsm.Command) fsm.Command {
	if !s.way.has(onlyMentions) {
		return c
	}
	switch c := c.(type) {
	case fsm.Post:
		c.Text += " @alice"
		return c
	case fsm.Amend:
		if c.Text != "" {
			c.Text += " @alice"
		}
		return c
	}
	return c
}

func (s *scene) joins(name, room string) {
	s.Helper()
	s.as(name, fsm.Join{Room: "#" + room, Skeletons: nameOf(room).Skeletons})
}

func (s *scene) says(name, room, text string) id.Event {
	s.Helper()
	return s.as(name, fsm.Post{Room: "#" + room, Text: text})
}

// sessions returns the sessions on n1.
func (s *scene) sessions() (all []lease.Session) {
	s.w.n1.View(func(st *fsm.State) { all = st.Lease().Sessions() })
	return slices.DeleteFunc(all, func(l lease.Session) bool { return l.ID.Incarnation != s.w.n1.inc })
}

// said returns the texts of alice's messages in a room.
func (s *scene) said(room string) (texts []string) {
	events, _, _ := s.w.feed.Next(0, 1<<20)
	for _, e := range events {
		if shown, is := record.OfEvent(&e, idOf("alice")); is && shown.Event == record.Message && e.Place == "#"+room && shown.Nick == "alice" {
			texts = append(texts, e.Text)
		}
	}
	return texts
}

func (s *scene) isIn(room string) (in bool) {
	s.w.n1.View(func(st *fsm.State) { in = st.Rooms().In("#"+room, idOf("alice")) })
	return in
}

// dial connects alice to n1.
func (s *scene) dial() (*ssh.Client, error) {
	auth := ssh.PublicKeys(key("alice"))
	if s.guest {
		auth = ssh.KeyboardInteractive(func(string, string, []string, []bool) ([]string, error) { return nil, nil })
	}
	nc, err := s.network.Dial(netip.MustParseAddr(aliceAddress))
	if err != nil {
		return nil, err
	}
	conn, channels, requests, err := ssh.NewClientConn(nc, "n1", clientConfig("alice", auth))
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(conn, channels, requests), nil
}

func (s *scene) connection() *ssh.Client {
	s.Helper()
	c, err := s.dial()
	s.must(err)
	s.Cleanup(func() { c.Close() })
	return c
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// visit is alice's use of a way. If the way does not stay open, each request is a command of its own.
type visit struct {
	*scene
	way    way
	place  string
	out    tape // with stderr
	stdout tape // is never cleared
	input  func(string)
	runs   []*clientRun

	unchecked func(string) // the input of a bot, for lines that do not fit the schema
}

// clientRun is a client program.
type clientRun struct {
	ended  chan struct{}
	status int
}

// start uses a way on a connection, and does not wait.
func (s *scene) start(w way, c *ssh.Client, place string) *visit {
	v := &visit{scene: s, way: w, place: place}
	if first := v.fill(w.first, "spare"); w.connect == nil {
		v.run(c, execRequest(first))
	} else {
		w.connect(v, c)
		v.input(first + "\n")
	}
	return v
}

// try uses the way of the scene for a place, whether or not that is refused.
func (s *scene) try(place string) *visit {
	v := s.start(s.way, s.connection(), place)
	s.settle()
	return v
}

// ready returns a visit for requests. A way that does not stay open has not done anything yet.
func (s *scene) ready(w way, place string) *visit {
	if !w.has(staysOpen) {
		return &visit{scene: s, way: w, place: place}
	}
	v := s.start(w, s.connection(), place)
	s.settle()
	return v
}

// open uses a way, which must be admitted. alice is an operator only while a way needs that to begin.
func (s *scene) open(w way, c *ssh.Client, place string) *visit {
	s.Helper()
	if w.has(forOperators) {
		s.operate(fsm.AddOperator{Identity: idOf("alice")})
		defer s.operate(fsm.RemoveOperator{Identity: idOf("alice")})
	}
	v := s.start(w, c, place)
	s.settle()
	if w.has(staysOpen) {
		v.isOpen()
	} else {
		v.hasEnded(0, "")
	}
	return v
}

func (v *visit) fill(template, arg string) string {
	named, enter, to := "#"+v.place, "/join #"+v.place, `"room":"#`+v.place+`"`
	if name, is := strings.CutPrefix(v.place, "@"); is {
		named, enter, to = v.place, "/query "+name, `"to":"`+name+`"`
	}
	v.requests++
	return strings.NewReplacer("{place}", v.place, "{named}", named, "{enter}", enter, "{to}", to, "{old}", record.ID(v.old).String(),
		"{arg}", arg, "{id}", fmt.Sprint("r", v.requests)).Replace(template)
}

// request makes a request, and waits only for what takes no time.
func (v *visit) request(a ability, arg string) {
	if text := v.fill(v.way.requests[a], arg); v.way.has(staysOpen) {
		v.input(text + "\n")
	} else {
		v.run(v.connection(), execRequest(text))
	}
	synctest.Wait()
}

// do makes a request if the way can, and lets it settle.
func (v *visit) do(a ability, arg string) {
	if v.way.has(a) {
		v.request(a, arg)
		v.settle()
	}
}

// background runs a client program.
func (v *visit) background(program func() int) {
	r := &clientRun{ended: make(chan struct{})}
	v.runs = append(v.runs, r)
	go func() {
		defer close(r.ended)
		r.status = program()
	}()
}

// channelRequest is a request on an SSH channel.
type channelRequest struct {
	kind    string
	payload []byte
}

func execRequest(command string) channelRequest {
	return channelRequest{"exec", ssh.Marshal(struct{ Command string }{command})}
}

// run opens a channel. It does without ssh.Session, which has no exit status for a subsystem.
func (v *visit) run(c *ssh.Client, requests ...channelRequest) {
	ch, incoming, err := c.OpenChannel("session", nil)
	v.must(err)
	v.background(func() (status int) {
		var copying sync.WaitGroup
		defer copying.Wait()
		copying.Go(func() { _, _ = io.Copy(io.MultiWriter(&v.out, &v.stdout), ch) })
		copying.Go(func() { _, _ = io.Copy(&v.out, ch.Stderr()) })
		status = -1
		for r := range incoming {
			var exit struct{ Status uint32 }
			if r.Type == "exit-status" && ssh.Unmarshal(r.Payload, &exit) == nil {
				status = int(exit.Status)
			}
			_ = r.Reply(false, nil)
		}
		return status
	})
	for _, r := range requests {
		if ok, err := ch.SendRequest(r.kind, true, r.payload); !ok {
			v.Fatalf("the request %s failed: %v", r.kind, err)
		}
	}
	v.input = func(text string) { _, _ = io.WriteString(ch, text) } // the server may have ended the channel
}

func (v *visit) connectPlain(c *ssh.Client) { v.run(c, channelRequest{kind: "shell"}) }

// connectBot opens moniker-json, and checks the lines in both directions against the schema.
func (v *visit) connectBot(c *ssh.Client) {
	v.run(c, channelRequest{"subsystem", ssh.Marshal(struct{ Name string }{"moniker-json"})})
	v.unchecked = v.input
	v.input = func(text string) {
		fitSchema(v, fromBot, text)
		v.unchecked(text)
	}
	v.Cleanup(func() { fitSchema(v, toBot, v.stdout.String()) })
}

func (v *visit) connectTerminal(c *ssh.Client) {
	pty := struct {
		Term                string
		Columns, Rows, X, Y uint32
		Modes               string
	}{Term: "xterm", Columns: 200, Rows: 50}
	v.run(c, channelRequest{"pty-req", ssh.Marshal(pty)}, channelRequest{kind: "shell"})
	v.input = typing(v.input)
}

// connectChat runs the client of moniker chat, which dials again if it loses the connection.
func (v *visit) connectChat(c *ssh.Client) {
	keys, unused := make(chan []byte, 1000), make(chan *ssh.Client, 1)
	unused <- c
	v.input = typing(func(text string) { keys <- []byte(text) })
	v.background(func() int {
		status, err := resume.Run(v.Context(), resume.Config{
			Nodes: []string{"n1"},
			Dial: func(context.Context, string) (*ssh.Client, error) {
				select {
				case c := <-unused:
					return c, nil
				default:
					return v.dial()
				}
			},
			Open: func() (resume.Terminal, error) {
				return resume.Terminal{Keys: keys, Screen: &v.out, Term: "xterm", Size: func() (int, int) { return 200, 50 }}, nil
			},
		})
		if err != nil {
			fmt.Fprintln(&v.out, err)
		}
		return status
	})
}

// typing returns an input that types line by line, so that no terminal takes it for a paste.
func typing(input func(string)) func(string) {
	return func(text string) {
		for line := range strings.Lines(text) {
			<-time.After(50 * time.Millisecond)
			input(strings.Replace(line, "\n", "\r", 1))
		}
	}
}

var controlSequence = regexp.MustCompile(`\x1b\[[0-?]*[ -/]*[@-~]`)

// text returns the output without control sequences and line breaks.
func (v *visit) text() string {
	return strings.Join(strings.Fields(controlSequence.ReplaceAllString(v.out.String(), "")), " ")
}

// shows checks that the output matches each regular expression.
func (v *visit) shows(patterns ...string) {
	v.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(v.text()) {
			v.Errorf("%s does not show %q: %s", v.way.name, p, v.text())
		}
	}
}

// explains is shows for the reason why a place is closed.
func (v *visit) explains(pattern string) {
	if v.Helper(); !v.way.has(onlyMentions) {
		v.shows(pattern)
	}
}

func (v *visit) hides(texts ...string) {
	v.Helper()
	for _, text := range texts {
		if strings.Contains(v.text(), text) {
			v.Errorf("%s shows %q: %s", v.way.name, text, v.text())
		}
	}
}

// statuses returns the exit statuses of the client programs that have ended.
func (v *visit) statuses() (all []int) {
	for _, r := range v.runs {
		select {
		case <-r.ended:
			all = append(all, r.status)
		default:
		}
	}
	return all
}

func (v *visit) isOpen() {
	v.Helper()
	if ended := v.statuses(); len(ended) > 0 {
		v.Fatalf("%s has ended with %v: %s", v.way.name, ended, v.text())
	}
}

func (v *visit) hasEnded(status int, reason string) {
	v.Helper()
	if got := v.statuses(); !slices.Equal(got, []int{status}) {
		v.Errorf("%s has the exit statuses %v, want %d: %s", v.way.name, got, status, v.text())
	}
	v.shows(reason)
}
