// Package lang translates user-facing text. The lookup key is the English sentence, including its placeholders. A
// sentence without a translation is shown in English.
//
// Each translatable string is a complete sentence or label, because word order differs between languages. Code that
// knows the user's language calls Lang.Text. Other code, such as a parser, returns a Phrase to be translated later.
// The tests extract all translatable strings from the source, and compare them with the catalog, the gettext file
// zh_CN.po.
//
// # Adding a text
//
//  1. Pass a constant format to Lang.Text or New. Use Count for a number with a noun, and Span for a duration. The
//     Help and Usage of a slash command need no call.
//  2. Run .ci/run update. It adds an empty entry to the catalog, and removes the entries of texts that are gone.
//  3. Fill in the msgstr, with the terms that the other entries use, and update again. %[2]s takes the arguments in
//     another order. Commands and values that users type are not translated.
//  4. Run go test ./sshfront/text/lang. It fails for an empty or fuzzy entry, for different placeholders, and for English
//     that bypasses the catalog.
package lang
