godwitd(8)

# NAME

godwitd - the daemon of a node of a Godwit cluster

# SYNOPSIS

*godwitd* [--state DIR] [--run DIR] [--name NAME] [--listen ADDR[:PORT]] [--advertise ADDR] [--cpus F] [--memory BYTES] [--user USER] [--record FILE] [--ready-fd N] [--config FILE] [--check-config] [--show-config]

# DESCRIPTION

*godwitd* makes this machine a node: it keeps up with the other nodes, measures the load, decides which processes move where, and
answers *godwit*(1) on its control socket. It stays in the foreground and writes its log to standard error.

It starts as root to prepare its directories and sockets, and then becomes an ordinary user without any capability. What needs
privilege is done for it by *godwit-launcher*, which must run beside it; without it, no process moves. No data of moved processes
passes through the daemon: it may be stopped, upgraded and started again while they run.

# OPTIONS

*--state* DIR
	Where keys and settings are kept. Default: _/var/lib/godwit_.

*--run* DIR
	Where the sockets are. Default: _/run/godwit_.

*--name* NAME
	How this node is called. Default: the host name. A member keeps the name under which it joined.

*--listen* ADDR[:PORT]
	Where other nodes may connect. Default: all addresses, port 7117.

*--advertise* ADDR
	The address that other nodes are told. Default: what *godwit node address* was given, else the one from which this machine speaks to the others; the node follows its changes.

*--cpus* F
	Use no more than that many processors for Godwit. Default: what affinity and control groups allow.

*--memory* BYTES
	The same for memory.

*--user* USER
	The user to become. Default: _godwit_ if there is one, else _nobody_.

*--record* FILE
	Write down what the policy sees and decides, for *godwit sim --replay*. Ends by itself after 64 MiB.

*--ready-fd* N
	Write to this descriptor when the daemon answers.

*--config* FILE
	What the administrator has decided about this node; and FILE.d/NAME.conf. Default: _GODWIT_CONFIG_, else
	_/etc/godwit/godwit.conf_, which need not be there.

*--check-config*
	Look at options and files, say what is wrong with file and line, and end; exit status 1 if something is.

*--show-config*
	Write the configuration as it is in effect, with what each setting means, and end.

*--version*, *--help*
	As usual.

# SIGNALS

*SIGHUP* has the configuration file read again, as *godwit node reload* does.

*SIGTERM* ends the daemon; guests and processes that are away go on, and the next daemon finds them again.

# SYSTEMD

*godwitd.service*, *godwit-launcher.service*
	The daemon and its helpers. Both may be restarted at any time; processes that are away and guests go on.

*godwit-guests.service*
	What other nodes have on this one. Limits of this unit hold for all guests and commands together:
	*systemctl set-property godwit-guests.service CPUQuota=150% MemoryMax=8G*.

*godwit-helpers.service*
	Holds the shepherds and the other helpers, which outlive the launcher. *journalctl -u 'godwit\*'* shows the logs of all units.

*godwit-evacuate.service*
	Before the machine is shut down, restarted or put into rescue mode: guests go home, and processes of this node that are away come home,
	before sessions of users are ended. A process that does not fit at home goes to another node, or stays and is lost.

*godwit-sleep.service*
	The same before the machine is suspended or hibernated.

# FILES

_/etc/godwit/godwit.conf_
	The configuration, see *godwit.conf*(5).

_/var/lib/godwit_
	Keys, known nodes, and settings that survive a restart.

_/run/godwit_
	Sockets.

# SEE ALSO

*godwit*(1), *godwit.conf*(5), *godwit-launcher*(8)
