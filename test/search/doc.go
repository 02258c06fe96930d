// Package search tests that /search finds what screens show, in the state and through the index of a real archive.
package search
