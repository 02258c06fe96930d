package ops

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

const maxUnreachableNames = 20

// reach sorts the users whom a caller expects by how a call can get to them. It does not depend on their ignore lists,
// which are private.
type reach struct {
	connected int
	withPush  int      // members who are offline and have push
	neither   []string // the nicknames of the other members, sorted
	outside   int      // members of the team who are not in the room; zero for a private room
}

// describeReach tells the actor, who has called their room, whom they must contact in another way.
func (a Actor) describeReach() string {
	r := a.measureReach()
	l := a.Lang
	connected := lang.New("%s are connected", texts.FormatCount(r.connected))
	if r.connected == 1 {
		connected = lang.New("1 is connected")
	}
	withPush := lang.New("%s more have push", texts.FormatCount(r.withPush))
	if r.withPush == 1 {
		withPush = lang.New("1 more has push")
	}
	text := l.Text("Called %s: %s, and %s.", lang.Count(r.connected+r.withPush+len(r.neither), "member"), connected, withPush)
	if len(r.neither) > 0 {
		text += " " + l.Text("Neither: %s.", strings.Join(texts.TruncateList(l, maxUnreachableNames, r.neither), l.Text(", ")))
	}
	switch {
	case r.outside == 1:
		text += "\n" + l.Text("1 of the team is not in %s.", a.Place)
	case r.outside > 1:
		text += "\n" + l.Text("%s of the team are not in %s.", texts.FormatCount(r.outside), a.Place)
	}
	return text
}

func (a Actor) measureReach() (r reach) {
	row := a.RoomProperties()
	roomPushes := a.PushURL != "" && row.Keeps != room.KeepsNothing
	var members, outsiders []id.Identity
	a.View(func(st *fsm.State) {
		members = st.Rooms().Crowd(a.Place)
		for _, name := range st.Lease().Team() {
			if !row.Private && !st.Rooms().In(a.Place, name.Owner) {
				outsiders = append(outsiders, name.Owner)
			}
		}
	})
	a.visitCallable(outsiders, func(*fsm.State, id.Identity) { r.outside++ })
	a.visitCallable(members, func(st *fsm.State, who id.Identity) {
		switch prefs := st.Profiles().Of(who); {
		case lookup.Connected(st, who):
			r.connected++
		case roomPushes && prefs.PushTopic != "" && prefs.Notify(a.Place) != profile.NotifyNothing:
			r.withPush++
		default:
			r.neither = append(r.neither, bestKnownNick(st, who))
		}
	})
	slices.Sort(r.neither)
	return r
}

// visitCallable calls visit for each of the users except the actor, bots, and those who cannot log in.
func (a Actor) visitCallable(users []id.Identity, visit func(*fsm.State, id.Identity)) {
	for some := range slices.Chunk(users, MembersPerLock) {
		a.View(func(st *fsm.State) {
			for _, who := range some {
				if _, isBot := st.Bots().Get(who); who != a.Who && !isBot && st.MayLogIn(who) {
					visit(st, who)
				}
			}
		})
	}
}

// bestKnownNick returns a user's team nickname, or else the nickname that they used last.
func bestKnownNick(st *fsm.State, who id.Identity) string {
	if name, ofTeam := st.TeamName(who); ofTeam {
		return name.Display
	}
	p, _ := st.People().Get(who)
	return p.Nick
}
