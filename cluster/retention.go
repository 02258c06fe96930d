package cluster

import (
	"context"

	"moniker/cluster/internal/retention"
	"moniker/fsm"
)

// CostOfSize returns how many messages of an archive a value of retention.bytes erases now. With an error it erases
// at least so many. view is Node.View.
func CostOfSize(ctx context.Context, a retention.Archive, view func(func(*fsm.State)), limit int64) (int64, error) {
	open := fsm.Query(view, func(s *fsm.State) retention.OpenRooms { return retention.OpenRoomsOf(s) })
	return retention.CostOfSize(ctx, a, open, limit)
}
