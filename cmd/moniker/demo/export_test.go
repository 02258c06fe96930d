package demo

// Exported for the tests in package demo_test.
const RoleVariable = roleVariable

var (
	RunFakeNode  = runFakeNode
	RunChildDemo = runChildDemo
)
