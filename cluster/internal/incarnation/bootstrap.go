package incarnation

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// openStream opens the stream of a live incarnation, and reports whether the node is ready.
//
// In a new cluster, the first command sets retention.bytes to 0 (unlimited), and the node becomes ready once that
// command is applied. The setting defaults to a limit, which stays in force in clusters created by earlier releases.
// No other command can precede this one, so it never overrides an operator's value, and the cluster still counts as
// new if the node crashes before the command is applied.
func (r *Renewer) openStream(s *fsm.State, inc id.Incarnation) (ready bool) {
	if !isNewCluster(s) {
		r.stream.Open(inc)
		return true
	}
	r.stream.OpenWithCommand(inc, fsm.SetSetting{Name: setting.RetentionBytes}, func(_ fsm.Answer, err error) {
		if err == nil { // an error means that the incarnation has ended, and the next incarnation retries
			r.env.Ready.Set()
		}
	})
	return false
}

// isNewCluster reports whether the cluster has an archive and has never had a user, a second node or an admin
// command.
func isNewCluster(s *fsm.State) bool {
	return s.HasArchive() && s.Lease().Last() == 0 && s.Members().Len() == 1 && len(s.Settings().Rows()) == 0 && len(s.Acts().Acts()) == 0
}
