package incarnation

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// openStream opens the stream of a live incarnation, and reports whether the node is ready.
//
// In a new cluster, the stream's first command sets retention.bytes to 0 (unlimited), and the node becomes ready once
// that command is applied. Clusters created by earlier releases keep the default size limit. Because the command
// comes first, it never overrides a value set by an operator. If the node crashes before the command is applied, the
// cluster still counts as new after the restart.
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
