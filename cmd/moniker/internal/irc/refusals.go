package irc

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"moniker/sshfront/bot/client"
)

// explain repeats a reason as a notice, if clients such as irssi show their own words for its numeric.
// 403 and 473 need no notice, because those words say enough.
func (s *session) explain(numeric, subject, reason string) {
	replaced := []string{"401", "405", "433", "474", "475", "476"}
	if !slices.Contains(replaced, numeric) {
		return
	}
	if numeric == "433" && s.out.toAct {
		if u, _ := s.lookUp(toName(subject)); len(u.Sessions) > 0 { // "already in use" is the whole reason
			return
		}
	}
	if !strings.Contains(reason, subject) {
		reason = subject + ": " + reason
	}
	s.notice("", reason)
}

// countIfUnseen counts a refused act as unsent if the client may be gone.
func (s *session) countIfUnseen() {
	if s.out.toAct && (s.hungUp.Load() || s.ctx.Err() != nil) {
		s.unsent++
	}
}

// codeOf returns the error of a refusal, as the schema lists them, and "" for other errors.
func codeOf(err error) (code, text string) {
	var refusal *client.Error
	if errors.As(err, &refusal) {
		return refusal.Code, refusal.Text
	}
	return "", ""
}

// reasonFor returns the text of a refusal, in the terms of IRC where the cluster's text is for programs.
func (s *session) reasonFor(r client.Request, err error) string {
	code, text := codeOf(err)
	switch code {
	case "not in room":
		return "You are not in " + r.Room + "."
	case "other owner":
		s.roster.pin(r.To, r.ToOwner) // so that the rest of a paste is refused, too
		text = toNick(r.To) + " is another user now."
		if u, found := s.lookUp(r.To); found && u.Owner != s.owner {
			text += " To reach that user, use the nick " + toNick(s.roster.apart(u.Nick, u.Owner))
		}
	}
	return text
}

// refused answers a line with the text of the cluster. The numeric is 400 unless another one means the same.
func (s *session) refused(l line, r client.Request, err error) {
	code, _ := codeOf(err)
	text := s.reasonFor(r, err)
	target, user := cmp.Or(r.Room, toNick(r.To), l.param(0)), toNick(r.Nick)
	writes := r.Do == "say" || r.Do == "react" || r.Do == "unreact"
	switch {
	case code == "": // the session ends
		if isAct(l) {
			s.giveBack("Perhaps not done", r.Room, l.Command+" "+strings.Join(l.Params, " "))
		}
	case code == codeConfirm:
		s.showQuestion(l, r, text)
	case code == "other owner":
		s.reply("404", target, "Not sent, because "+text)
	case code == "no such name":
		s.reply("401", cmp.Or(user, target), text)
	case r.Do == "nick" && nickNumeric(code) != "":
		s.reply(nickNumeric(code), l.param(0), text)
	case r.Do == "join": // irssi sends no further JOIN until an error has begun with the channel
		s.reply(s.joinNumeric(code, r.Room), target, text)
	case (code == "not in room" || code == "bad request") && r.Room != "" && !s.exists(r.Room):
		s.reply("403", target, "No such channel")
	case writes && code == "too long":
		s.reply("417", "Not sent. "+text)
	case writes && code != "unknown":
		s.reply("404", target, "Not sent: "+text)
	case code == "not in room":
		s.reply("442", target, text)
	case code == "not there" && r.Do != "unban" && r.Do != "unmute":
		s.reply("441", user, target, text)
	case code == "exists" && r.Do == "invite" && s.roster.has(fold(r.Room), s.roster.meant(r.Nick)): // another user may only be invited
		s.reply("443", user, target, text)
	case code == "not operator":
		s.reply("482", target, text)
	default:
		s.reply("400", l.Command, text)
		if channel := fold(r.Room); isAct(l) && s.roster.channels[channel] != nil { // clients show 400 in another window
			s.notice(channel, text)
		}
	}
}

// joinNumeric returns the numeric for a refusal to join.
func (s *session) joinNumeric(code, room string) string {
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
		if s.exists(room) { // a new room may have met the limit of the cluster, and not that of the user
			return "405"
		}
	}
	return "400"
}

// nickNumeric returns the numeric for the refusal of a name, or "" if another name would not help.
func nickNumeric(code string) string {
	switch code {
	case "name taken":
		return "433"
	case "bad request", "name refused":
		return "432"
	}
	return ""
}
