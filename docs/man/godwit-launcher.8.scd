godwit-launcher(8)

# NAME

godwit-launcher, godwit-shepherd, godwit-agent, godwit-execd, godwit-executor, godwit-files, godwit-gate, godwit-watcher, godwit-opener, godwit-hook - the helpers of a Godwit node

# SYNOPSIS

*godwit-launcher* [--run DIR] [--user USER] [--exec nobody|users|all] [--tree DIR]

# DESCRIPTION

*godwit-launcher* is the only program of Godwit that keeps all of root's rights. It starts the other helpers when *godwitd*(8) asks, and accepts requests from
the daemon's user alone. You never start these helpers by hand:

*godwit-shepherd*
	serves the system calls of a process that computes on another node, at its home.

*godwit-agent*
	looks after such a process on the node where it computes.

*godwit-execd*, *godwit-executor*
	are the two ends of *godwit exec*.

*godwit-files*
	shows the files of all nodes, and the state of the cluster as files. If it is killed, its child *godwit-locks* kills the processes that hold locks on those files.

*godwit-gate*
	makes a program that writes a file wait until other nodes have stopped reading their copies.

*godwit-watcher*
	keeps a user's *godwit run --retry* from repeating what its command appends to files.

*godwit-opener*
	opens files of shared file systems, and temporary files, for a guest, as the guest's user.

*godwit-hook*
	calls the program that _[history] run_ of the configuration names, when a process has ended; see *godwit.conf*(5).

The helpers outlive the launcher, so you can stop and restart it while processes are away or guests are here.

# OPTIONS

*--run* DIR
	Where the sockets are. Default: _$GODWIT_RUN_, else _/run/godwit_.

*--user* USER
	The user as whom *godwitd* runs. Default: _godwit_ if there is one, else _nobody_.

*--exec* WHO
	The users whose commands other nodes may run here with *godwit exec*: *nobody*, *users* (the default) or *all*.
	Root and the other system accounts count as *users* only if _/etc/godwit/exec.allow_ names them, one per line. The same rule applies to
	_/mfs_ and to direct files.

*--tree* DIR
	Where *godwit-files* shows the files of all nodes; the launcher's unit passes _/mfs_. Without this option, *godwit-files* is not started.
	It needs _/dev/fuse_.

*--version*, *--help*
	Print the version or the usage.

# SEE ALSO

*godwit*(1), *godwitd*(8)
