package irc

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"moniker/sshfront/bot/client"
)

// repeatReasonAsNotice repeats the reason for an error reply in a NOTICE, because clients such as irssi show their
// own fixed text for some numerics and hide the server's text. It sends no notice for numerics 403 and 473, where the
// fixed text is enough.
func (s *session) repeatReasonAsNotice(numeric, subject, reason string) {
	replaced := []string{"401", "405", "433", "474", "475", "476"}
	if !slices.Contains(replaced, numeric) {
		return
	}
	if numeric == "433" && s.out.forUserAction {
		if u, _ := s.lookUpUser(fromIRCNick(subject)); len(u.Sessions) > 0 { // the client's "already in use" text is sufficient
			return
		}
	}
	if !strings.Contains(reason, subject) {
		reason = subject + ": " + reason
	}
	s.sendNotice("", reason)
}

// countUnsentIfDisconnected is called when a command is refused. If the command is a user action and the client may
// already have disconnected, the user would never see the refusal, so the command is added to the session's count of
// unsent lines.
func (s *session) countUnsentIfDisconnected() {
	if s.out.forUserAction && (s.hungUp.Load() || s.ctx.Err() != nil) {
		s.unsent++
	}
}

// refusalCodeAndText returns the moniker-json error code and the text of a refusal. It returns empty strings for any
// other error.
func refusalCodeAndText(err error) (code, text string) {
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		return refusal.Code, refusal.Text
	}
	return "", ""
}

// refusalReason returns the text to show for a refusal. Cluster texts that are written for programs are reworded for
// IRC users.
func (s *session) refusalReason(r client.Request, err error) string {
	code, text := refusalCodeAndText(err)
	switch code {
	case "not in room":
		return "You are not in " + r.Room + "."
	case "other owner":
		// keep the nickname bound to its previous owner, so that the remaining lines of a paste are refused instead of
		// going to the new owner
		s.roster.bindNickToIdentity(r.To, r.ToOwner)
		text = toIRCNick(r.To) + " is another user now."
		if u, found := s.lookUpUser(r.To); found && u.Owner != s.owner {
			text += " To reach that user, use the nickname " + toIRCNick(s.roster.makeAlias(u.Nick, u.Owner))
		}
	}
	return text
}

// reportRefusal replies to a line whose request has failed, using the cluster's error text. It uses numeric 400
// unless a more specific numeric applies.
func (s *session) reportRefusal(l line, r client.Request, err error) {
	code, _ := refusalCodeAndText(err)
	text := s.refusalReason(r, err)
	target, user := cmp.Or(r.Room, toIRCNick(r.To), l.param(0)), toIRCNick(r.Nick)
	writes := r.Do == "say" || r.Do == "react" || r.Do == "unreact"
	switch {
	case code == "": // the session is ending
		if isUserAction(l) {
			s.reportUnsent("Perhaps not done", r.Room, l.Command+" "+strings.Join(l.Params, " "))
		}
	case code == codeConfirm:
		s.showPrompt(l, r, text)
	case code == "other owner":
		s.reply("404", target, "Not sent, because "+text)
	case code == "no such name":
		s.reply("401", cmp.Or(user, target), text)
	case r.Do == "nick" && nickErrorNumeric(code) != "":
		s.reply(nickErrorNumeric(code), l.param(0), text)
	case r.Do == "join": // irssi sends no further JOIN until it gets an error whose first parameter is the channel
		s.reply(s.joinErrorNumeric(code, r.Room), target, text)
	case (code == "not in room" || code == "bad request") && r.Room != "" && !s.roomExists(r.Room):
		s.reply("403", target, "No such channel")
	case writes && code == "too long":
		s.reply("417", "Not sent. "+text)
	case writes && code != "unknown":
		s.reply("404", target, "Not sent: "+text)
	case code == "not in room":
		s.reply("442", target, text)
	case code == "not there" && r.Do != "unban" && r.Do != "unmute":
		s.reply("441", user, target, text)
		// reply "already on channel" only for a member, because the "exists" code may also mean that the user is already
		// invited
	case code == "exists" && r.Do == "invite" && s.roster.hasMember(foldName(r.Room), s.roster.identityForNick(r.Nick)):
		s.reply("443", user, target, text)
	case code == "not operator":
		s.reply("482", target, text)
	default:
		if r.Do == "invite" { // numeric 400 has no parameter for the user
			text = "Not invited: " + user + ". " + text
		}
		s.reply("400", l.Command, text)
		// also send a notice to the channel, because clients show numeric 400 in a different window
		if channel := foldName(r.Room); isUserAction(l) && s.roster.channels[channel] != nil {
			s.sendNotice(channel, text)
		}
	}
}

// joinErrorNumeric returns the error numeric for a refused JOIN.
func (s *session) joinErrorNumeric(code, room string) string {
	switch code {
	case "banned":
		return "474"
	case "private room":
		return "473"
	case "not registered":
		return "477"
	case "bad request", "looks like another room":
		return "476"
	case "limit":
		if s.roomExists(room) { // reply "too many channels" only if the room exists; for a new room, the exceeded limit may be the cluster's total number of rooms
			return "405"
		}
	}
	return "400"
}

// nickErrorNumeric returns the error numeric for a refused nickname, or "" if choosing another nickname would not help.
func nickErrorNumeric(code string) string {
	switch code {
	case "name taken":
		return "433"
	case "bad request", "name refused":
		return "432"
	}
	return ""
}
