package irc

import "strings"

// The msgid of a line is the id of its event. An edit also has the id of its message, so that a client can answer the
// line of the edit on any connection.
const editSeparator = "_"

func editMsgid(event, message string) string { return event + editSeparator + message }

// eventOf returns the id of the event that a msgid names, or "".
func eventOf(msgid string) string {
	event, _, _ := strings.Cut(msgid, editSeparator)
	return idText(eventID(event))
}

// messageOf returns the id of the message that a msgid names, or "".
func messageOf(msgid string) string {
	if _, message, isEdit := strings.Cut(msgid, editSeparator); isEdit {
		return eventOf(message)
	}
	return eventOf(msgid)
}
