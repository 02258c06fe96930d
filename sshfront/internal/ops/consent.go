package ops

import (
	"crypto/rand"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/keycode"
	"moniker/sshfront/lang"
)

// mustAsk reports whether the actor is a person who has not just been asked this question.
func (a Actor) mustAsk(question string) bool { return a.Person && a.Asked != question }

// ask returns the refusal of an act that the person can confirm by repeating it.
func ask(question, format string, args ...any) error {
	r := refuse(fsm.InUse, format, args...)
	r.Question = question
	return r
}

// closesWithout reports whether a room closes if a user leaves it.
func closesWithout(st *fsm.State, name string, who id.Identity) bool {
	return name != room.Lobby && st.Rooms().Size(name) == 1 && st.Rooms().In(name, who)
}

// closing describes what happens to a room's messages if a member leaves it.
type closing struct {
	loses    bool // the room closes, and has messages
	archived bool // operators can still export them
	deleted  int  // how many they are, if the cluster has no archive
}

func (a Actor) closingOf(name string, member id.Identity) (c closing) {
	last, hasArchive := false, false
	a.View(func(st *fsm.State) {
		r, _ := st.Rooms().Room(name)
		last = closesWithout(st, name, member)
		hasArchive = st.HasArchive()
		c.archived = hasArchive && r.Keeps == 0
		c.deleted = st.PartDeletes(name, member)
	})
	c.loses = c.deleted > 0
	if hasArchive {
		a.Who = member
		c.loses = c.loses || (last && a.mayHaveMessages(name))
		c.deleted = 0
	}
	return c
}

// consentToLeave asks the last member of a room that has messages. The question is the name of the room.
func (a Actor) consentToLeave(name string) error {
	if !a.mustAsk(name) {
		return nil
	}
	switch c := a.closingOf(name, a.Who); {
	case !c.loses:
		return nil
	case c.archived:
		return ask(name, "You are the last member of %s, so leaving closes it, and no user can read its messages again. "+
			"The server's operators can export them until they expire or are deleted. To leave, type again: /part %[1]s", name)
	case c.deleted > 0:
		return ask(name, "You are the last member of %s, so leaving deletes it with its %s. To do that, type again: /part %[1]s", name, lang.Count(c.deleted, "message"))
	}
	return ask(name, "You are the last member of %s, so leaving erases %s, for good. To do that, type again: /part %[1]s", name, countOfMessages(a.countIn(0, name)))
}

// consentToRemove asks an operator of the cluster who removes the last member of a room from outside.
func (a Actor) consentToRemove(who User) error {
	question := fmt.Sprint("/kick ", a.Place, " ", who.ID)
	if !a.mustAsk(question) || a.CheckOperator() != nil {
		return nil
	}
	switch c := a.closingOf(a.Place, who.ID); {
	case !c.loses:
		return nil
	case !c.archived:
		return ask(question, "This removes the last member of %s, so it closes, which erases %s for good. To do that, repeat the command.",
			a.Place, countOfMessages(a.countIn(0, a.Place)))
	}
	return ask(question, "This removes the last member of %s, so it closes, and no user can read its messages again. To do that, repeat the command.", a.Place)
}

// consentToOpen asks before the messages of a private room become public.
func (a Actor) consentToOpen() error {
	question := "/open " + a.Place
	if !a.mustAsk(question) || !a.mayHaveMessages(a.Place) {
		return nil
	}
	return ask(question, "This lets everybody enter %s and read all that was said while it was private. To do that, type again: /open", a.Place)
}

// consentToClear asks before all messages of a user in a room are deleted. typed is the user as the actor named them.
func (a Actor) consentToClear(who User, typed string, messages *lang.Phrase) error {
	question := fmt.Sprint("/delete ", a.Place, " ", who.ID)
	if !a.mustAsk(question) {
		return nil
	}
	return ask(question, "This deletes %s of %s in %s, for good. To do that, type again: /delete %s all", messages, who.Name, a.Place, typed)
}

// ConsentToCode asks before a code of /key add ends the actor's account, if they lose messages or a registered name by that.
// The question does not depend on whether the code is valid, so it cannot be used to guess codes.
func (a Actor) ConsentToCode(code keycode.Code) error {
	question := "/key " + string(code)
	if !a.mustAsk(question) || a.CheckMayUseCode() != nil { // a code that will be refused ends nothing
		return nil
	}
	loses := false
	var rooms []string
	a.View(func(st *fsm.State) {
		rooms = slices.Clone(st.Rooms().Of(a.Who))
		registered := func(key string) bool { return st.Lease().Row(key).Registered }
		loses = !st.RegistersNames() && slices.ContainsFunc(st.Lease().Owned(a.Who), registered)
	})
	loses = loses || a.mayFind(past.Query{Conversations: true}) ||
		slices.ContainsFunc(rooms, func(name string) bool { return a.closingOf(name, a.Who).loses })
	if !loses {
		return nil
	}
	return ask(question, "This gives your key to the user who made the code, and ends your present account. You lose its names, rooms and "+
		"private conversations. That user can erase them, and reads all that you write from then on. If you made the code yourself, enter it again.")
}

// ForgetQuestion says what Forget would erase, and returns the question with a code. The code is a random number, so that no
// line that is pasted, repeated or typed ahead can confirm it. Programs need the code, too.
func (a Actor) ForgetQuestion() (text, question string, err error) {
	all, err := a.identitiesToForget()
	if err != nil {
		return "", "", err
	}
	var names int
	var closed, audited, ofTeam bool
	var emptied []string
	a.View(func(st *fsm.State) {
		audited = st.Level() >= fsm.ForgetRulesLevel
		_, ofTeam = st.TeamName(a.Who)
		emptied = EmptiedBy(st, a.Who)
		names = len(st.Lease().Owned(a.Who))
		closed = st.Settings().Get(setting.Allowlist) == 1 || st.Settings().Get(setting.Registered) == 1
	})
	messages := countOfMessages(a.past().Count(archival.Query{Everywhere: true}.From(all...)))
	text = a.Lang.Text("This erases you for good: %s, %s, your settings and reactions, and your private conversations with both sides. Your names become free.",
		lang.Count(names, "name"), messages) + "\n" + texts.OffDisksIn(a.Lang, a.View)
	if len(emptied) > 0 {
		text += "\n" + a.Lang.Text("You are the last member of %s, so the messages of others there are erased, too.", strings.Join(emptied, ", "))
	}
	if n, exact := a.countOfOthers(all); n > 0 {
		text += "\n" + a.Lang.Text("That also erases %s of other users.", countOfMessages(n, exact))
	}
	if ofTeam {
		text += "\n" + a.Lang.Text("The audit of the operators records the erasure, with your key and your name in the team.")
	} else if audited {
		text += "\n" + a.Lang.Text("The audit of the operators records the erasure, with your key.")
	}
	if closed {
		text += "\n" + a.Lang.Text("You cannot log in again until an operator lets you in.")
	}
	code, _ := rand.Int(rand.Reader, big.NewInt(900_000)) // it never fails
	question = fmt.Sprint("/forget ", 100_000+code.Int64())
	return text + "\n" + a.Lang.Text("To go on, type as your next line: %s", question), question, nil
}

func countOfMessages(n int, exact bool) *lang.Phrase {
	if exact {
		return lang.Count(n, "message")
	}
	return lang.New("at least %s", lang.Count(n, "message"))
}

// mayHaveMessages reports whether a place has a message, or the archive cannot be read.
func (a Actor) mayHaveMessages(place string) bool {
	return a.mayFind(past.Query{Places: past.In(place)})
}

// mayFind reports whether a query finds a message, or the archive cannot be read.
func (a Actor) mayFind(q past.Query) bool {
	reader := a.past()
	reader.Ignored = true
	cursor := reader.Open(q)
	rows, missing := cursor.Next(past.Budget{Rows: 1, Pages: 1})
	return len(rows) > 0 || !cursor.Done() || missing.Unavailable != nil
}

// EmptiedBy returns the rooms that lose all their messages if a user leaves, because they close and have a retention period.
func EmptiedBy(st *fsm.State, who id.Identity) (rooms []string) {
	for _, name := range st.Rooms().Of(who) {
		if r, _ := st.Rooms().Room(name); r.Keeps > 0 && closesWithout(st, name, who) {
			rooms = append(rooms, name)
		}
	}
	return rooms
}
