package screen

import "moniker/fsm/id"

// Mark records the last event of a place that has been shown to the user.
type Mark struct {
	Place string
	At    id.Event
}

// Marks is a list of read positions, with one Mark per place.
type Marks []Mark

// WithReadPosition returns the list with the mark of a place advanced to the given event. A newer existing mark is left
// unchanged.
func (list Marks) WithReadPosition(place string, at id.Event) Marks {
	for i := range list {
		if list[i].Place == place {
			if at.After(list[i].At) {
				list[i].At = at
			}
			return list
		}
	}
	return append(list, Mark{place, at})
}

func (list Marks) merge(more Marks) Marks {
	for _, m := range more {
		list = list.WithReadPosition(m.Place, m.At)
	}
	return list
}

// LastShown returns the last event shown in a place, or zero if the place is not in the list.
func (list Marks) LastShown(place string) id.Event {
	for i := range list {
		if list[i].Place == place {
			return list[i].At
		}
	}
	return id.Event{}
}
