godwit(1)

# NAME

godwit - several machines work as one: run, move and watch programs

# SYNOPSIS

*godwit* [--at NODE|SOCKET] _VERB_ [_OPTION_...] [_ARGUMENT_...]

# DESCRIPTION

The machines of a cluster, its nodes, share their processors and memory. A program that you start with *godwit run* may move to another
node and back while it runs, and you can move any other process of yours by hand. It keeps its process id, files, terminal, sockets,
children and clocks.

The _home_ of a process is the node where it was started, and never changes. Its _host_ is the node where it computes now. A process that
has left home is _away_, and is a _guest_ on its host. A process that may not leave home is _confined_; *godwit why* gives the reason.

*godwit* talks to the node's daemon, *godwitd*(8), over a socket. It prints data on standard output, and everything else on standard error.

# COMMON OPTIONS

@COMMON@
@VERBS@
# EXIT STATUS

@EXITS@
*godwit run* and *godwit sandbox on* end with the exit status of the command.

# ENVIRONMENT

*GODWIT_SOCKET*
	The control socket to use, or a node of the sandbox, as with *--at*.

*GODWIT_RUN*
	The runtime directory; its _control.sock_ is used. Default: _/run/godwit_.

*GODWIT_SANDBOX*
	The name of the sandbox to work on.

*GODWIT_LIBEXEC*
	Where *godwit sandbox up* looks for the other programs.

*NO_COLOR*
	Turns colours off, if it is set and not empty.

# FILES

_/run/godwit/control.sock_
	The control socket of the daemon.

_/run/godwit-sandbox_
	Records and logs of sandboxes.

# SEE ALSO

*godwitd*(8), *godwit.conf*(5), *godwit-client*(1)
