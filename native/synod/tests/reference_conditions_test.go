package tests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/health"
)

const conditionsIntroduction = `# Conditions

These names appear in ~synod status~, in ~/cluster.json~ and in the metric ~synod_condition~. The
metric lacks those marked with †, which no node reports about itself. A real report adds details,
and adapts the remedy to the state of the cluster.

[The flight recorder](diagnostics.md#the-flight-recorder) notes when a condition begins and ends,
unless it is marked with † or ‡. A trace shows those with ‡ as a start, a pause or a change of the voters.

~synod status~ exits with 1 for any condition but a note. The column "Effects" lists the
[health checks](../monitoring.md#health-checks) that fail at the reporting node, and these effects:

- *gRPC:* the gRPC health service reports ~NOT_SERVING~.
- *Redirects:* the node [turns clients away](../availability.md#when-a-node-turns-clients-away)
  within seconds, unless it still serves them.
- *Error:* it is among the errors of etcd's ~Status~ call, and the ~Troubles~ of package ~node~.
- *rsm:* it is among the ~Troubles~ of package ~rsm~.
- *Cannot lead:* package ~rsm~ does not report the node as the leader.
- *Failure:* the affected node counts as failed when you ask
  [whether you can stop another](../monitoring.md#before-you-stop-a-node).

To *start a node empty*, %s.
To *replace its disk*, do that, and run %s.
After [a take-over](../replica.md#when-the-old-site-returns),
~rival~, ~stopped_by_rival~ and ~wrong_cluster~ have other remedies.
To *free space in the store*, %s.

| Name | Severity | Effects | Message | Remedy |
|---|---|---|---|---|
`

func TestReferenceListsEveryCondition(t *testing.T) {
	testenv.Generator(t)
	// Many remedies include these steps, which the page gives only once.
	replaceDisk := strings.TrimPrefix(health.LostRecords.New().Do, "stop it, ")
	startEmpty, command, found := strings.Cut(replaceDisk, ", and run ")
	require.True(t, found, replaceDisk)
	freeSpace, prevent, found := strings.Cut(health.StoreNearlyFull.New().Do, ". ")
	require.True(t, found, freeSpace)
	shorten := strings.NewReplacer(
		replaceDisk, "*replace its disk*",
		startEmpty, "*start it empty*",
		"stop it, "+replaceDisk, "stop it, and *replace its disk*",
		freeSpace, "*Free space in the store*",
		". "+prevent, "",
	)
	text := fmt.Sprintf(strings.ReplaceAll(conditionsIntroduction, "~", "`"),
		startEmpty, command, freeSpace+". "+prevent)
	sentence := func(s string) string { return strings.ToUpper(s[:1]) + s[1:] + "." }
	firstWithRemedy := map[string]string{}
	for _, k := range health.Table {
		name, effects := "`"+string(k.Name)+"`", []string{}
		if k.Scope == health.OfAssessment {
			name, k.Fails = name+" †", k.Fails&health.Dependable
		} else if !k.IsRecorded() {
			name += " ‡"
		}
		for _, e := range []struct {
			checks health.Check
			name   string
		}{
			{health.Healthz, "`/healthz`"}, {health.NotStalled, "`/livez`"},
			{health.Readyz, "`/readyz`"},
			{health.NoAlarm | health.Reads | health.Connections, "`/health`"},
			{health.GRPC, "gRPC"}, {health.Unimpaired | health.Writes, "redirects"},
			{health.Untroubled, "error"}, {health.Untroubled | health.UntroubledRSM, "rsm"},
			{health.Leads, "cannot lead"}, {health.Dependable, "failure"},
		} {
			if k.Fails&e.checks != 0 {
				effects = append(effects, e.name)
			}
		}
		remedy := sentence(shorten.Replace(k.Do))
		// A short remedy is easier to read again than to look up.
		if first, repeated := firstWithRemedy[remedy]; repeated && len(remedy) > 80 {
			remedy = "As for `" + first + "`."
		} else {
			firstWithRemedy[remedy] = string(k.Name)
		}
		text += tableRow(name, string(k.Severity), strings.Join(effects, ", "), sentence(k.What),
			remedy)
	}
	checkReference(t, "conditions.md", text)
}
