// Package clierror builds usage errors, and gives the errors of a node their exit status and hint.
package clierror
