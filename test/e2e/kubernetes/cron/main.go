// Command cron answers as CronJobs would: for each line {"schedule", "zone", "after"} of its input it prints the next
// three starts, or an error for a schedule that the library refuses.
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"time"

	"github.com/robfig/cron/v3"
)

type question struct {
	Schedule string    `json:"schedule"`
	Zone     string    `json:"zone"`
	After    time.Time `json:"after"`
}

type answer struct {
	Error string      `json:"error,omitempty"`
	Next  []time.Time `json:"next,omitempty"`
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var asked question
		if err := in.Decode(&asked); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		if err := out.Encode(ask(asked)); err != nil {
			log.Fatal(err)
		}
	}
}

func ask(asked question) answer {
	// The API server checks the schedule alone; the controller puts the time zone before it.
	if _, err := cron.ParseStandard(asked.Schedule); err != nil {
		return answer{Error: err.Error()}
	}
	schedule, err := cron.ParseStandard("TZ=" + asked.Zone + " " + asked.Schedule)
	if err != nil {
		return answer{Error: err.Error()}
	}
	found := answer{}
	for at := asked.After; len(found.Next) < 3; {
		// The zero time means that there is none.
		if at = schedule.Next(at); at.IsZero() {
			break
		}
		found.Next = append(found.Next, at.UTC())
	}
	return found
}
