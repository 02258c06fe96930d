// Package stdio holds the standard streams of a command, and opens inputs that may be a file or standard
// input.
package stdio
