package irc

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/bot/client"
)

// Capabilities that change what the bridge sends.
const (
	capBatch     = "batch"
	capEcho      = "echo-message"
	capHistory   = "draft/chathistory"
	capHosts     = "userhost-in-names"
	capLabels    = "labeled-response"
	capMarker    = "draft/read-marker"
	capMultiline = "draft/multiline"
	capRedaction = "draft/message-redaction"
	capTags      = "message-tags"
	capTime      = "server-time"
)

// The bounds of a message of several lines, at which clients split it. They are those of a cluster by default, because
// CAP comes before the login.
const (
	maxBatchBytes = 4000
	maxBatchLines = 60
)

const passwordTime = 30 * time.Second

// capabilities returns all with their values.
func capabilities() map[string]string {
	return map[string]string{
		capBatch: "", capEcho: "", capHistory: "", capHosts: "", capLabels: "", capMarker: "", capRedaction: "", capTags: "", capTime: "",
		capMultiline: fmt.Sprintf("max-bytes=%d,max-lines=%d", maxBatchBytes, maxBatchLines),
		"cap-notify": "", "multi-prefix": "", "sasl": "PLAIN",
	}
}

// registration collects the fields that a client sends before its login.
type registration struct {
	nick, password string
	user           bool // it has sent USER
	negotiating    bool // it has not sent CAP END yet
	sasl           bool // it has begun AUTHENTICATE
	proof          string
	taken          string // the last nick that was refused because it has an owner
	known          bool   // the password was right
	onKnown        func() // called when the password is right
}

func (s *session) negotiate(l line) {
	subcommand := strings.ToUpper(l.param(0))
	s.registration.negotiating = subcommand == "LS" || subcommand == "REQ" || (s.registration.negotiating && subcommand != "END")
	switch offered := capabilities(); subcommand {
	case "LS":
		names := slices.Sorted(maps.Keys(offered))
		for i, name := range names {
			if offered[name] != "" && l.param(1) >= "302" {
				names[i] += "=" + offered[name]
			}
		}
		s.reply("CAP", "LS", strings.Join(names, " "))
	case "LIST":
		s.reply("CAP", "LIST", strings.Join(slices.Sorted(maps.Keys(s.caps)), " "))
	case "REQ":
		caps := maps.Clone(s.caps)
		for word := range strings.FieldsSeq(l.param(1)) {
			name, off := strings.CutPrefix(word, "-")
			if _, is := offered[name]; !is {
				s.reply("CAP", "NAK", l.param(1))
				return
			}
			caps[name] = true
			if off {
				delete(caps, name)
			}
		}
		s.reply("CAP", "ACK", l.param(1))
		s.caps = caps
	case "END":
	default:
		s.reply("410", l.param(0), "Invalid CAP command")
	}
}

func (s *session) pass(l line) { s.registration.password = l.param(0) }

func (s *session) user(l line) {
	s.registration.user = l.param(3) != ""
	if !s.registration.user {
		s.reply("461", "USER", "Not enough parameters")
	}
}

// authenticate takes the password by SASL PLAIN. The account is ignored, because the SSH key says who the user is.
func (s *session) authenticate(l line) {
	const chunk = 400
	r, word := &s.registration, l.param(0)
	switch {
	case !r.sasl && strings.EqualFold(word, "PLAIN"):
		r.sasl, r.proof = true, ""
		s.send(from("", "AUTHENTICATE", "+"))
		return
	case word == "*":
		s.reply("906", "SASL authentication aborted")
	case !r.sasl:
		s.reply("908", "PLAIN", "are available SASL mechanisms")
		s.reply("904", "SASL authentication failed")
	case len(word) == chunk && r.proof == "":
		r.proof = word
		return
	default:
		data, _ := base64.StdEncoding.DecodeString(r.proof + strings.TrimPrefix(word, "+"))
		if parts := strings.Split(string(data), "\x00"); len(parts) == 3 && s.server.accepts(parts[2]) {
			r.password = parts[2]
			s.reply("900", "*", parts[1], "The password is right. The account is ignored, because your SSH key logs you in")
			s.reply("903", "SASL authentication successful")
		} else {
			s.reply("904", "SASL authentication failed")
		}
	}
	r.sasl = false
}

func (srv *Server) accepts(password string) bool {
	given, right := sha256.Sum256([]byte(password)), sha256.Sum256([]byte(srv.Password))
	return srv.Password == "" || subtle.ConstantTimeCompare(given[:], right[:]) == 1
}

// register logs the user in, if the client has sent all that is needed.
func (s *session) register() {
	r := &s.registration
	if r.nick == "" || !r.user || r.negotiating {
		return
	}
	if !s.server.accepts(r.password) {
		s.reply("464", "Password incorrect. It is in the file that moniker irc has named at its start.")
		s.end(errors.New("the password is wrong"))
		return
	}
	r.known = true
	r.onKnown()
	hello, err := s.logIn(cmp.Or(s.server.Cluster.Nick, toName(r.nick)))
	switch code, why := codeOf(err); {
	case err == nil:
		s.welcome(hello)
	case s.server.Cluster.Nick == "" && nickNumeric(code) != "":
		s.refuseLoginNick(nickNumeric(code), why)
	case nickNumeric(code) != "":
		s.notice("", "To log in under another name, start moniker irc with that before the @.")
		fallthrough
	default:
		s.end(err)
	}
}

// refuseLoginNick asks for another nick. Clients append a sign to a taken nick by themselves, and senpai shows only the
// refusal of that second nick, so it has both reasons.
func (s *session) refuseLoginNick(numeric, why string) {
	r := &s.registration
	if numeric == "433" {
		r.taken = r.nick
	} else if r.taken != "" && strings.HasPrefix(r.nick, r.taken) {
		why = "The name " + r.taken + " is taken. Choose another nick. " + why
	}
	s.reply(numeric, r.nick, why)
	s.explain(numeric, r.nick, why)
	r.nick = ""
}

// logIn starts a client, and waits for its first hello.
func (s *session) logIn(name string) (client.Event, error) {
	config := s.server.Cluster
	config.Nick = name
	config.Person = true
	config.Needs = "sync"
	config.Trouble = s.outage.report
	c, ended := client.New(config), make(chan error, 1)
	s.running.Go(func() { ended <- c.Run(s.ctx) })
	for hello := range c.Events(s.ctx) {
		s.cluster, s.ended = c, ended
		return hello, nil
	}
	if s.ctx.Err() != nil {
		return client.Event{}, context.Cause(s.ctx)
	}
	return client.Event{}, <-ended
}

func (s *session) welcome(hello client.Event) {
	s.name = hello.Nick
	s.owner = hello.Owner
	s.motd = hello.Motd
	s.node = hello.Node
	s.lastEvent = eventID(hello.ID)
	self, _ := s.lookUp(s.name)
	s.bot = self.Bot
	s.reply("001", "Welcome to moniker, "+s.self())
	s.reply("002", "Your host is "+serverName+", a bridge to the node "+hello.Node+", which runs moniker") // clients take the last word for the version
	s.reply("003", "Slash commands of moniker: /quote MONIKER help")
	s.showSupport(hello)
	s.showMotd(line{})
	conversations, _ := s.cluster.All(s.ctx, client.Request{Do: "conversations"})
	s.recallPartners(conversations.Places) // before the lists, whose nicks depend on it
	places := s.matchChannels()
	if !s.bot { // it would obey old commands
		s.showMissed(slices.Concat(places, conversations.Places))
	}
	s.outage.begin(s.wire)
}

func (s *session) showMotd(_ line) {
	if s.motd == "" {
		s.reply("422", "There is no message of the day")
		return
	}
	s.reply("375", "- Message of the day -")
	for _, p := range pieces(s.motd, noticeSize) {
		s.reply("372", "- "+p.text)
	}
	s.reply("376", "End of /MOTD command")
}
