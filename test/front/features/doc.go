// Package features tests features that span several packages of the front end, through an SSH server:
//
//	call_*_test.go         what a caller learns about whom the call alerts, also after a move and in focus mode
//	exact_text_test.go     pasted commands and output reach each reader as they were sent
//	guests_test.go         users without a key
//	handover_test.go       a change of shift in a room that has a bot
//	newcomers_test.go      habits from IRC and from other terminals, and reserved nicknames
//	offline_user_test.go   messages to users who are offline
//	open_room_test.go      commands that read an open room without joining it
//	own_roll_test.go       the roll that a terminal prints after its user's call
//	read_position_test.go  when read positions advance, and how they reach other sessions
//	roll_coming_test.go    how the roll lists users who have tapped the button on their phone
//	roll_random_test.go    the roll call, compared with roll_model_test.go after the actions of roll_scenario_test.go
//	roll_storm_test.go     the roll of a bot's calls
//	scheduling_test.go     which work waits for the scheduler
//	search_test.go         /search and the search command
//	tap_test.go            how the interfaces show a tap, and that it marks nothing as read
//
// The test of the roll call names its seed, and RAPID_SEED selects those of its long run. The other tests are fixed
// scenarios. Repeat them to look for a failure that depends on timing:
//
//	go test ./test/front/features -race -cpu 1 -count 20
package features
