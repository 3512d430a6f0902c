// Package job runs a command so that neither it nor its descendants outlive a deadline or the
// calling process, even if that process is stopped or killed.
//
// On Unix, the command's parent is a guard, which is a second copy of this program. The guard reads
// orders from a socket, and kills all its descendants when that socket closes or the deadline passes.
// All three processes stay in the caller's process group, so a terminal treats them as one command,
// but the guard keeps running after Ctrl-Z. It finds its descendants by their parents, because
// programs such as timeout start groups of their own.
//
// On Linux, the guard adopts orphans, so none can escape. On macOS, it looks for new descendants
// periodically, and misses one that is orphaned in between. Windows has job objects for all this.
//
// # Limits
//
//   - If the caller and the guard, which is called lock-guard, are killed at once, the command's
//     children can survive.
//   - Neither of them can stop the processes of another user.
//   - On macOS, SIGSTOP for the whole process group stops the guard too.
//   - On Windows, all processes end without a warning, including daemons.
//   - The command inherits that SIGHUP or SIGINT is ignored, as under nohup, but not that SIGQUIT
//     or SIGPIPE is.
//
// # Processes that are left behind
//
// Once the command has ended, its remaining descendants get SIGTERM after 1 s, and SIGKILL 5 s
// later. A daemon with its own session, as after setsid, keeps running.
package job
