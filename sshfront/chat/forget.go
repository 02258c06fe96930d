package chat

func forgetCommand() Command {
	return Command{
		Name: "forget", Usage: "[CODE]",
		Help: "erase yourself from this server for good: your names, keys, settings, messages and private conversations. It first shows " +
			"what would be erased, and a CODE to go on",
		Run:      forget,
		Synonyms: []string{"forgetme", "erase"},
	}
}

// forget shows what it would erase and a code, or erases the user if the line has that code.
func forget(c Call) Outcome {
	if c.Args != "" {
		return c.outcome(c.actor().Forget(c.Args))
	}
	text, question, err := c.actor().ForgetQuestion()
	if err != nil {
		return c.refused(err)
	}
	return Outcome{Answer: text, Warned: question}
}
