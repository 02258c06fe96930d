package cluster

// ReportPush sets the function that supplies this node's PushReport. The function must not block or take the state's
// lock.
func (n *Node) ReportPush(own func() PushReport) { n.pushReport.Store(&own) }

func (n *Node) ownPushReport() PushReport {
	if own := n.pushReport.Load(); own != nil {
		return (*own)()
	}
	return PushReport{}
}

// PushReports returns the newest PushReport of each voter that answers and is in touch with a leader, by name. The
// reports of other nodes are a few seconds old. PushReports does not block.
func (n *Node) PushReports() map[string]PushReport {
	return n.survey.PushReports(n.health.LastHealthState().String(), n.ownPushReport())
}

// RefreshReports makes the node fetch the reports of the others within about a second. It does not block.
func (n *Node) RefreshReports() { n.survey.RefreshPushReports() }
