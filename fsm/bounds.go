package fsm

import (
	"moniker/fsm/ban"
	"moniker/fsm/boundedlog"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// The state is bounded in bytes from feature level 2 on. Each table belongs to one of three
// groups, and TestTablesFitInMemory adds up the most that all can take. A new table must join
// a group, and stand in that test:
//
//   - The history. limit.all.history.bytes bounds it, and the oldest messages are dropped.
//   - What is kept about people: PeopleBytes lists these tables. limit.all.people.bytes
//     bounds them together, because the limits of each alone allow many gigabytes. Ticks
//     forget those who have been gone for longest. If that is not enough, newcomers and
//     whatever a user would add are refused. A command that adds rows asks full.
//   - Small tables, which have limits of their own.

// drops is how many rows a command removes at most because a limit was lowered or the level
// raised. The next commands and Ticks remove the rest. It is enough for any message: so many
// of the smallest ones are larger than the largest one.
const drops = 256

// forgottenAtOnce is how many people are forgotten at once. Each may be in many rooms.
const forgottenAtOnce = 16

// most returns drops, or zero for no bound at level 1.
func (s *State) most() int {
	if s.meta.level < 2 {
		return 0
	}
	return drops
}

func (s *State) historyLimits() history.Limits {
	return history.Limits{
		PlaceMessages: int(s.setting.Get(setting.LimitRoomMessages)),
		PlaceBytes:    int(s.setting.Get(setting.LimitRoomBytes)),
		AllMessages:   int(s.setting.Get(setting.LimitAllMessages)),
		AllBytes:      int(s.setting.Get(setting.LimitAllBytes)),
		Drops:         s.most(),
	}
}

// HistoryBegins returns the oldest message of all places, and whether the limits for all places may have
// dropped older ones.
func (s *State) HistoryBegins() (oldest history.Message, full bool) {
	return s.history.Begins(s.historyLimits())
}

// HistoryCut reports whether the limits may have dropped messages of a place that came after an event. It is
// false for a place that has no message left.
func (s *State) HistoryCut(place string, after id.Event) bool {
	return s.history.Cut(place, after, s.historyLimits())
}

func (s *State) ownerLogLimits() boundedlog.Limits {
	return boundedlog.Limits{
		PerKey: int(s.setting.Get(setting.LimitNameTrail)),
		All:    int(s.setting.Get(setting.LimitTrail)),
		Drops:  s.most(),
	}
}

// learnedLimit returns the share of limit.all.people.bytes for the records of LearnHostKey. They need a limit
// of their own, because a key that has never had a session is not forgotten with a user.
func (s *State) learnedLimit() int { return int(s.setting.Get(setting.LimitPeopleBytes)) / 16 }

// PeopleBytes returns about how much memory everything takes that is kept about people.
func (s *State) PeopleBytes() int {
	return s.lease.Bytes() + s.people.Bytes() + s.rooms.Bytes() + s.profiles.Bytes() +
		s.presence.Bytes() + s.keys.Bytes() + s.bans.Bytes() + s.bots.Bytes() + s.learned.Bytes() + s.excessListBytes()
}

// excessListBytes returns about how much memory the entries over limit.allowed take, which users add with their keys.
func (s *State) excessListBytes() int {
	if !s.listsKeys() {
		return 0
	}
	return max(0, s.bans.AllowedLen()-int(s.setting.Get(setting.LimitAllowed))) * ban.AllowanceCost
}

// makeRoomForAll raises limit.all.people.bytes if what was kept before there was this limit
// leaves less than a quarter of it free, so that the upgrade keeps nobody out.
func (t *tx) makeRoomForAll(by id.Identity) {
	if most := int64(t.PeopleBytes()) / 3 * 4; most > t.setting.Get(setting.LimitPeopleBytes) {
		t.setting.Set(t.Turn, setting.Row{Name: setting.LimitPeopleBytes, Value: most, By: by, Wall: t.Wall})
	}
}

// full reports whether users cannot add anything that is kept about people.
func (s *State) full() bool {
	return s.meta.level >= 2 && s.PeopleBytes() >= int(s.setting.Get(setting.LimitPeopleBytes))
}

// namesFull reports whether an identity with a name cannot take another one. It may be longer
// than the one that is left.
func (s *State) namesFull(who id.Identity, n lease.Nick) bool {
	return s.full() && len(s.lease.Owned(who)) > 0 && s.lease.Name(n.Key).State == lease.Free
}

// crowded reports whether people should be forgotten. An eighth of the memory stays free for
// newcomers.
func (s *State) crowded() bool {
	most := int(s.setting.Get(setting.LimitPeopleBytes))
	return s.people.Len() > int(s.setting.Get(setting.LimitPeople)) || s.PeopleBytes() > most-most/8
}

// overLimits reports whether trim has something to remove.
func (s *State) overLimits() bool {
	_, gone := s.people.LongestGone()
	return (gone && s.crowded()) || s.history.Over(s.historyLimits()) || s.ownerLog.Over(s.ownerLogLimits()) ||
		s.learned.Bytes() > s.learnedLimit()
}

// trim removes up to budget rows that are over the limits for the whole state.
func (t *tx) trim(budget int) {
	emptied, budget := t.history.Trim(t.Turn, t.historyLimits(), budget)
	t.outgrown(emptied)
	_, budget = t.ownerLog.Trim(t.Turn, t.ownerLogLimits(), budget)
	budget = t.learned.Trim(t.Turn, t.learnedLimit(), budget)
	for n := forgottenAtOnce; n > 0 && budget > 0 && t.crowded() && t.forgetLongestGone(1); n-- {
	}
}
