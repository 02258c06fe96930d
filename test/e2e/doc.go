// Package e2e tests the built binary from the outside. It runs nodes as processes on loopback and connects with the
// OpenSSH client in an emulated terminal. Some tests kill nodes or damage their data directories. The fault_*_test.go
// files run nodes and clients in network namespaces and drop the packets between them.
//
// The tests use only the command line, the data directories and the terminal output. All waits poll with a deadline.
// Each test stops the processes that it started, by process ID. After each test, the logs of its nodes are searched
// for panics and data races.
//
// The tests that share a demo cluster, the memory test, the strangers' loops and the latency measurement run first, one
// at a time. The fault tests then run in parallel, because they mostly wait for leases and keepalives. The tests that
// start their own demo cluster run alongside the fault tests, three at a time.
//
// TestFirstExampleOfEveryPageWorks sets up a cluster as the manual says, and runs the first example of each page
// against it. Other tests also read their commands and configuration files from the manual. The
// outage*_test.go files play docs/calls.md: a day on which the phones ring, a day on which they do not, and the drill.
// Their colleagues find and trust the nodes only through the output of `admin card`. A phone is curl: it
// subscribes to ntfy, and sends the request of the Android or the iOS app for a button (phone_test.go). week_test.go
// plays a week in a room of those on call, with Alertmanager.
//
// The demo admits any key, and the other rigs call AllowAnyKey. The tests of the manual and of stranger_test.go leave
// their servers closed. In the latter, unlisted and removed keys connect in a loop while a node starts.
//
// The tests in mainpath_test.go and push_test.go need only Go. All others that start nodes are long runs
// (MONIKER_LONG=1), because they need OpenSSH. Those with network namespaces also need Linux, root, ip and nft. The
// tests with a real ntfy server also need the flag -ntfy, which `.ci/run ntfy` sets.
package e2e
