package bot

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
)

// job is a request that is being done, with what it may use. Its methods read the fields that requests share.
type job struct {
	input
	host   *host.Host
	user   *host.Attachment
	memory *memory

	phase phase
	step  step
	place string // that the request names
	asked string // the question that the request may confirm
	again bool   // it was proposed before, and may have been done
	head  uint64 // a cursor of the feed
}

// refusal is why a request is not done.
type refusal struct{ err, text string }

// Error implements error.
func (r refusal) Error() string { return r.text }

// bad returns the refusal of a request that is wrong in itself.
func bad(format string, args ...any) refusal {
	return refusal{badRequest, fmt.Sprintf(format, args...)}
}

// notIn is the same for a room that is private and for one that does not exist.
func notIn(room string) refusal {
	return refusal{errorOf(fsm.NotInRoom), fmt.Sprintf(`You are not in %s. To join it: {"do":"join","room":"%[1]s"}`, room)}
}

// actor returns the user of the request, in no place.
func (j *job) actor() ops.Actor {
	a := j.user.Actor()
	a.Asked = j.asked
	return a
}

// refusalOf converts the error of a request. A question is remembered for the next request.
func (j *job) refusalOf(err error) (why refusal) {
	if errors.As(err, &why) {
		return why
	}
	r := ops.RefusalOf(err)
	if r.Question != "" {
		j.memory.question = question{r.Question, time.Now()}
		return refusal{confirm, r.Error()}
	}
	return refusal{errorOf(r.Code), r.Error()}
}

// noSuchName converts each error about a name to the same refusal, also that of a malformed name.
func noSuchName(err error) error { return refusal{errorOf(fsm.NoSuchName), err.Error()} }

// cost returns what the request counts as for the rate limit.
func (j *job) cost() host.Cost {
	switch {
	case j.err != nil:
		return host.Line
	case j.Do == doCommand && chat.Parse(shown(j.Text)).Reads():
		return host.Read
	}
	return kindOf(j.Do).cost
}

// inRoom returns the actor in the room of the request.
func (j *job) inRoom() (c ops.Actor, err error) {
	if j.Room == "" {
		return c, bad("The field room is missing or empty.")
	}
	if j.place, err = ops.ParseRoom(j.Room); err != nil {
		return c, bad("%v", err)
	}
	return j.actor().In(j.place), nil
}

// inPlace is inRoom for a request that may name a conversation instead.
func (j *job) inPlace() (ops.Actor, error) {
	c, other := j.actor(), id.Identity(j.ToOwner)
	switch {
	case j.Room != "" && j.To != "":
		return c, bad("The fields room and to exclude each other.")
	case j.Room != "":
		return j.inRoom()
	case j.To != "":
		has, err := c.Owner(j.To)
		if err != nil {
			return c, noSuchName(err)
		} else if other != "" && other != has.Owner {
			return c, refusal{errorOf(fsm.NotTheirs), j.user.Texts().Refused(fsm.Answer{Code: fsm.NotTheirs})}
		}
		other, c.With = has.Owner, has.Display
	case other == "":
		return c, bad("The field room or to is missing.")
	case !isOwner(other):
		return c, bad("The field to_owner must be the owner of an event.")
	}
	if other == c.Who {
		return c, bad("%s is you.", cmp.Or(c.With, c.Nick.Display))
	}
	j.place = room.Conversation(c.Who, other)
	c.Place = j.place
	if c.With == "" {
		c.View(func(st *fsm.State) { c.With = ops.With(st, c.Place, c.Who) })
	}
	return c, nil
}

// inReadable is inPlace for a request that writes nothing. A name without an owner means its last one.
func (j *job) inReadable() (ops.Actor, error) {
	if c := j.actor(); j.Room == "" && j.ToOwner == "" {
		if former, is := c.FormerConversation("@" + strings.TrimPrefix(j.To, "@")); is {
			c.Place = former
			return c, nil
		}
	}
	c, err := j.inPlace()
	if err != nil {
		return c, err
	}
	if !j.reads(c.Place) {
		return c, notIn(c.Place)
	}
	return c, nil
}

// reads reports whether the user may read a place.
func (j *job) reads(place string) bool {
	return fsm.Query(j.host.View, func(st *fsm.State) bool { return j.user.Client().Reads(st, place) })
}

// isArchived reports whether the message that a request is about can still be read.
func (j *job) isArchived() bool {
	of := id.Event(cmp.Or(j.Of, j.ReplyTo))
	if of.IsZero() {
		return false
	}
	row, _ := j.user.Client().Past().Find(j.place, of)
	return !row.Deleted()
}

// namesPlace reports whether a request in which that is optional has a room or a conversation.
func (j *job) namesPlace() bool { return j.Room != "" || j.To != "" || j.ToOwner != "" }

// onUser returns the actor in the room of a request about another user, and that user. find looks up a name.
func (j *job) onUser(find func(ops.Actor, string) (ops.User, error)) (c ops.Actor, who ops.User, err error) {
	if c, err = j.inRoom(); err != nil {
		return c, who, err
	}
	may := fsm.Query(c.View, func(st *fsm.State) bool { return ops.Inside(st, c.Place, c.Who) })
	who.ID = id.Identity(j.Owner)
	switch {
	case (j.Nick == "") == (who.ID == ""):
		return c, who, bad("One of the fields nick and owner is needed.")
	case who.ID != "" && !isOwner(who.ID):
		return c, who, bad("The field owner must be the owner of an event.")
	case !may: // or the refusal of a name would show who is in the room
		return c, who, notIn(c.Place)
	case who.ID != "":
		return c, who, nil
	}
	if who, err = find(c, j.Nick); err != nil {
		return c, who, noSuchName(err)
	}
	return c, who, nil
}

func isOwner(who id.Identity) bool {
	return room.Sound(who) && len(who) <= lease.MaxIdentity && (who.Guest() || strings.HasPrefix(string(who), "SHA256:"))
}
