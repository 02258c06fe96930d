package fsm

import (
	"moniker/fsm/ban"
	"moniker/fsm/boundedlog"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// From feature level 2, the size of the state in bytes is bounded. Each table belongs to one of three groups, and
// TestTablesFitInMemory adds up their maximum sizes. A new table must be assigned to a group and added to that test:
//
//   - The history. limit.all.history.bytes bounds it, and the oldest messages are dropped.
//   - User data, which consists of the tables that UserBytes lists. limit.all.people.bytes bounds their total size,
//     because their individual limits allow many gigabytes. Ticks evict the users who have been offline longest. If
//     that is not enough, new users and additions by existing users are refused. A command that adds rows must check
//     isUserDataFull.
//   - Small tables, which have limits of their own.

// maxEvictedRows is the maximum number of rows that one command evicts. Lowering a limit or raising the feature level
// can leave more excess rows, which later commands and Ticks evict. The value is large enough that evicting only
// minimum-size messages frees space for a maximum-size message.
const maxEvictedRows = 256

// maxEvictedUsers is the maximum number of users that are evicted at once. It is small because each user may be in
// many rooms.
const maxEvictedUsers = 16

// evictionLimit returns the maximum number of rows that one command may evict. At level 1 it returns zero, which
// means unlimited.
func (s *State) evictionLimit() int {
	if s.meta.level < 2 {
		return 0
	}
	return maxEvictedRows
}

func (s *State) historyLimits() history.Limits {
	return history.Limits{
		PlaceMessages: int(s.setting.Get(setting.LimitRoomMessages)),
		PlaceBytes:    int(s.setting.Get(setting.LimitRoomBytes)),
		AllMessages:   int(s.setting.Get(setting.LimitAllMessages)),
		AllBytes:      int(s.setting.Get(setting.LimitAllBytes)),
		Drops:         s.evictionLimit(),
	}
}

// OldestMessage returns the oldest in-memory message across all places, and whether the global history limits may
// have evicted older messages.
func (s *State) OldestMessage() (oldest history.Message, full bool) {
	return s.history.OldestMessage(s.historyLimits())
}

// MayHaveEvictedMessages reports whether the history limits may have evicted messages of a place that are newer than
// the given event. It returns false for a place that has no messages left.
func (s *State) MayHaveEvictedMessages(place string, after id.Event) bool {
	return s.history.MayHaveEvicted(place, after, s.historyLimits())
}

func (s *State) ownerLogLimits() boundedlog.Limits {
	return boundedlog.Limits{
		PerKey: int(s.setting.Get(setting.LimitNameTrail)),
		All:    int(s.setting.Get(setting.LimitTrail)),
		Drops:  s.evictionLimit(),
	}
}

// learnedHostKeysLimit returns how many bytes of limit.all.people.bytes the records created by LearnHostKey may use.
// These records need their own limit. A client key that never had a session belongs to no stored user, so evicting
// users would never remove its record.
func (s *State) learnedHostKeysLimit() int { return int(s.setting.Get(setting.LimitPeopleBytes)) / 16 }

// UserBytes returns the approximate memory size of all user data.
func (s *State) UserBytes() int {
	return s.lease.Bytes() + s.users.Bytes() + s.rooms.Bytes() + s.profiles.Bytes() +
		s.presence.Bytes() + s.keys.Bytes() + s.bans.Bytes() + s.bots.Bytes() + s.learned.Bytes() + s.excessAllowlistBytes()
}

// excessAllowlistBytes returns the approximate memory size of the allowlist entries beyond limit.allowed. Such
// entries are created when listed users add keys.
func (s *State) excessAllowlistBytes() int {
	if !s.hasPerKeyAllowlist() {
		return 0
	}
	return max(0, s.bans.AllowedLen()-int(s.setting.Get(setting.LimitAllowed))) * ban.AllowanceCost
}

// raiseUserDataLimit raises limit.all.people.bytes if existing user data occupies more than three quarters of that
// limit. Otherwise the upgrade that introduces the limit could lock users out.
func (t *tx) raiseUserDataLimit(by id.Identity) {
	if limit := int64(t.UserBytes()) / 3 * 4; limit > t.setting.Get(setting.LimitPeopleBytes) {
		t.setting.Set(t.Turn, setting.Row{Name: setting.LimitPeopleBytes, Value: limit, By: by, Wall: t.Wall})
	}
}

// isUserDataFull reports whether user data has reached limit.all.people.bytes.
func (s *State) isUserDataFull() bool {
	return s.meta.level >= 2 && s.UserBytes() >= int(s.setting.Get(setting.LimitPeopleBytes))
}

// isTooFullForNewNick reports whether the user data limit forbids the claim of a free nickname by an identity that
// already owns a nickname. The limit also applies to renames, because the new nickname may be longer than the old
// one.
func (s *State) isTooFullForNewNick(who id.Identity, n lease.Nick) bool {
	return s.isUserDataFull() && len(s.lease.Owned(who)) > 0 && s.lease.Nick(n.Key).State == lease.Free
}

// shouldEvictUsers reports whether the number of users or the size of their data calls for eviction. An eighth of the
// memory limit is reserved for new users.
func (s *State) shouldEvictUsers() bool {
	limit := int(s.setting.Get(setting.LimitPeopleBytes))
	return s.users.Len() > int(s.setting.Get(setting.LimitPeople)) || s.UserBytes() > limit-limit/8
}

// isOverLimits reports whether trimToLimits has anything to remove.
func (s *State) isOverLimits() bool {
	_, gone := s.users.LongestGone()
	return (gone && s.shouldEvictUsers()) || s.history.Over(s.historyLimits()) || s.ownerLog.Over(s.ownerLogLimits()) ||
		s.learned.Bytes() > s.learnedHostKeysLimit()
}

// trimToLimits evicts rows that exceed the global limits. budget bounds the number of rows.
func (t *tx) trimToLimits(budget int) {
	emptied, budget := t.history.Trim(t.Turn, t.historyLimits(), budget)
	t.handleEvictedConversations(emptied)
	_, budget = t.ownerLog.Trim(t.Turn, t.ownerLogLimits(), budget)
	budget = t.learned.Trim(t.Turn, t.learnedHostKeysLimit(), budget)
	for n := maxEvictedUsers; n > 0 && budget > 0 && t.shouldEvictUsers() && t.evictOldestUsers(1); n-- {
	}
}
