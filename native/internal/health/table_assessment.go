package health

// Limits of an assessment, and upgrades.
var (
	NoAnswer = define(Kind{
		Name:     "no_answer",
		Severity: Note,
		Scope:    OfAssessment,
		Fails:    Dependable,
		What:     "up, but unreachable from here",
		Do:       "check the firewall and its --advertise-client; until it answers, it counts as a failure",
	})
	ClustersDiffer = define(Kind{
		Name:     "clusters_differ",
		Severity: Warning,
		Scope:    OfAssessment,
		What:     "the endpoints belong to different clusters",
		Do:       "run `synod status --endpoint ADDRESS` for each, and give your commands and clients the endpoints of only one cluster",
	})
	EndpointUnused = define(Kind{
		Name:     "endpoint_unused",
		Severity: Note,
		Scope:    OfAssessment,
		What:     "an endpoint leads to no member",
		Do:       "check that node, or remove it from your endpoints",
	})
	NoDetails = define(Kind{
		Name:     "no_details",
		Severity: Note,
		Scope:    OfAssessment,
		Fails:    Dependable,
		What:     "its health is unknown from here, so it counts as a failure",
		Do:       "run `synod status` with its address in --endpoint",
	})
	VersionsDiffer = define(Kind{
		Name:     "versions_differ",
		Severity: Note,
		Scope:    OfAssessment,
		What:     "the nodes run different versions",
		Do:       "finish the upgrade",
	})
)
