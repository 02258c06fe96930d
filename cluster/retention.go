package cluster

import (
	"context"

	"moniker/cluster/internal/retention"
	"moniker/fsm"
)

// CostOfSize returns how many messages would be erased from the archive if retention.bytes were set to limit. If it
// returns an error, the count is a lower bound. Pass Node.View as view.
func CostOfSize(ctx context.Context, a retention.Archive, view func(func(*fsm.State)), limit int64) (int64, error) {
	open := fsm.Query(view, func(s *fsm.State) retention.OpenRooms { return retention.OpenRoomsOf(s) })
	return retention.CountMessagesOverLimit(ctx, a, open, limit)
}
