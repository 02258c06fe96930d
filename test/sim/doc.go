// Package sim runs whole clusters in virtual time. It uses the real hashicorp/raft, cluster and
// transport code and real TLS, over a network and disks in memory, inside a testing/synctest
// bubble. Hours of leases take seconds, and links can be cut and healed at any time.
//
// New keeps the nodes' data in memory. NewOnDisk keeps it in files and uses the production code
// for that, which takes real time for each write. Use it to test what a node finds when it
// restarts. Node.OnWrite can kill a process before any write.
//
// Each node has an archive in memory, unless Options.OpenArchive opens a file. Node.ArchiveFile has its
// faults. A crash, a full disk, Node.CopyDisk and a new epoch act on it as on the rest of the disk.
//
// Runs are not deterministic, because select, map order and the scheduler cannot be seeded. They
// are fast enough to find rare failures by repetition.
package sim
