package chat

import (
	"cmp"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// ParseNickToClaim parses and validates a nickname that the actor wants to claim.
func (a Actor) ParseNickToClaim(typed string) (n lease.Nick, err error) {
	a.View(func(st *fsm.State) { n, err = ParseNickToClaim(st, a.Who, typed) })
	return n, cmp.Or(err, a.CheckNoKeyCodeLeak(typed))
}

// SetRegistration registers or unregisters the nickname of the actor's session.
func (a Actor) SetRegistration(on bool) (Change, error) {
	if a.Who.Guest() {
		return Change{}, newRefusal(fsm.NoKey, "You are a guest: the nickname is yours until you leave. With a key it would stay "+
			"yours: %s", texts.MakeKey)
	}
	var n lease.Status
	var result *lang.Phrase
	a.View(func(st *fsm.State) {
		n = st.Lease().Nick(a.Nick.Key)
		grace := texts.RoundedDuration(st.Settings().Span(setting.LeaseGrace))
		switch {
		case n.Team:
			result = texts.TeamNickKept(n.Display)
		case on:
			result = lang.New("%s is registered. It stays yours for %s after you last used it.", n.Display,
				texts.RoundedDuration(st.Settings().Span(setting.RegistrationTTL)))
		case st.RegistersNicks():
			result = lang.New("%s is not registered until your next login. It stays yours for %s after you leave.", n.Display, grace)
		default:
			result = lang.New("%s is not registered. It stays yours for %s after you leave.", n.Display, grace)
		}
	})
	change := Change{Command: fsm.KeepNick{Keep: on}.By, Note: a.fixedNoteFunc("%s", result)}
	if n.Registered == on {
		change.NoOpReason = result
	}
	return change, nil
}

// HasTeamNick reports whether the actor's session is using their team nickname.
func (a Actor) HasTeamNick() bool {
	return fsm.Query(a.View, func(st *fsm.State) bool { return st.Lease().Row(a.Nick.Key).Team })
}

// ReleaseNick releases one of the actor's nicknames. It refuses if a session is using the nickname.
func (a Actor) ReleaseNick(name string) (Change, error) {
	typed, err := ParseUser(name)
	if err != nil {
		return Change{}, err
	}
	n := fsm.Query(a.View, func(st *fsm.State) lease.Status { return st.Lease().Nick(typed.Key) })
	switch {
	case n.State == lease.Free:
		return Change{}, newRefusal(fsm.NoSuchNick, "No user has the nickname %s.", typed.Display)
	case n.Owner != a.Who:
		return Change{}, newRefusal(fsm.NotTheirs, "%s belongs to another user.", n.Display)
	case n.Team:
		return Change{}, a.refusalForCode(fsm.OfTeam)
	case n.State == lease.Held && n.Key == a.Nick.Key:
		return Change{}, newRefusal(fsm.InUse, "You are using %s. To leave and give it up, type /release.", n.Display)
	case n.State == lease.Held:
		return Change{}, newRefusal(fsm.InUse, "Another terminal of yours uses %s. To give it up, type /release there.", n.Display)
	}
	note := func() string { return texts.NickFreed(a.Lang, n.Display) }
	return Change{Command: fsm.ReleaseUnusedNick{Key: n.Key}.By, Note: note}, nil
}

// Ignore adds the owner of a nickname to the actor's ignore list, which hides that user's messages and actions.
func (a Actor) Ignore(name string) (Change, error) {
	owned, err := a.ResolveOwner(name)
	if err != nil {
		return Change{}, err
	}
	change := Change{
		Command: fsm.SetIgnored{Who: owned.Owner, On: true}.By,
		Note:    a.fixedNoteFunc("You ignore %s, under any nickname. /unignore %s ends it.", owned.Display, owned.Display),
	}
	limit := int(fsm.QuerySetting(a.View, setting.LimitIgnored))
	switch own := a.Profile(); {
	case owned.Owner == a.Who:
		return Change{}, newRefusal(fsm.BadValue, "%s is you.", owned.Display)
	case own.Ignoring(owned.Owner):
		change.NoOpReason = lang.New("You already ignore %s. /unignore %s ends it.", owned.Display, owned.Display)
	case len(own.Ignores) >= limit:
		change.PredictedErr = newRefusal(fsm.TooMany,
			"You ignore %s, which is the limit. To make room for another: /unignore NAME", lang.Count(len(own.Ignores), "user"))
	}
	return change, nil
}

// Unignore removes a user from the actor's ignore list.
func (a Actor) Unignore(who User) (Change, error) {
	return Change{Command: fsm.SetIgnored{Who: who.ID}.By, Note: a.fixedNoteFunc("You no longer ignore %s.", who.Nick)}, nil
}

// EraseAccount erases the actor's account. The code argument must match the confirmation code that EraseAccountPrompt
// has just issued.
func (a Actor) EraseAccount(code string) (Change, error) {
	if _, err := a.identitiesToErase(); err != nil {
		return Change{}, err
	}
	if a.PendingConfirmation != "/forget "+code {
		return Change{}, newRefusal(fsm.BadValue, "Nothing was erased. /forget alone shows what it would erase of you, and a code for your next line.")
	}
	return Change{Command: fsm.ForgetSelf{}.By}, nil
}

func (a Actor) identitiesToErase() (all []id.Identity, err error) {
	var may fsm.Answer
	a.View(func(st *fsm.State) { all, may = st.MayForgetSelf(a.Who) })
	switch may.Code {
	case fsm.OK:
		return all, nil
	case fsm.IsOperator:
		return nil, newRefusal(may.Code, "An operator of the cluster cannot be erased. First end that: moniker admin operator remove")
	}
	return nil, a.refusalForCode(may.Code)
}
