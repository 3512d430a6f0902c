package votes

import "slices"

// ObstacleKind is a reason why no run ends with some votes.
type ObstacleKind uint8

// The kinds of obstacles, from the easiest to check.
const (
	// OutOfBounds: the question's bounds allow no such vote of the Holders.
	OutOfBounds ObstacleKind = iota
	// SharedBallot: the Holders have voted for different Values in ballot From.
	SharedBallot
	// Forced: every quorum includes one of the Holders of the consecutive ballots From to To. Every
	// higher ballot thus has one of their Values, but the Victim has not.
	Forced
	// TooManyValues: the top cannot hold all the Values.
	TooManyValues
	// Crowded: the top cannot hold both the Holders of the ballots From to To, and the other Values
	// of the higher ballots. The Unused numbers between From and To are too few to bring those in.
	Crowded
	// NoRoom: without hidden ballots, the Victim must have one of the Values, and the numbers that
	// are left for hidden ballots do not help.
	NoRoom
	// NoMatch: each combination of votes that matches the patterns has an obstacle of its own.
	NoMatch
)

// Obstacle is the reason why no run ends with some votes. Its Kind says which fields apply.
type Obstacle struct {
	Kind     ObstacleKind
	Holders  Set
	From, To int64
	Values   []string
	Victim   Vote
	Unused   int
	// Quorums lists every quorum of the Victim's ballot, if they are few and it directly follows To.
	Quorums []Forcing
}

// Forcing is a quorum, with the last votes of the members that do not vote again.
type Forcing struct {
	Quorum
	// Others are the values that it could force instead, through a vote that a member replaces later.
	Others []string
}

// maxListedQuorums is the number of majorities among five acceptors.
const maxListedQuorums = 10

// findObstacle looks for a reason against the votes that takes no search. If it finds none, it
// returns nil, and the votes are reachable if enough numbers lie between their ballots.
func (c *Cluster) findObstacle(last []Vote) *Obstacle {
	shown := shownBallots(last)
	for i := 1; i < len(shown); i++ {
		if pair := shown[i-1 : i+1]; pair[0].Ballot == pair[1].Ballot {
			return &Obstacle{
				Kind:    SharedBallot,
				Holders: holdersOf(pair),
				From:    pair[0].Ballot,
				Values:  valuesOf(pair),
			}
		}
	}

	if o := c.findForcedValues(shown); o != nil {
		return o
	}
	if values := valuesOf(shown); len(values) > c.topSize() {
		return &Obstacle{Kind: TooManyValues, Values: values}
	}
	return c.findCrowdedBallots(shown)
}

// findForcedValues looks for an obstacle of the kind Forced.
func (c *Cluster) findForcedValues(shown []shownBallot) *Obstacle {
	for v, victim := range shown {
		for to := v - 1; to >= 0; to-- {
			from := c.startOfTop(shown[:to+1])
			if from < 0 {
				break
			}
			window := shown[from : to+1]
			if c.countUnused(window, 1) > 0 || slices.Contains(valuesOf(window), victim.Value) {
				continue
			}

			o := obstacleOf(Forced, window)
			o.Values = valuesOf(window)
			o.Victim = victim.Vote
			if _, hasGap := c.nextUsable(o.To, victim.Ballot); !hasGap {
				o.Quorums = c.listQuorums(window, holdersOf(shown[v:]))
			}
			return o
		}
	}
	return nil
}

// findCrowdedBallots looks for an obstacle of the kind Crowded, among as few ballots as possible.
//
// Take the values that follow some ballots without occurring in them. Unless the unused numbers among
// those ballots suffice for all of them, one is brought in later, by a quorum that reports no vote
// from those ballots on. Take the last such quorum. It avoids the ballots' holders, and for each of
// the other values, the acceptor whose vote keeps that value alive.
func (c *Cluster) findCrowdedBallots(shown []shownBallot) *Obstacle {
	for size := 1; size < len(shown); size++ {
		for from := range len(shown) - size {
			window := shown[from : from+size]
			own := valuesOf(window)
			o := obstacleOf(Crowded, window)
			o.Values = slices.DeleteFunc(valuesOf(shown[from+size:]), func(value string) bool {
				return slices.Contains(own, value)
			})
			o.Unused = c.countUnused(window, len(o.Values))
			if o.Unused < len(o.Values) && o.Holders.Len()+len(o.Values) > c.topSize() {
				return o
			}
		}
	}
	return nil
}

// lackOfRoom explains votes that the search has found unreachable, although findObstacle has not.
func (c *Cluster) lackOfRoom(shown []shownBallot) *Obstacle {
	for v, victim := range shown {
		from := c.startOfTop(shown[:v])
		if from >= 0 && !slices.Contains(valuesOf(shown[from:v]), victim.Value) {
			o := obstacleOf(NoRoom, shown[from:v])
			o.Values = valuesOf(shown[from:v])
			o.Victim = victim.Vote
			return o
		}
	}
	panic("votes: the search has missed the run without hidden ballots")
}

func obstacleOf(kind ObstacleKind, window []shownBallot) *Obstacle {
	return &Obstacle{
		Kind:    kind,
		Holders: holdersOf(window),
		From:    window[0].Ballot,
		To:      window[len(window)-1].Ballot,
	}
}

// startOfTop returns the index of the lowest ballot whose holders are in the top after all these
// ballots, or -1 if the top is not full.
func (c *Cluster) startOfTop(shown []shownBallot) int {
	from := len(shown) - 1
	for from >= 0 && holdersOf(shown[from:]).Len() < c.topSize() {
		from--
	}
	return from
}

// countUnused counts the usable numbers between some ballots, up to a limit.
func (c *Cluster) countUnused(ballots []shownBallot, limit int) (count int) {
	for i := 1; i < len(ballots); i++ {
		number, ok := c.nextUsable(ballots[i-1].Ballot, ballots[i].Ballot)
		for ; ok && count < limit; count++ {
			number, ok = c.nextUsable(number, ballots[i].Ballot)
		}
	}
	return count
}

// listQuorums lists the quorums of the ballot that follows a window, or none if there are too many.
// The acceptors in votesLater may have voted in the window too.
func (c *Cluster) listQuorums(window []shownBallot, votesLater Set) (list []Forcing) {
	for members := range 1 << len(c.Acceptors) {
		f := Forcing{Quorum: Quorum{Members: Set(members)}}
		if f.Members.Len() != c.PromiseQuorum {
			continue
		}
		if len(list) == maxListedQuorums {
			return nil
		}

		highest := len(window) - 1
		for window[highest].holders&f.Members == 0 {
			highest--
		}
		f.Highest = window[highest].Vote
		for !(window[highest].holders & f.Members).Has(f.Reporter) {
			f.Reporter++
		}
		if f.Members&votesLater != 0 {
			f.Others = valuesOf(window[highest:])[1:]
		}
		list = append(list, f)
	}
	return list
}
