package fsm

import (
	"maps"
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

// secretPushTopics returns the push topics that are not exposed. The observer reads them between entries, because the
// eviction of a user deletes a topic without an event. checkPushTopics checks what is read.
func secretPushTopics(s *State) map[id.Identity]string {
	topics := pushTopics(s)
	maps.DeleteFunc(topics, func(who id.Identity, _ string) bool { return s.Profiles().OfUser(who).PushTopicExposed })
	return topics
}

// recordPushTopic follows a user's topic through an entry. An event without a session revokes or exposes the topic.
func (o *observer) recordPushTopic(t *observedEntry, e turn.Event) {
	if e.Kind != turn.ProfileChanged || e.Key != string(profile.Push) {
		return
	}
	c, byUser := findCause[SetPush](t, e)
	switch {
	case !byUser, e.Text == "":
		delete(o.topics, e.Identity)
	case o.topics[e.Identity] == "":
		o.topics[e.Identity] = c.Topic
	}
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
