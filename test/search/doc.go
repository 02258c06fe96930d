// Package search tests that /search finds messages by the text that is displayed on screen, both in memory and
// through the index of a real archive.
package search
