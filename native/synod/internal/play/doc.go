// Package play implements `synod play`, which runs a cluster of child processes and a page that
// controls them. On a temporary cluster, the page can also run steps, each of which injects a fault
// and measures its effect on a client.
//
// # Steps
//
// The steps "kill" and "freeze" send SIGKILL and SIGSTOP to the leader. The step "damage"
// overwrites a confirmed write in a follower's log, and "wipe" deletes its directory. A step needs
// a healthy cluster of at least three nodes, and never runs with --data-dir.
//
// During a step, a client writes keys under play/ through a node that stays up, one at a time and
// at most every 3 ms. The reported pause is the longest time between two confirmed writes, so a
// busy machine lengthens it. It is measured until another leader confirms writes, or until the
// follower has repaired itself or got its vote back through --auto-replace 5s.
//
// # Incidents
//
// When a step ends, its part of the nodes' recordings is merged in the background. Outside the
// steps, an incident begins when a process ends or restarts, a node falls silent, or the leader
// changes. It goes on until the cluster is whole again, and is merged again whenever the page asks
// for it meanwhile. A change within a minute of its end continues it.
//
// The account also has what only this process knows: when each process has exited, and what a step
// has done to its files.
//
// # Endpoints
//
// A node's own HTTP port redirects browsers to the page of `synod play`, unless --trace-values is
// given. Only that page keeps the keys and values that it shows out of everything that it saves.
//
// `synod play` accepts connections only from the local machine, but from any user there. It
// forwards a node's endpoints to node 1, and serves these itself:
//
//   - /cluster.json lists the nodes, with the fields name, trace, kv, client, control and pid. The
//     page can kill and restart only a node that has control, which holds the path nodes/N. health,
//     space and observer are those of the leader, or else of another running node. tour holds the
//     progress and the results of the steps. It and each step have the field incident, with the
//     number of their latest one.
//   - /nodes/N/trace and /nodes/N/kv are the WebSockets of node N.
//   - POST /nodes/N/stop, POST /nodes/N/restart, POST /steps/STEP and POST /reset require the
//     page's own Origin header. They return 204, or 409 with the reason for a failure. A step runs
//     in the background, and any of the other three requests ends it without a result.
//   - POST /last-minute requires that header too, and does not end a step. It returns what
//     `synod trace --last 1m` would write, as JSON with the fields trace, link, excerpt and notice.
//     The last one tells the sender what the trace holds. It returns 409 if no node has a
//     recording.
//   - POST /incidents/N is similar, and waits until that incident has been merged. It returns an
//     [Incident], 204 if there is none because a later one has replaced it, or 409.
package play
