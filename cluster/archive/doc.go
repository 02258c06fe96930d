// Package archive stores a node's archive in one SQLite file, archive.db. It implements cluster.ArchiveStore
// according to the rules of package archival. Only programs and tests import it, because SQLite is a large
// dependency.
//
// # The file
//
// This is format 1. The schema is in file.go.
//
//	meta        the format, the counters, and the manifest, which holds the coverage and the total of all sums
//	sums        the sums of the rows and erasures per block of 256 log entries, and a copy of the manifest
//	generation  a second copy of meta's checkpoint counter, which detects an older copy of the file
//	messages    the rows, with indexes by id, by place, by the partners of a conversation and by version
//	erasures    the erasures, and how far each has been purged
//	places      the counters of each place
//	segments    ranges of ids, which partition the messages for the search index
//	postings    the search index of each segment
//
// A column named data holds a value encoded with package wire, followed by a CRC-32C that is verified on every read.
// The checksum is seeded with the file's owner, so the file of another node counts as damaged. The other columns are
// used only for lookups. They store an event as 12 big-endian bytes and a name as a hash.
//
// Later formats must keep the meta table and the format number at the start of its record, so that this release's
// Open can reject them.
//
// # Damage
//
// SQLite has no checksums, and does not detect a page that has reverted to older content. The archive therefore has
// three checks. A record's checksum verifies its content, the block sums verify that no record is missing, and
// SQLite's integrity_check verifies the indexes. Every read verifies checksums, Changes also verifies the sums, and
// Check runs all three checks. Rebuild makes the smallest repair that fixes the damage:
//
//	bad checksum in a row           the row is deleted, and its log entry becomes a hole
//	bad checksum in a search index  the segment is indexed again
//	anything else                   readable records are copied to a new file, and blocks with wrong sums become holes or gaps
//
// If the damage destroyed both records and block sums, the new file cannot prove that any block is complete, so it
// claims to cover no log entries.
//
// # The search index
//
// A segment holds up to 8,192 messages, and its index maps tokens to those messages. A token is the hash of a trigram
// of the normalized text, a bigram with a Chinese, Japanese or Korean character, the message's place, or a user. An
// index is never updated in place. A write marks the segment as stale, and DB.Work rebuilds its index. A search scans
// stale segments and the newest segment row by row. Each segment also records the time range of its messages, so a
// query by date skips most segments even though times are not monotonic.
//
// The meta table stores a fingerprint of the tokenization rules. A program with different rules ignores the file's
// search indexes and marks all segments as stale.
//
// The index only selects candidates, so it finds what a scan finds. A search whose words are all too short for a
// token scans the messages. Backups and transfers between nodes carry no index.
//
// Searches share a few slots in slices of 10 ms. The user who has recently searched least goes next, so expensive
// searches delay each other. After 2 s a search returns what it has found, and can be continued.
//
// FTS5 is not suitable. With contentless_delete it retains the tokens of a deleted text, even with secure-delete.
// Without contentless_delete, a secure delete takes milliseconds per message and needs the original tokens, which
// depend on the Go release. The cost of an FTS5 query is also unbounded.
//
// # Erased bytes
//
// SQLite's secure_delete overwrites deleted data. Three kinds of copies remain, and Scrub removes them: the postings
// of stale segments, the write-ahead log, and cells that SQLite left in the unused part of a page when it moved them
// to another page. The archive wipes these leftover cells before every checkpoint, which is why SQLite's automatic
// checkpoints are disabled.
package archive
