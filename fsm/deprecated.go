package fsm

import "moniker/fsm/member"

// BeginEpoch calls NextEpoch and discards the changes for the archive.
//
// Deprecated: Use NextEpoch.
func (s *State) BeginEpoch(cluster string, self member.Member) error {
	_, err := s.NextEpoch(cluster, self)
	return err
}
