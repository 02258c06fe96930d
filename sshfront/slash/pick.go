package slash

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/text/lang"
)

func newSlashPickCommand() Command {
	return Command{
		Name: "pick", Usage: "[N|NAME]", Moves: true, Reads: alwaysTrue,
		Help: "go to the last message for you and select it, so that you can reply or react. N means the Nth last, and NAME the " +
			"last one of that user. /pick [3], with the brackets, selects the message that /search has marked so",
		Run:      runSlashPick,
		Complete: completeNick,
	}
}

// Picks reports whether the line is /pick, ReplyKey or BackKey, which switch to a place that the user has not named.
func (l Line) Picks() bool { return l.command.Name == "pick" }

func runSlashPick(c Call) Outcome {
	if !c.Kind.CanConfirm() || c.Target.Shown.IsZero() {
		return c.refusef("/pick needs a terminal.")
	}
	m, err := resolveSlashPickArgument(c)
	if err != nil {
		return c.errorOutcome(err)
	}
	return pickMessage(c, m)
}

// pickLowestMessage selects the lowest message on the screen. If that message is deleted or too old, the user still
// goes to its place, where the answer belongs.
func pickLowestMessage(c Call) Outcome {
	m, err := loadMessage(c, c.Target.Lowest)
	var out Outcome
	if err != nil {
		out = c.errorOutcome(err)
	} else {
		out = pickMessage(c, m)
	}
	if !out.Refused {
		return out
	}
	if partner := c.WithPlace(m.Place).PartnerNick; partner != "" || room.Valid(m.Place) {
		return Outcome{Go: m.Place, PartnerNick: partner, Answer: out.Answer}
	}
	return c.refusef("%s Alt-Down selects the last message here.", out.Answer)
}

// pickMessage goes to the place of a message, and selects it.
func pickMessage(c Call, m chathistory.Said) Outcome {
	there := c.WithPlace(m.Place)
	if there.PartnerNick == "" && !room.Valid(m.Place) {
		return c.refusef("That message is in a DM with a user who no longer has a nickname.")
	}
	there.Target.Pick = m.ID
	if _, err := there.SelectedMessage(); err != nil {
		return c.refusef("That message in %s is too old for a reply or a reaction.", there.PlaceTitle())
	}
	return Outcome{Go: m.Place, PartnerNick: there.PartnerNick, Pick: m.ID}
}

// loadSearchHit returns the message of hit n of the last search.
func loadSearchHit(c Call, n int) (chathistory.Said, error) {
	at := searchHitID(c, n)
	if at.IsZero() {
		return chathistory.Said{}, lang.New("Your last search has no message with the mark [%d]. To search: /search WORDS", n)
	}
	return loadMessage(c, at)
}

// loadMessage returns a message of any age from any of the user's places. For a deleted message, it returns the place
// and an error.
func loadMessage(c Call, at id.Event) (chathistory.Said, error) {
	found, missing := c.HistoryReader().Get(chathistory.Ref{ID: at})
	if missing.Unavailable != nil {
		return chathistory.Said{}, missing.ExplainUnavailable()
	}
	var m chathistory.Said
	if len(found) > 0 {
		m = chathistory.MessagesWithPlaces(found)[0]
	}
	if m.Deleted() {
		return m, lang.New("That message is deleted or no longer kept, or you cannot read it any more.")
	}
	return m, nil
}

// resolveSlashPickArgument returns the search hit, mention or direct message that the argument of /pick refers to. It
// ignores messages that arrived while the line was being typed.
func resolveSlashPickArgument(c Call) (chathistory.Said, error) {
	if n := parseHitNumber(c.Args); n > 0 {
		return loadSearchHit(c, n)
	}
	var author id.Identity
	if c.Args != "" && parseMessageIndex(c.Args) == 0 {
		named, err := c.ResolveOwner(c.Args)
		if err != nil {
			return chathistory.Said{}, err
		}
		author = named.Owner
	}
	var places []mention.Place
	var rule mention.Rule
	c.View(func(st *fsm.State) {
		places, rule = mention.PlacesWithMessagesAfter(st, c.Who, id.Event{}, nil), mention.NewRule(c.View, st, c.Who, c.Nick.Display)
	})
	missing := mention.LoadOlder(c.HistoryReader(), places)
	hits := slices.DeleteFunc(rule.Find(places), func(h mention.Hit) bool {
		return h.ID.After(c.Target.Shown) || (author != "" && h.From != author)
	})
	i := len(hits) - max(parseMessageIndex(c.Args), 1)
	if i < 0 {
		return chathistory.Said{}, cmp.Or(missing.ExplainUnavailable(), lang.New("There is no such message for you. /mentions lists them."))
	}
	return chathistory.Said{Place: hits[i].Place, Message: hits[i].Message}, nil
}
