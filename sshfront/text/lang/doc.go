// Package lang translates user-facing text. The lookup key is the English sentence, including its placeholders. A
// sentence without a translation is shown in English.
//
// Each translatable string is a complete sentence or label, because word order differs between languages. Code that
// knows the user's language calls Lang.Text. Other code, such as a parser, returns a Phrase to be translated later.
// The tests extract all translatable strings from the source, and compare them with the catalog, the gettext file
// zh_CN.po.
//
// # Adding or changing a text
//
// You need not know Chinese.
//
//  1. Pass a constant format to Lang.Text or New. Use Count for a number with a noun, and Span for a duration. The
//     Help and Usage of a slash command need no call.
//  2. Run .ci/run update. It adds an empty entry to the catalog, and removes the entries of texts that are gone.
//  3. Run go test ./sshfront/text/lang. It fails for English that bypasses the catalog.
//
// You may leave the entry empty. Chinese users then read that text in English, and the tests that expect Chinese output
// are skipped (package test/support/chinese). A maintainer translates it before the next release.
//
// # Translating
//
//  1. Run .ci/run all-translated, which lists the entries that are empty or fuzzy.
//  2. Fill in each msgstr, with the terms that the other entries use. %[2]s takes the arguments in another order.
//     Commands and values that users type are not translated.
//  3. Run .ci/run update, which carries the translations into the manual's tables and the golden files.
//  4. Run go test ./... It fails if a translation has other placeholders, commands or flags than its English text.
package lang
