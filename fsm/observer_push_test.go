package fsm

import (
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/turn"
)

func pushTopics(s *State) map[id.Identity]string {
	topics := map[id.Identity]string{}
	for _, r := range s.Profiles().Rows() {
		if r.PushTopic != "" {
			topics[r.ID] = r.PushTopic
		}
	}
	return topics
}

// checkPushTopics checks the topics that users had before the entry. The loss of a key exposes a topic. From level 7,
// only the user, a ban or the deletion of the user ends a topic.
func (o *observer) checkPushTopics(t *observedEntry) {
	for who, topic := range o.previous.topics {
		var mayEnd, lostKey bool
		for _, e := range t.out.Events {
			if e.Identity != who {
				continue
			}
			setByUser := e.Kind == turn.ProfileChanged && e.Key == string(profile.Push) && e.Session != (id.Session{})
			mayEnd = mayEnd || setByUser || e.Kind == turn.Banned && e.Place == ""
			lostKey = lostKey || slices.Contains([]turn.Kind{turn.NotAllowed, turn.KeyRemoved}, e.Kind)
		}
		_, deleted := t.deletedUsers[who]
		_, known := t.s.Users().Get(who)
		switch now := t.s.Profiles().OfUser(who); {
		case mayEnd, deleted, !known:
		case now.PushTopic != topic && (o.previous.level >= 7 || !lostKey):
			o.recordViolation(acked, "%s has the push topic %q, and was told %q", who, now.PushTopic, topic)
		case now.PushTopic == topic && lostKey && !now.PushTopicExposed:
			o.recordViolation(fenced, "%s has lost a key, and the push topic is not exposed", who)
		}
	}
}
