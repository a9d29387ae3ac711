godwit-client(1)

# NAME

godwit-client - execute a command in a Godwit cluster from a machine outside of it

# SYNOPSIS

*godwit-client* [--config FILE] [--node NODE] [--dir DIR] [--env NAME=VALUE]... [--no-stdin] [--no-tty] [--] _COMMAND_ [_ARGUMENT_...]

# DESCRIPTION

*godwit-client* connects to one node of a cluster and has the command executed there or, by way of it, on another node. The streams,
signals, terminal and exit status of the command are those of *godwit-client*. This machine needs no daemon, no root and no open port.

The node's administrator makes the key by *godwit client add* (see *godwit*(1)), which says as which user the commands are executed.
Whoever has the key can do so: store it in _~/.godwit-client_ with mode 0600.

# OPTIONS

*--config* FILE
	The key. Default: _$GODWIT_CLIENT_, else _~/.godwit-client_.

*--node* NODE
	Execute it on that node. Default: the one that has least to do.

*--dir* DIR
	Begin in that directory of the cluster. Default: the home of the user there.

*--env* NAME=VALUE
	Give the command that variable, besides those that a login sets. May be repeated.

*--no-stdin*
	The command's standard input is empty.

*--no-tty*
	No terminal there, also when there is one here.

*--version*, *--help*
	As usual.

# EXIT STATUS

The command's own. If a signal ends the command, the same one ends *godwit-client*.

*125*
	The command was not begun, the link was lost, or the output could not be written or the input read; the message says which.

*126*
	The command cannot be executed.

*127*
	There is no such command.

# SEE ALSO

*godwit*(1)
