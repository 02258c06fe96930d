package fsm

import "moniker/fsm/setting"

// Query runs the read function on a replica's state and returns the result. The view argument is the replica's View
// method, which holds the state's read lock. The read function must therefore not block or call View again.
func Query[T any](view func(func(*State)), read func(*State) T) T {
	var result T
	view(func(s *State) { result = read(s) })
	return result
}

// QueryLevel returns the feature level of a replica, given its View method.
func QueryLevel(view func(func(*State))) uint64 { return Query(view, (*State).Level) }

// QuerySetting returns the value of a setting on a replica, given its View method.
func QuerySetting(view func(func(*State)), name setting.Name) int64 {
	return Query(view, func(s *State) int64 { return s.Settings().Get(name) })
}
