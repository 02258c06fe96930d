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

// The size limits of a multi-line message, above which clients split it. They are the cluster's default limits,
// because CAP negotiation happens before the login.
const (
	maxBatchBytes = 4000
	maxBatchLines = 60
)

const passwordTimeout = 30 * time.Second

// capabilities returns all supported IRCv3 capabilities and their values.
func capabilities() map[string]string {
	return map[string]string{
		capBatch: "", capEcho: "", capHistory: "", capHosts: "", capLabels: "", capMarker: "", capRedaction: "", capTags: "", capTime: "",
		capMultiline: fmt.Sprintf("max-bytes=%d,max-lines=%d", maxBatchBytes, maxBatchLines),
		"cap-notify": "", "multi-prefix": "", "sasl": "PLAIN",
	}
}

// registration collects the fields that a client sends before its login.
type registration struct {
	nick, password  string
	hasUser         bool // the client has sent USER
	negotiating     bool // the client has started CAP negotiation and not yet sent CAP END
	sasl            bool // the client has started AUTHENTICATE
	saslData        string
	takenNick       string // the last nick that was refused because another user owns it
	authenticated   bool   // the password was correct
	onAuthenticated func() // called when the password has been accepted
}

func (s *session) handleCap(l line) {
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

func (s *session) handlePass(l line) { s.registration.password = l.param(0) }

func (s *session) handleUser(l line) {
	s.registration.hasUser = l.param(3) != ""
	if !s.registration.hasUser {
		s.reply("461", "USER", "Not enough parameters")
	}
}

// handleAuthenticate receives the password through SASL PLAIN. The account name is ignored, because the SSH key
// identifies the user.
func (s *session) handleAuthenticate(l line) {
	const chunk = 400
	r, word := &s.registration, l.param(0)
	switch {
	case !r.sasl && strings.EqualFold(word, "PLAIN"):
		r.sasl, r.saslData = true, ""
		s.send(makeLine("", "AUTHENTICATE", "+"))
		return
	case word == "*":
		s.reply("906", "SASL authentication aborted")
	case !r.sasl:
		s.reply("908", "PLAIN", "are available SASL mechanisms")
		s.reply("904", "SASL authentication failed")
	case len(word) == chunk && r.saslData == "":
		r.saslData = word
		return
	default:
		data, _ := base64.StdEncoding.DecodeString(r.saslData + strings.TrimPrefix(word, "+"))
		if parts := strings.Split(string(data), "\x00"); len(parts) == 3 && s.server.isValidPassword(parts[2]) {
			r.password = parts[2]
			s.reply("900", "*", parts[1], "The password is right. The account is ignored, because your SSH key logs you in")
			s.reply("903", "SASL authentication successful")
		} else {
			s.reply("904", "SASL authentication failed")
		}
	}
	r.sasl = false
}

func (srv *Server) isValidPassword(password string) bool {
	given, right := sha256.Sum256([]byte(password)), sha256.Sum256([]byte(srv.Password))
	return srv.Password == "" || subtle.ConstantTimeCompare(given[:], right[:]) == 1
}

// tryRegister checks the password and logs the user in, once the client has sent NICK and USER and finished CAP
// negotiation.
func (s *session) tryRegister() {
	r := &s.registration
	if r.nick == "" || !r.hasUser || r.negotiating {
		return
	}
	if !s.server.isValidPassword(r.password) {
		s.reply("464", "Password incorrect. It is in the file that moniker irc has named at its start.")
		s.end(errors.New("the password is wrong"))
		return
	}
	r.authenticated = true
	r.onAuthenticated()
	hello, err := s.logIn(cmp.Or(s.server.Cluster.Nick, fromIRCNick(r.nick)))
	switch code, reason := refusalCodeAndText(err); {
	case err == nil:
		s.sendWelcome(hello)
	case s.server.Cluster.Nick == "" && nickErrorNumeric(code) != "":
		s.refuseLoginNick(nickErrorNumeric(code), reason)
	case nickErrorNumeric(code) != "":
		s.sendNotice("", "To log in under another nickname, start moniker irc with NICKNAME@HOST.")
		fallthrough
	default:
		s.end(err)
	}
}

// refuseLoginNick rejects the nick given during IRC registration and asks for another. When a nick is taken, clients
// automatically retry with a character appended. If the modified nick is invalid, the reply also says that the
// original nick is taken, because the client senpai shows only the last refusal.
func (s *session) refuseLoginNick(numeric, reason string) {
	r := &s.registration
	if numeric == "433" {
		r.takenNick = r.nick
	} else if r.takenNick != "" && strings.HasPrefix(r.nick, r.takenNick) {
		reason = "The nickname " + r.takenNick + " is taken. Choose another one. " + reason
	}
	s.reply(numeric, r.nick, reason)
	s.repeatReasonAsNotice(numeric, r.nick, reason)
	r.nick = ""
}

// logIn starts a cluster client and waits for its first hello event.
func (s *session) logIn(name string) (client.Event, error) {
	config := s.server.Cluster
	config.Nick = name
	config.Person = true
	config.Trouble = s.outage.updateStatus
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

func (s *session) sendWelcome(hello client.Event) {
	s.name = hello.Nick
	s.owner = hello.Owner
	s.motd = hello.Motd
	s.node = hello.Node
	s.lastEvent = parseEventID(hello.ID)
	self, _ := s.lookUpUser(s.name)
	s.bot = self.Bot
	s.reply("001", "Welcome to moniker, "+s.ownSource())
	s.reply("002", "Your host is "+serverName+", a bridge to the node "+hello.Node+", which runs moniker") // clients parse the last word as the server version
	s.reply("003", "Slash commands of moniker: /quote MONIKER help")
	s.sendISupport(hello)
	s.showMotd(line{})
	if hello.Text != "" {
		s.sendNotice("", hello.Text)
	}
	conversations, _ := s.cluster.All(s.ctx, client.Request{Do: "conversations"})
	// bind nicknames to direct message partners before sending member lists, because the bindings determine which
	// members need an alias
	s.pinPartnersFromHistory(conversations.Places)
	places := s.syncChannels()
	if !s.bot { // do not replay missed messages to a bot, because the bot would execute any old commands in them
		s.replayMissed(slices.Concat(places, conversations.Places))
	}
	s.outage.recordLogin()
}

func (s *session) showMotd(_ line) {
	if s.motd == "" {
		s.reply("422", "There is no message of the day")
		return
	}
	s.reply("375", "- Message of the day -")
	for _, p := range splitText(s.motd, noticeSize) {
		s.reply("372", "- "+p.text)
	}
	s.reply("376", "End of /MOTD command")
}
