package rsm_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"time"

	"github.com/synodlab/synod/native/rsm"
)

type job struct {
	Name  string
	Token uint64 // the slot in which a worker took the job, or 0 while it waits
	Due   int64  // when that worker's time is up, in Unix milliseconds
}

type request struct {
	Op, Name string
	Token    uint64
	Time     int64 // Apply must not read the clock, so the sender does
}

type jobQueue struct{ jobs []job }

func (q *jobQueue) Apply(slot uint64, command []byte) []byte {
	var r request
	if json.Unmarshal(command, &r) != nil {
		return nil
	}
	named := slices.IndexFunc(q.jobs, func(j job) bool { return j.Name == r.Name })
	free := slices.IndexFunc(q.jobs, func(j job) bool { return j.Token == 0 })
	var result job
	switch {
	case r.Op == "put" && named < 0:
		q.jobs = append(q.jobs, job{Name: r.Name})
	case r.Op == "take" && free >= 0:
		q.jobs[free].Token, q.jobs[free].Due = slot, r.Time
		result = q.jobs[free]
	case r.Op == "finish" && named >= 0 && q.jobs[named].Token == r.Token:
		result = q.jobs[named]
		q.jobs = slices.Delete(q.jobs, named, named+1)
	case r.Op == "expire":
		for i := range q.jobs {
			if q.jobs[i].Due <= r.Time {
				q.jobs[i].Token = 0
			}
		}
	}
	b, _ := json.Marshal(result) // it cannot fail for these types
	return b
}

func (q *jobQueue) Snapshot() io.WriterTo {
	b, _ := json.Marshal(q.jobs)
	return bytes.NewReader(b)
}

func (q *jobQueue) Restore(r io.Reader) error {
	q.jobs = nil
	return json.NewDecoder(r).Decode(&q.jobs)
}

// send returns the job that was taken or finished. Its Token is 0 if there was none.
func send(ctx context.Context, group *rsm.Group, r request) (j job, err error) {
	b, _ := json.Marshal(r)
	if b, err = group.Do(ctx, b); err == nil {
		err = json.Unmarshal(b, &j)
	}
	return j, err
}

// expireJobs runs on every node until its group stops, but acts only on the leader.
func expireJobs(ctx context.Context, group *rsm.Group) {
	err := group.WhileLeader(ctx, func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case now := <-time.After(200 * time.Millisecond):
				r := request{Op: "expire", Time: now.UnixMilli()}
				if _, err := send(ctx, group, r); err != nil {
					return err
				}
			}
		}
	})
	log.Print("no longer expiring jobs: ", err)
}

// In this job queue, the leader takes jobs back from workers that have run out of time.
func ExampleGroup_WhileLeader() {
	dir, err := os.MkdirTemp("", "queue")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	group, err := rsm.Open(rsm.Config{Dir: dir}, new(jobQueue))
	if err != nil {
		log.Fatal(err)
	}
	defer group.Close()
	ctx := context.Background()
	go expireJobs(ctx, group)

	must := func(r request) job {
		j, err := send(ctx, group, r)
		if err != nil {
			log.Fatal(err)
		}
		return j
	}
	must(request{Op: "put", Name: "resize"})
	first, second := must(request{Op: "take", Time: time.Now().UnixMilli()}), job{}
	for ; second.Token == 0; time.Sleep(10 * time.Millisecond) {
		second = must(request{Op: "take", Time: time.Now().Add(time.Hour).UnixMilli()})
	}
	for _, j := range []job{first, second} {
		fmt.Println("finished:", must(request{Op: "finish", Name: j.Name, Token: j.Token}) == j)
	}
	// Output:
	// finished: false
	// finished: true
}
