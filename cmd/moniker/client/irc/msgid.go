package irc

import "strings"

// editSeparator separates the two parts of an edit's msgid. A line's msgid is normally the ID of its event. For an
// edit, the ID of the edited message is appended, so that a client can reply to the edit line on any connection.
const editSeparator = "_"

func editMsgid(event, message string) string { return event + editSeparator + message }

// eventIDFromMsgid returns the event ID in a msgid, or "" if the msgid is invalid.
func eventIDFromMsgid(msgid string) string {
	event, _, _ := strings.Cut(msgid, editSeparator)
	return formatEventID(parseEventID(event))
}

// messageIDFromMsgid returns the ID of the message that a msgid refers to, or "" if the msgid is invalid.
func messageIDFromMsgid(msgid string) string {
	if _, message, isEdit := strings.Cut(msgid, editSeparator); isEdit {
		return eventIDFromMsgid(message)
	}
	return eventIDFromMsgid(msgid)
}
