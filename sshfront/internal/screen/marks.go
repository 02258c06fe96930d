package screen

import "moniker/fsm/id"

// Mark records that a place has been shown up to an event.
type Mark struct {
	Place string
	At    id.Event
}

// Marks has one mark for each place.
type Marks []Mark

// With adds a mark, unless the list has a newer one of the same place.
func (list Marks) With(place string, at id.Event) Marks {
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
		list = list.With(m.Place, m.At)
	}
	return list
}

// Of returns up to which event a place has been shown, or zero if it is not in the list.
func (list Marks) Of(place string) id.Event {
	for i := range list {
		if list[i].Place == place {
			return list[i].At
		}
	}
	return id.Event{}
}
