package render

// Mentions reports whether text mentions a nickname.
//
// Deprecated: Use MentionSearch.
func Mentions(text, name string, present func(longer string) bool) bool {
	return (&MentionSearch{Name: name}).In(text, false, present)
}
