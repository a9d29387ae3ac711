godwit-client(1)

# NAME

godwit-client - run a command in a Godwit cluster from a machine outside it

# SYNOPSIS

*godwit-client* [--config FILE] [--node NODE] [--dir DIR] [--env NAME=VALUE]... [--no-stdin] [--no-tty] [--] _COMMAND_ [_ARGUMENT_...]

# DESCRIPTION

*godwit-client* connects to one node of a cluster, which runs the command or passes it to another node. The command uses the client's
streams and terminal, and gets its signals. This machine needs no daemon, no root and no open port.

The node's administrator makes a key with *godwit client add* (see *godwit*(1)). Anyone who has the key can run commands as the user that it
names, so store it in _~/.godwit-client_ with mode 0600. The client refuses a key file that other users can read. Lines that start with *#*
are comments.

# OPTIONS

*--config* FILE
	The file with the key. Default: _$GODWIT_CLIENT_, or else _~/.godwit-client_.

*--node* NODE
	Run the command on that node. Default: the best node, as *godwit exec* chooses it.

*--dir* DIR
	Start in that directory of the cluster. Default: the user's home directory there.

*--env* NAME=VALUE
	Give the command that variable. May be repeated.

*--no-stdin*
	Give the command an empty standard input.

*--no-tty*
	Give the command no terminal, even if the client has one.

*--version*, *--help*
	Print the version or the usage.

# THE COMMAND'S ENVIRONMENT

The command gets *HOME*, *USER*, *LOGNAME*, *SHELL*, *PATH* (_/usr/local/bin:/usr/bin:/bin_), the client's *TERM*, and the variables of *--env*.
Its umask is 022, its niceness is 0, and its limits are those of the node's services.

If standard input and output are terminals, the command gets a terminal of the same size. That terminal has the default settings, so it
echoes even after a local *stty -echo*. Under *su -c* or *setsid*, the client does not read a terminal, because it is not its controlling
one; use *su --pty*.

# INPUT AND OUTPUT

The client starts to read its input once the command has started. It reads up to 768 KiB ahead, or twice that through a second node, and
does not give back what the command leaves unread.

The client outlives its command until the output is written. If nobody reads the output, one signal ends the command, and a second one ends
the client.

Background processes that keep the command's output open make the client wait. During that wait, INT, TERM, HUP or QUIT ends the client and
those processes. If the link is lost then, the client says so and returns the command's exit status. If the command ran on a second node
and that node fails then, the output ends without a message.

On a terminal, background processes are ended once the command has ended and they have been silent for 0.1 s. *--no-tty* avoids that.

# SIGNALS

The client forwards INT, TERM, HUP, QUIT, USR1, USR2, ALRM, TSTP and CONT. A signal from the terminal goes to the command's process group,
and any other to the command alone.

When a signal stops the command, the client stops too, and only TCP watches the connection meanwhile. When the client ends, the command and
all its descendants end too. That takes 12 s if the client's machine vanishes or the client gets SIGSTOP.

# WINDOWS

_tools/build-windows-client_ in the sources builds a self-contained 64-bit program. It uses OpenSSL, because Windows' own TLS library has no
pre-shared keys. It needs clang 22. Only a build by GCC was tested, under Wine 8 and without its console mode; none has run on real Windows. The client has been
built only for Linux and Windows.

The Windows client differs in these ways:

- It reads the key from _%USERPROFILE%\\.godwit-client_, and does not check the file's permissions.
- It forwards ^C and ^Break as SIGINT, and has no other signals. If a signal kills the command, the exit status is 128 plus its number.
- It takes any error in writing the output, such as a full disk, for a reader that has gone, and does not report it.
- It sends arguments as UTF-8 on Windows 10, version 1903, and newer. An older Windows sends them in its code page, and replaces other characters by *?*.
- It does not forward changes of the window size.
- Its reader sees the end of the output only when the client ends.
- It immediately continues a command that a signal has stopped.

# EXIT STATUS

The exit status is the command's own. If a signal ends the command, the same signal ends *godwit-client*.

*125*
	The command did not start, the link was lost, or the client could not write its output or read its input; the message says which.

*126*
	The command cannot be executed.

*127*
	The command was not found.

# SEE ALSO

*godwit*(1)
