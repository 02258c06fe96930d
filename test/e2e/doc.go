// Package e2e tests the built program from the outside. It runs the binary as processes on
// loopback and connects with OpenSSH's client in an emulated terminal. Some tests kill nodes or
// damage their data folders. The fault_*_test.go files run nodes and clients in network namespaces
// and drop the packets between them.
//
// The package knows only the command line, the data folders and the screens of the program. All
// waits poll with a deadline. Each test ends the processes that it started, by process id. After
// each test, the logs of its nodes are searched for panics and data races.
//
// The tests of a shared demo, the test of a node's memory and the measurement of delays run first,
// one at a time. Then the tests of faults run side by side, because they mostly wait for leases and
// keepalives, and beside them the tests with a demo of their own, three at a time.
//
// The test in mainpath_test.go always runs. All others that start nodes are long runs
// (MONIKER_LONG=1), because they need OpenSSH. Those with network namespaces also need Linux, root,
// ip and nft.
package e2e
