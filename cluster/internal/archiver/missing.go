package archiver

// MayLackRows reports whether the answers of Select may lack rows that were damaged or lost.
func (a *Archiver) MayLackRows() bool {
	r := a.Report()
	return len(r.Holes)+len(r.Lost) > 0
}
