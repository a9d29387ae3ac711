godwitd(8)

# NAME

godwitd, godwit-keys, godwit-courier, godwit-metrics - the daemon of a node of a Godwit cluster, and its parts

# SYNOPSIS

*godwitd* [--state DIR] [--run DIR] [--name NAME] [--listen ADDR[:PORT]] [--advertise ADDR] [--cpus F] [--memory BYTES] [--user USER] [--record FILE] [--ready-fd N] [--config FILE] [--check-config] [--show-config]

# DESCRIPTION

*godwitd* makes this machine a node: it stays in touch with the other nodes, measures the load, decides which processes move where, and
answers *godwit*(1) on its control socket. It stays in the foreground and writes its log to standard error.

It starts as root to prepare its directories and sockets, and then becomes an ordinary user without any capability. *godwit-launcher*(8)
does the privileged work for it, so no process moves unless that runs too. No data of moved processes passes through the daemon, and you
can stop and restart it while they run.

Its child *godwit-keys* stays root, holds the private keys, and starts a *godwit-courier* when a node joins. *godwit-metrics* serves the
metrics by HTTP. They end with the daemon.

# OPTIONS

*--state* DIR
	Where keys and settings are kept. Default: _/var/lib/godwit_.

*--run* DIR
	Where the sockets are. Default: _/run/godwit_.

*--name* NAME
	The node's name. Default: the host name. A member keeps the name under which it joined, and warns if this one differs.

*--listen* ADDR[:PORT]
	Where other nodes may connect. Default: all addresses, port 7117.

*--advertise* ADDR
	The address at which other nodes reach this machine. Default: the one set by *godwit node address*, or else the one from which this
	machine connects to the others, kept up to date as it changes.

*--cpus* F
	Offer at most this many processors to the cluster. Default: what affinity and control groups allow.

*--memory* BYTES
	Offer at most this much memory.

*--user* USER
	The user to become. Default: _godwit_ if there is one, else _nobody_.

*--record* FILE
	Record what the policy sees and decides, for *godwit sim --replay*. The recording ends after 64 MiB.

*--ready-fd* N
	Write to this descriptor once the daemon is ready for requests.

*--config* FILE
	Read the configuration from FILE and FILE.d/NAME.conf. Default: _$GODWIT_CONFIG_, or else
	_/etc/godwit/godwit.conf_, which is optional.

*--check-config*
	Check the options and files, report each error with its file and line, and exit. The exit status is 1 if there is an error.

*--show-config*
	Print the configuration in effect, with the meaning of each setting, and exit.

*--version*, *--help*
	Print the version or the usage.

# SIGNALS

*SIGHUP* reloads the configuration, as *godwit node reload* does.

*SIGTERM* ends the daemon; guests and processes that are away go on, and the next daemon finds them again.

# SYSTEMD

*godwitd.service*, *godwit-launcher.service*
	The daemon and its helpers. Both may be restarted at any time; processes that are away and guests go on.

*godwit-guests.service*
	Starts with the launcher, and holds the control group of what other nodes run here. Its limits apply to all guests and commands together:
	*systemctl set-property godwit-guests.service CPUQuota=150% MemoryMax=8G*.

*godwit-helpers.service*
	Starts with the launcher, and holds the shepherds and the other helpers, which outlive the launcher. *journalctl -u 'godwit\*'* shows the logs of all units.

*godwit-evacuate.service*
	Starts with *godwitd*, and acts only when the machine shuts down, restarts or enters rescue mode. It sends guests home and brings this
	node's processes home before user sessions end. A process that does not fit at home goes to another node, or stays and is lost.

*godwit-sleep.service*
	Does the same before the machine suspends or hibernates; *sleep.target* wants it.

# FILES

_/etc/godwit/godwit.conf_
	The configuration, see *godwit.conf*(5).

_/var/lib/godwit_
	Keys, known nodes, settings that survive a restart, the _history_, the loads of the last day (_day.json_), and what is known of programs (_programs.json_). It belongs to the
	daemon's user, with mode 0700, and the private keys in it to root.

_/run/godwit_
	The sockets: _control.sock_ for all users, and _helper.sock_, _exec.sock_ and _launcher.sock_ for Godwit's own programs.

# SEE ALSO

*godwit*(1), *godwit.conf*(5), *godwit-launcher*(8)
