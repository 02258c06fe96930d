package incarnation

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// openStream opens the stream of a live incarnation, and reports whether the node is ready.
//
// In a new cluster, the first command sets retention.bytes to 0, and the node is ready when that is applied. The
// default of the setting is a limit, which clusters of earlier releases keep. No other command can come before
// this one, so it overrides no operator, and a founder that has crashed finds the cluster still new.
func (k *Keeper) openStream(s *fsm.State, inc id.Incarnation) (ready bool) {
	if !isNew(s) {
		k.stream.Open(inc)
		return true
	}
	k.stream.OpenWith(inc, fsm.SetSetting{Name: setting.RetentionBytes}, func(_ fsm.Answer, err error) {
		if err == nil { // otherwise the incarnation has ended, and the next one tries again
			k.env.Ready.Set()
		}
	})
	return false
}

// isNew reports whether a cluster with an archive has had no user, no second node and no command of an operator.
func isNew(s *fsm.State) bool {
	return s.HasArchive() && s.Lease().Last() == 0 && s.Members().Len() == 1 && len(s.Settings().Rows()) == 0 && len(s.Acts().Acts()) == 0
}
