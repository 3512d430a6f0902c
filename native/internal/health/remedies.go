package health

// These are parts of several remedies.
const (
	// Without --join, a node that once founded its cluster alone would found another.
	startEmpty = "move its data directory away on its machine, start it again (with --join and all nodes in --peers, unless its folder has a record in state/; in package rsm, with Config.Join and Config.Peers)"
	rejoin     = startEmpty + ", and run `synod member replace NODE` on the administrator's machine"
	// The majority is not always right, because a reverted disk breaks the protocol's assumptions.
	replaceWrongState = "stop it, " + rejoin + ". Keep its old directory, because that may hold writes that the others lack"
	// The usual list of endpoints would name nodes of both clusters.
	saveWrites  = "save its writes with `synod backup FILE --allow-stale --endpoint ITS_ADDRESS`"
	changeSides = startEmpty + ", and give it a vote with `synod member add`, or with `synod member replace` if it is listed as a voter"
	quorumFirst = "keep its directory, and first solve the other problems, because the membership cannot change without a leader"
	renew       = "on the administrator's machine, run `synod cert renew`, and copy the files that it names"
	rescue      = "`synod restore --survivor DIR --data-dir NEW_DIR` (on that node's machine)"
	setMinimum  = ". To compact automatically near the quota, set --auto-compaction-minimum to 10m on all nodes, as in each machine's synod.yaml"
	// A node does not know the quotas of its peers, so only an assessment can tell.
	askOtherVoters = "run `synod status`, because another voter may be able to make space. If that warns too, "
	freeStore      = "see what uses the space with `synod du`, and drop the history with `synod ctl " +
		"compact REVISION`, using the revision in `synod status` (make a backup first if you " +
		"may need `synod revert`); if that is not enough, raise " +
		"--quota-backend-bytes on all nodes, or delete keys in small steps and compact after each"
)

const restoreOrAccept = "deploy code that restores the value that the log names, such as the code that wrote the snapshot. " +
	"If the loss is intended, as when a deploy removes one field and adds another, run the same code on all nodes, and call `Group.AcceptState` on one. " +
	"If `Restore` empties the value on purpose, also leave it out of `Snapshot`"

const rollBack = "roll back the code of your machine for package rsm, which loses nothing, and put the change behind a new version. " +
	"To keep the new results, as after the rollback of a faulty deploy that had reached two of three nodes, " +
	"run the same code on all nodes, and call `Group.AcceptState` on one"
