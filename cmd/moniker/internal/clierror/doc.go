// Package clierror builds usage errors, and attaches an exit status and a hint to the errors that a node returns.
package clierror
