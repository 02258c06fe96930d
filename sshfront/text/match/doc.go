// Package match finds words in the text of a message: search terms, and mentions of a nickname or a keyword.
//
// It compares folded text, in which case, accents and width make no difference. The archive's index, the search and the
// highlighting on the screen all use this package, so they agree on what matches. It knows no users. Package
// chat/mention decides whom a message addresses.
package match
