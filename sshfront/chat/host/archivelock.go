package host

import (
	"context"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
)

// serializedArchive is an Archive that runs one user's queries one at a time, across all their connections. The
// archive has few readers, and one user must not occupy them all.
type serializedArchive struct {
	host *Host
	who  id.Identity
}

// serializedArchiveForUser returns an Archive that runs the given user's queries one at a time.
func (h *Host) serializedArchiveForUser(who id.Identity) chathistory.Archive {
	return serializedArchive{h, who}
}

// Select implements Archive.
func (a serializedArchive) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	unlock, err := a.host.archiveLocks.lock(ctx, a.who)
	if err != nil {
		return archival.Page{}, err
	}
	defer unlock()
	return a.host.Archive.Select(ctx, q)
}
