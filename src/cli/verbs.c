/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of verbs. Promise: whatever a user can type stands here once, with its help and examples; parser, help,
 * manual page and completion are made from it. Must not: contain code.
 */
#include "parse.h"

#define END_OPTIONS {0, nullptr, nullptr, nullptr}
#define END_EXAMPLES {nullptr, nullptr}
#define OPTIONS(...)                     \
	(const struct cli_option[])      \
	{                                \
		__VA_ARGS__, END_OPTIONS \
	}
#define EXAMPLES(...)                     \
	(const struct cli_example[])      \
	{                                 \
		__VA_ARGS__, END_EXAMPLES \
	}

/* clang-format off */
#define OPT_JSON {0, "json", nullptr, "print JSON with stable field names (see docs/control-interface.md) instead of text"}
#define OPT_SANDBOX {0, "name", "NAME", "which sandbox, when there are several (default: $GODWIT_SANDBOX, else \"default\")"}

const struct cli_option cli_common_options[] = {
	{'h', "help", nullptr, "show the help of this verb"},
	{0, "at", "NODE|SOCKET", "ask that daemon: the path of a control socket, or a node of the sandbox (default: $GODWIT_SOCKET)"},
	END_OPTIONS
};

static const struct cli_verb sandbox_verbs[] = {
	{
		.name = "up", .args = "[N]", .summary = "make a cluster of N nodes (default 3) on this machine",
		.text = "Each node has its own network, process ids, host name, /run and share of processors and memory, and runs its "
			"own daemon; they are called n1, n2 and so on and see each other at 10.77.0.1, 10.77.0.2, ... Files outside /run "
			"and /dev/shm are those of this machine. Nothing touches the machine's own network. Needs root.\n\n"
			"The nodes talk as fast as this machine can, unless --network gives each one's port a speed and adds a round trip. "
			"A process then passes on the frames, which takes some of the machine's processor time.\n\n"
			"When there are enough processors, each node gets its own ones; otherwise the nodes share them, each with a "
			"limit. The command returns when all nodes see each other, or says after 15 seconds, and half a second for each node, which do not.",
		.options = OPTIONS({0, "cpus-per-node", "F", "processors of a node, e.g. 0.5 (default: 1, or an equal share)"},
			{0, "memory", "SIZE", "memory of a node, e.g. 512M or 2G (default: an equal share)"},
			{0, "network", "SPEED,TIME", "speed and round trip of the network, e.g. 1Gbit,0.3ms (default: this machine's)"},
			{0, "bare", nullptr, "start the daemons, but make no cluster of them"},
			{0, "keep", nullptr, "leave everything in place when it fails, to look at it"}, OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox up 4", "four nodes, n1 to n4"},
			{"sudo godwit sandbox up 2 --cpus-per-node 0.5 --memory 512M", "two small nodes"},
			{"sudo godwit sandbox up 2 --network 1Gbit,0.3ms", "as in an office"}),
		.run = verb_sandbox_up, .max_args = 1,
	}, {
		.name = "on", .args = "NODE COMMAND [ARGUMENT...]", .summary = "run a command on a node of the sandbox",
		.text = "The command becomes a process of that node, with the terminal, directory, environment and descriptors of the "
			"caller. The exit code is the command's; if a signal ends the command, the same signal ends this one.",
		.options = OPTIONS({'u', "user", "USER", "run it as that user"}, OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox on n1 godwit nodes", "what n1 knows of the cluster"},
			{"sudo godwit sandbox on n1 bash", "a shell on n1"},
			{"sudo godwit sandbox on -u nobody n1 godwit run sha256sum /dev/zero", "something to move"}),
		.run = verb_sandbox_on, .min_args = 2, .max_args = -1, .command = true,
	}, {
		.name = "status", .args = "", .summary = "show the nodes of the sandbox",
		.text = "STATE is up, stalled (see sandbox stall), cut (see sandbox net), starting (the daemon does not answer), or dead. "
			"The exit code is 0 when all nodes are up, 3 when one is not, 4 when there is no sandbox.",
		.options = OPTIONS(OPT_JSON, OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox status", "a line for each node"}),
		.run = verb_sandbox_status,
	}, {
		.name = "down", .args = "", .summary = "end the sandbox and remove all traces of it",
		.text = "Ends every process on every node, wherever they have moved, and removes the namespaces, control groups, mounts "
			"and files. Works also after a crash half way and with a damaged state file. It looks afterwards whether anything is "
			"left, and says so. It is no error when there is no sandbox.",
		.options = OPTIONS(OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox down", "as if it had never been"}),
		.run = verb_sandbox_down,
	}, {
		.name = "start", .args = "NODE", .summary = "start a node again that was killed",
		.text = "The node comes back with the keys and settings it had, as a machine does after a power failure.",
		.options = OPTIONS(OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox kill n3 all && sudo godwit sandbox start n3", "a power failure of n3"}),
		.run = verb_sandbox_start, .min_args = 1, .max_args = 1,
	}, {
		.name = "net", .args = "loss NODE PERCENT | cut NODE | heal NODE", .summary = "disturb the network of a node",
		.text = "loss drops that share of the packets that the node sends and of those it receives; cut pulls its cable; heal "
			"undoes both. loss needs the program nft.",
		.options = OPTIONS(OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox net loss n2 5", "one packet in twenty is lost, each way"},
			{"sudo godwit sandbox net cut n2", "n2 is gone for the others"}, {"sudo godwit sandbox net heal n2", "as before"}),
		.run = verb_sandbox_net, .min_args = 2, .max_args = 3,
	}, {
		.name = "cpu", .args = "NODE F", .summary = "change how many processors a node has",
		.text = "F is the new limit in processors, from 0.01 on. The node is no longer tied to certain processors then.",
		.options = OPTIONS(OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox cpu n3 0.05", "n3 becomes very slow"}),
		.run = verb_sandbox_cpu, .min_args = 2, .max_args = 2,
	}, {
		.name = "memory", .args = "NODE SIZE", .summary = "change how much memory a node has",
		.text = "When the node uses more than that already, the kernel takes it away from it, and may end processes there.",
		.options = OPTIONS(OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox memory n2 256M", "n2 becomes small"}),
		.run = verb_sandbox_memory, .min_args = 2, .max_args = 2,
	}, {
		.name = "stall", .args = "NODE on|off", .summary = "freeze a node, or let it go on",
		.text = "A stalled node keeps its connections but does nothing at all, like a machine that is swapping to death.",
		.options = OPTIONS(OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox stall n2 on", "n2 stands still"}, {"sudo godwit sandbox stall n2 off", "and goes on"}),
		.run = verb_sandbox_stall, .min_args = 2, .max_args = 2,
	}, {
		.name = "kill", .args = "NODE daemon|launcher|all", .summary = "kill a part of a node with SIGKILL",
		.text = "daemon and launcher are started again at once by the node; all ends the whole node, as a power failure would.",
		.options = OPTIONS(OPT_SANDBOX),
		.examples = EXAMPLES({"sudo godwit sandbox kill n1 daemon", "processes must not notice"}),
		.run = verb_sandbox_kill, .min_args = 2, .max_args = 2,
	},
	{ .name = nullptr },
};

const struct cli_verb cli_verbs[] = {
	{
		.name = "run", .group = "Programs", .args = "COMMAND [ARGUMENT...]", .summary = "start a program that the cluster may move",
		.text = "The program and all its children may be moved to other nodes and back while they run; what they see stays as it is "
			"here: process id, files, terminal, directory. As long as it is here, it costs nothing.\n\n"
			"The command replaces godwit, so it is a direct child of the caller and the exit code is its own; 125 means that godwit "
			"itself failed, 126 that the command cannot be executed, 127 that there is none. Without a daemon the command simply "
			"runs here, and godwit says so once.\n\n"
			"Start as many as you like. A job waits while no node has the memory for it, and goes to one that has; godwit ps and godwit why show for what "
			"it waits, and Ctrl-C ends the wait. Its size is that of its largest process in earlier runs, unless --memory says it. Users take turns. "
			"A job that no node is large enough for is refused with 125. An interactive shell never waits for memory, nor does a job with --node, --home or --pin, unless you ask.\n\n"
			"When a host fails, a line on the terminal says within 15 s that it is silent. A program that is safe, as godwit ps shows, goes back to "
			"its checkpoint; see godwit checkpoint. Another is lost when its patience has ended, and whoever reads its pipes or sockets is killed or gets an error. With --retry the command is then begun "
			"again from its start, in the same directory, at most N times; one that fails by itself is "
			"not, nor one for which godwit has got SIGINT, SIGQUIT, SIGTERM or SIGHUP. A command also begins again if one of its descendants was lost, whatever its own exit code. What is left of a try is killed before the next. "
			"godwit stays, as the parent of the command, and passes signals on; the command gets one twice that is sent to its whole "
			"process group. The exit code is that of the last try, but 137 instead of 0 if that try has had a loss.\n\n"
			"Before another try, inherited files get back their position. What the lost try has written to one by > moves to FILE.lost-XXXXXX, which is "
			"removed if the last try writes the same. Otherwise it stays, and the exit code is 74 instead of 0, unless the file is also standard error. "
			"The command does not begin again after it has written to a pipe or socket, to a file by >> or by an append of its own, or to a file that others may have written to. "
			"With --repeat-output it does, and standard output and error are left as they are; that suits a command that resumes by itself. "
			"Output to a terminal or the journal always repeats. The command also "
			"does not begin again if it would get only a part of its input: if a pipe or terminal has been read from, or if it has inherited a socket "
			"as input. Files that it opens by itself are left as they are. Without --repeat-output, it does not begin again if a lost try has appended to one, or if they could not all be watched. A try is ended before it adds to a file that a lost one may have extended. godwit exits with 74 if no later try has touched one that was half written.\n\n"
			"With --report, godwit stays as the command's parent, too, and prints the report to standard error. godwit log shows it again.\n\n"
			"Tools count the processors of this machine only. --wide sets the variables by which make, GNU parallel, ctest and others choose their "
			"number of processes to what godwit nproc prints. --mpi sets those that let the ranks of MPI talk by sockets, so that they can move; godwit "
			"does that by itself for an mpirun with more ranks than this machine has processors. It says what it has set, and keeps your own values. "
			"An administrator can add variables in /etc/godwit/variables.conf.\n\n"
			"Only the command itself goes to the node of --node, so put a wrapper first: timeout 1h godwit run --node n2 ./simulate. A godwit run "
			"within the command begins a family of its own, which no option of the outer one covers.",
		.options = OPTIONS({'n', "node", "NODE", "start, and move to that node as soon as it runs"},
			{0, "home", nullptr, "start at home, whatever the load; it may be moved later"},
			{0, "pin", nullptr, "never move it or its children automatically"},
			{0, "memory", "SIZE", "it will need that much on one node, as 2G (default: what it took before)"},
			{0, "queue", nullptr, "also wait for a free processor"},
			{0, "cpus", "N", "as --queue, for N free processors on one node"},
			{0, "now", nullptr, "never wait, even if memory is short"},
			{0, "treat", "HOW", "treat it and its children as cpu or io (see godwit treat)"},
			{0, "patience", "TIME", "when it is away and the network gone, wait so long, as 2h (default: the node's setting, 5m)"},
			{0, "checkpoints", "PERCENT", "checkpoints may take so much of its time; 0: none (default: the node's setting, 2%)"},
			{0, "repeat-output", nullptr, "stay safe although standard output or error goes into a pipe or a file that others read, and let --retry keep that output; lines may repeat"},
			{0, "spill", nullptr, "it may fit on no node: compute on the largest other one, with cold pages elsewhere; a slow rescue"},
			{0, "report", nullptr, "at the end, say where it has computed, what stayed here and why, and what to try next"},
			{0, "wide", nullptr, "tell common tools to start as many processes as the cluster has processors"},
			{0, "mpi", nullptr, "let the ranks move that the command starts, as a script around mpirun does"},
			{0, "retry", "N", "begin it again, at most N times, when it was lost with its host"}),
		.examples = EXAMPLES({"godwit run ./simulate input", "moves to where there is room, and so do its children"},
			{"godwit run --wide parallel gzip ::: a.log b.log", "as many at once as the cluster has processors"},
			{"godwit run --queue --memory 2G ./simulate input", "when a processor and that much memory are free"},
			{"godwit run --retry 3 ./simulate input", "also when a machine is switched off"},
			{"godwit run --node n2 ./simulate input", "compute on n2; files and host name stay those of this machine (see exec)"}),
		.run = verb_run, .min_args = 1, .max_args = -1, .command = true,
	}, {
		.name = "auto", .args = "[on|off|default]", .summary = "let all your programs move, without godwit run",
		.text = "After on, each of your processes on this node may move once it has computed for five seconds, however it was started: "
			"by a shell, tmux, cron, ssh, a user service or Jupyter. Shells, editors, desktops and servers stay, and so does what spends a third "
			"of its time in the kernel. A process that rests for a minute comes home again.\n\n"
			"After off, those that are away come home, as far as they fit. default follows the administrator's setting, auto in [programs]. "
			"Your choice lasts until you change it. Without a word, it says how things stand.\n\n"
			"A process that is away is lost if its host dies, unless it has a checkpoint. Use godwit pin for one that must stay, and godwit run for jobs that are short, or may have to wait for memory.",
		.options = OPTIONS(OPT_JSON),
		.examples = EXAMPLES({"godwit auto on", "once on each machine that you work on"}, {"godwit auto", "is it on?"}),
		.run = verb_auto, .max_args = 1,
	}, {
		.name = "adopt", .args = "PID...", .summary = "let the cluster move a program that runs already",
		.text = "The process and its descendants, present and future, become a family, as if godwit run had started it. Nothing is "
			"stopped or restarted. A descendant that godwit run has started keeps its own family.",
		.examples = EXAMPLES({"godwit adopt 4711", "a job that was started without godwit run"},
			{"godwit adopt $$", "all that this shell starts from now on"}),
		.run = verb_adopt, .min_args = 1, .max_args = -1,
	}, {
		.name = "exec", .args = "COMMAND [ARGUMENT...]", .summary = "execute a command on another node",
		.text = "The command is started over there, as the same user, in the same directory, with this environment, umask, limits and "
			"niceness; its input and output, signals and the terminal are those of this command. If Godwit chooses the node, the command has this node's files, or else runs here. On a node that --node names it opens that node's files: the "
			"directory must be shared by the nodes, and that is checked, unless --dir names another one, --own-dir lets it use this one over "
			"the network, or the command does not look at it, as uname or date. Input that it does not read is left to the next command. Nothing is migrated.\n\n"
			"Without --node or --from the least loaded node of the cluster is taken; when that is this one, the command simply runs here. "
			"The exit code is the command's own; if a signal ends it, the same signal ends this command. 125 means that godwit failed, or "
			"that the link was lost, 126 that the command cannot be executed, 127 that there is none. If this command "
			"is killed, so is the other, with all that it has started.",
		.options = OPTIONS({'n', "node", "NODE", "on that node"},
			{0, "from", "NODE,NODE...", "on the least loaded of these"},
			{0, "best", nullptr, "on the least loaded of all, which is the default"},
			{0, "dir", "DIR", "begin in that directory of the node, which need not be shared, instead of this one"},
			{0, "own-dir", nullptr, "where the named node does not share this directory, use it over the network"},
			{0, "or-local", nullptr, "run it here, and say so, when it cannot be begun there"},
			{0, "no-stdin", nullptr, "read nothing here: its standard input is empty"},
			{0, "no-tty", nullptr, "no terminal there, also when there is one here"},
			{0, "time", nullptr, "when it has ended, print where it ran, how long, and what it used"},
			{0, "clear-env", nullptr, "pass on no variables of the environment but those of --env"},
			{0, "env", "NAME,NAME...", "variables that --clear-env leaves"}),
		.examples = EXAMPLES({"godwit exec make -C src", "on the node that has least to do"},
			{"godwit exec --node n2 uname -n", "on n2"},
			{"godwit exec --from n2,n3 --or-local gcc -c big.c", "on one of them, else here"}),
		.run = verb_exec, .min_args = 1, .max_args = -1, .command = true,
	}, {
		.name = "make", .args = "[ARGUMENT OF MAKE...]", .summary = "build with make, the recipes spread over the nodes",
		.text = "GNU make runs here, unmodified. Compilers, linkers and archivers of its recipes are started on the node that has most to "
			"spare, where they see this node's compilers, headers and other files. Whatever else a recipe does, it does here, where its result "
			"cannot change, and the summary says so. How many run at once follows from what is free on the nodes; "
			"-j of yours is an upper bound. A command that fails because of its node is run again elsewhere, and said so.\n\n"
			"The first argument that is none of the options below begins those of make. The exit code is make's. See "
			"docs/cluster-make.md.",
		.options = OPTIONS({0, "local", "PATTERN", "commands that match this pattern of a shell run here; may be repeated"},
			{0, "remote", "PATTERN", "commands that match may run elsewhere, whatever they do; may be repeated"},
			{0, "report", "FILE", "write a page (HTML) that shows which command ran when and where"},
			{0, "tool", "PROGRAM", "that program instead of make: another GNU make, or ninja"},
			{0, "sync", nullptr, "ask the file server instead of caches; the default in a directory on NFS, SMB or FUSE"},
			{0, "no-stdin", nullptr, "the build has no standard input; without that, a command that has one which it shares runs here"},
			{0, "quiet", nullptr, "no summary"}),
		.examples = EXAMPLES({"godwit make", "as make -j with all nodes"},
			{"godwit make --local '*install*' --report build.html all check", "with a page about it"},
			{"godwit make --tool ninja -C build", "ninja instead of make"}),
		.run = verb_make, .min_args = 0, .max_args = -1, .command = true, .foreign = true,
	}, {
		.name = "cc", .args = "[ARGUMENT OF THE COMPILER...]", .summary = "compile on another node: CC=\"godwit cc\"",
		.text = "Executes the compiler of GODWIT_CC (default: cc) with these arguments: with -c or -S on the node that has least to do, "
			"otherwise here. It sees this node's compiler, headers and other files. When the node fails, it is compiled "
			"here, and said so. For builds whose tool is neither make nor ninja, where godwit make would do more.",
		.examples = EXAMPLES({"godwit cc -c big.c", "as cc -c, on the node that has least to do"},
			{"GODWIT_CC=clang godwit cc -c big.c", "with another compiler"}),
		.run = verb_cc, .min_args = 0, .max_args = -1, .command = true, .foreign = true,
	}, {
		.name = "recipe", .args = "SOCKET FILE ARGUMENT...", .summary = "one command of godwit make",
		.text = "godwit make has make start this.",
		.run = verb_recipe, .min_args = 3, .max_args = -1, .command = true, .foreign = true, .hidden = true,
	}, {
		.name = "migrate", .args = "PID NODE|home|best|disk", .summary = "move a running process now",
		.text = "Waits until the process runs at its new place and prints how long it stood still, how long it all took and how "
			"many bytes travelled. Any process of yours may be moved, also one that was not started by godwit run. Whatever fails, the "
			"process goes on where it was, and the message says why.\n\n"
			"disk freezes it in a file at home. It has no memory then, and waits until it is moved again or gets a signal that it handles.\n\n"
			"On its host, root sends a guest home by the number that godwit ps there shows; it is not sent there again automatically for an hour.",
		.options = OPTIONS({'n', "dry-run", nullptr, "move nothing; say whether it could move, every objection, and the expected cost"}, OPT_JSON),
		.examples = EXAMPLES({"godwit migrate 4711 n2", "to n2"}, {"godwit migrate 4711 home", "back to where it was started"},
			{"godwit migrate --dry-run 4711 best", "what would happen"}),
		.run = verb_migrate, .min_args = 2, .max_args = 2,
	}, {
		.name = "checkpoint", .args = "PID", .summary = "protect a process against the death of its host now",
		.text = "A process that is away gets checkpoints by itself, in at most 2% of its time. This takes one now, whatever it costs; the process "
			"stands still meanwhile. It is then safe: if its host or the network is lost, it goes back to the checkpoint, and ends as if nothing "
			"had happened. That holds until it does what home cannot take back, such as writing to a pipe. godwit why names the cause.",
		.options = OPTIONS(OPT_JSON),
		.examples = EXAMPLES({"godwit checkpoint 4711", "before somebody works on its host"}),
		.run = verb_checkpoint, .min_args = 1, .max_args = 1,
	}, {
		.name = "ps", .args = "", .summary = "list the processes that matter to Godwit on this node",
		.text = "NODE is where a process computes, HOME where it was started. STATE is home, moving, away (it computes elsewhere), frozen (on disk) or "
			"guest (it came from elsewhere). CPU is in processors, MOVES counts its moves, CALLS/s the system calls that go "
			"home, REASON the word for what keeps it home or brought it home last; godwit why PID has the sentence. "
			"A process that is away is SAFE if it would survive the death of its host; where the output is no terminal, REASON says safe instead.",
		.options = OPTIONS({'a', "all", nullptr, "also processes that are moved only by hand; with --cluster: of all users"},
			{'c', "cluster", nullptr, "your processes on all nodes, wherever they were started"},
			{0, "ended", nullptr, "those that have ended or were lost instead: when, how, and what they used"}, OPT_JSON),
		.examples = EXAMPLES({"godwit ps", "what moves"}, {"godwit ps --cluster", "all that is yours"},
			{"godwit ps --ended", "what has become of the others"}, {"godwit ps --all --json", "everything, for a script"}),
		.run = verb_ps,
	}, {
		.name = "top", .args = "", .summary = "watch your programs and the nodes, and move them",
		.text = "The first lines answer: is my work running, could it be faster, what just happened. Below are the nodes, each with what "
			"programs want of its processors, and your processes: where each is and why. Arrows choose one; m moves it, ? shows "
			"all keys. From 100 columns and 30 rows on, each node also has a bar of its memory and a graph of its load. Into a pipe it prints the same once.",
		.options = OPTIONS({'a', "all", nullptr, "the processes of all users"}, {'1', "once", nullptr, "print it once, as text"},
			{0, "plain", nullptr, "lines instead of a screen, for screen readers (also with GODWIT_PLAIN=1 or TERM=dumb)"},
			{0, "still", nullptr, "nothing flies from node to node"}, OPT_JSON),
		.examples = EXAMPLES({"godwit top", "the whole cluster"}, {"godwit top --once", "the same as text, once"}),
		.run = verb_top,
	}, {
		.name = "where", .args = "PID", .summary = "say on which node a process computes",
		.text = "Prints the name of the node, and nothing else.",
		.options = OPTIONS(OPT_JSON),
		.examples = EXAMPLES({"godwit where 4711", "for instance: n2"}),
		.run = verb_where, .min_args = 1, .max_args = 1,
	}, {
		.name = "why", .args = "PID", .summary = "say in words what keeps a process where it is",
		.text = "Lists everything that keeps the process from moving, and which system calls it makes over the network; of one that has "
			"ended, what became of it. A guest is named by "
			"its process id at home, as godwit ps shows it; what is known of it is known there, and the answer says where that is. The "
			"exit code is 0 for a process that exists, and 3 for one that has ended.",
		.options = OPTIONS(OPT_JSON),
		.examples = EXAMPLES({"godwit why 4711", "what must change before it can move"}),
		.run = verb_why, .min_args = 1, .max_args = 1,
	}, {
		.name = "log", .args = "[PID]", .summary = "tell what has happened to your processes",
		.text = "A line for each time that one was begun by godwit run, moved, was refused by a node, came home, lost writes, ended, or was lost with its "
			"host, the newest last. root sees those of all users. A node knows the processes that were started on it. "
			"If godwitd stops, --follow waits up to a minute for the next one, and goes on.",
		.options = OPTIONS({'f', "follow", nullptr, "go on with what happens, until an interrupt"},
			{0, "since", "TIME", "only what is not older than that, as 30m, 2h or 1d"},
			{0, "last", "N", "at most so many events (default: 1000)"}, OPT_JSON),
		.examples = EXAMPLES({"godwit log --since 2h", "while you were away"}, {"godwit log 4711", "the way of one process"},
			{"godwit log --follow", "as it happens"}),
		.run = verb_log, .max_args = 1,
	}, {
		.name = "pin", .args = "PID...", .summary = "do not move these processes automatically",
		.text = "A pinned process stays where it is now; by hand (godwit migrate) it still moves. Children that it creates from "
			"then on are pinned too; those that it has are not.",
		.options = nullptr, .examples = EXAMPLES({"godwit pin 4711", "stay"}),
		.run = verb_pin, .min_args = 1, .max_args = -1,
	}, {
		.name = "unpin", .args = "PID...", .summary = "let pinned processes move again",
		.text = "The opposite of godwit pin.",
		.options = nullptr, .examples = EXAMPLES({"godwit unpin 4711", "go where there is room"}),
		.run = verb_unpin, .min_args = 1, .max_args = -1,
	}, {
		.name = "treat", .args = "auto|cpu|io|alone PID...", .summary = "say what kind of process it is",
		.text = "By itself (auto) the balancer weighs the system calls that a process sends home, as it measures them. cpu: they do not "
			"count, it goes where the processors are. io: its place is at home; it is called home when it is away, and only leaves "
			"when memory is short. alone: as godwit pin. A process may say it of itself, and children that it creates from then on "
			"begin with it.",
		.options = nullptr, .examples = EXAMPLES({"godwit treat cpu 4711", "its calls will soon end"},
			{"godwit treat io $$", "this shell and its children stay near their files; godwit run begins with auto again"}),
		.run = verb_treat, .min_args = 2, .max_args = -1,
	}, {
		.name = "trace", .args = "PID", .summary = "show the system calls of a process, and where they are served",
		.text = "One line for each call as it is made, until the process ends or comes home or the command is interrupted. The last word "
			"says where it was served. home: it made a trip, and took that long there. kept: the host answered from what it "
			"keeps, or passes it on later. direct: the host used a file of its own. Small reads and writes in a row share a "
			"line. Calls on memory, futexes and clocks are not shown. Lines are dropped if godwitd cannot keep up.",
		.options = OPTIONS(OPT_JSON, {'a', "all", nullptr, "with --json: also the calls that make no trip"}),
		.examples = EXAMPLES({"godwit trace 4711", "what makes it slow when it is away"}),
		.run = verb_trace, .min_args = 1, .max_args = 1,
	}, {
		.name = "status", .group = "Nodes", .args = "", .summary = "say how things stand: this node, the others, your programs",
		.text = "A few lines for people, with what to type next. godwit without a verb prints the same. Scripts ask godwit nodes --json "
			"and godwit ps --json.",
		.examples = EXAMPLES({"godwit status", "or just godwit"}),
		.run = verb_status,
	}, {
		.name = "web", .args = "", .summary = "show the cluster as a page in a browser, and move processes there",
		.text = "Prints an address for a browser on this machine. It serves once, so that nobody else can use it; the page stays open until "
			"^C. What the page does, it does as the user who started this command. docs/monitoring.md shows how to see it from another machine.",
		.options = OPTIONS({0, "port", "N", "TCP port on 127.0.0.1, from 1024 on (default: any that is free)"}),
		.examples = EXAMPLES({"godwit web", "prints an address: open it"}, {"godwit web --port 7118", "a port that ssh -L can name"}),
		.run = verb_web,
	}, {
		.name = "nodes", .args = "", .summary = "list the nodes of the cluster",
		.text = "STATE is up, sends only (no connection can be opened to it, so that it gets no programs from here, but its own can go away), unknown (not heard "
			"of yet), dead (silent), unreachable, version, key, leaving, or single (no cluster); a flag behind it says that the node keeps its "
			"processes (stay) or takes no guests (blocked). SPEED 10000 is the standard machine. LOAD is how many programs have or want a "
			"processor: with more than CPUS some wait. AGE says how old the figures are.",
		.options = OPTIONS(OPT_JSON),
		.examples = EXAMPLES({"godwit nodes", "who is there and how busy"}),
		.run = verb_nodes,
	}, {
		.name = "nproc", .args = "", .summary = "print how many processors your programs can get",
		.text = "Those of this machine, and of each node that would take your processes, however busy it is. --json names the nodes that "
			"do not count, and why. Without a daemon it prints those of this machine, and says so.",
		.options = OPTIONS(OPT_JSON),
		.examples = EXAMPLES({"godwit nproc", "as the width for xargs -P or mpirun -n"}),
		.run = verb_nproc,
	}, {
		.name = "node", .args = "stay|nostay|block|unblock|expel|drain|undrain|sleep|hold|wake|reload [NODE] | address [ADDRESS|auto] | meet ADDRESS[:PORT] | forget NODE | renew-key", .summary = "say what a node gives and takes",
		.text = "stay: processes of this node are not moved away automatically. nostay: they are. block: no guests are taken. unblock: they are. "
			"expel: block, and send home the guests that are here. drain: take the node out of service: guests leave, its own processes "
			"come home, none goes or comes. undrain, unblock or the machine's next start end that. sleep, wake: the same around a suspension; "
			"systemd and NetworkManager give these orders by themselves. hold: guests that are left stand still until the machine has slept, "
			"for 30 s at most; else they may keep it awake. reload: the node's configuration file is read "
			"again. Only root may; all settings but sleep and hold survive a restart of godwitd. Without NODE, "
			"this node is meant; another node of the cluster is told by this node's daemon.\n\n"
			"address: where the others reach this node; with ADDRESS it is changed. Without one, or after auto, the node follows the addresses "
			"that the machine gets. meet: when all nodes have got other addresses while they were apart, say where any other one is now.\n\n"
			"forget: NODE is dead or stolen. Its key is worth nothing from then on, on all nodes, also on those that hear of it later; its processes and "
			"guests end as when a node is lost. It comes back by a new token only.\n\n"
			"renew-key: this node gets a new key, and the old one counts no more. Processes that are away, guests and commands go on.\n\n"
			"When drain --wait is done, the machine can be switched off; else it says what is left, and why. Nothing comes home that does not fit there: it goes to another node, or stays, and drain --wait fails. A shutdown by systemd does it by itself.",
		.options = OPTIONS({0, "wait", nullptr, "drain, expel: return when nothing is left, and tell meanwhile what is"},
			{0, "timeout", "TIME", "--wait: for at most this long, as 90s or 10m (default: 1m)"}, OPT_JSON),
		.examples = EXAMPLES({"sudo godwit node expel", "I need my machine for myself"}, {"sudo godwit node unblock", "guests are welcome again"},
			{"sudo godwit node drain --wait && sudo reboot", "nobody loses anything"}),
		.run = verb_node, .min_args = 1, .max_args = 2,
	}, {
		.name = "metrics", .args = "", .summary = "print the figures of this node for Prometheus",
		.text = "The text format of Prometheus. The setting metrics of [node] has the daemon serve the same by HTTP; docs/monitoring.md "
			"lists them.",
		.examples = EXAMPLES({"godwit metrics", "what the textfile collector of node-exporter takes, too"}),
		.run = verb_metrics,
	}, {
		.name = "doctor", .args = "", .summary = "look for what is wrong or missing, and say how to mend it",
		.text = "Checks kernel features, limits, clock, keys, the launcher and the way to each node. Each line is ok, warn (something is slower or "
			"not available) or fail, with the mending command below it. The exit code is 0 unless a check fails.",
		.options = OPTIONS(OPT_JSON),
		.examples = EXAMPLES({"godwit doctor", "before you ask anybody"}),
		.run = verb_doctor,
	}, {
		.name = "enrol", .group = "Membership", .args = "[USER@]MACHINE...", .summary = "install Godwit on other machines, and join them to this one",
		.text = "For each machine in turn, it logs in by ssh, installs the package by sudo, joins the cluster, and runs godwit doctor there. If this node "
			"is in no cluster yet, it makes one. Run it as the user whose ssh reaches the machines; it calls sudo here, too. Each machine gets a "
			"token of its own, in a file, which is withdrawn afterwards.\n\n"
			"It can be repeated: a member stays one, and gets the package if its own is older. The last lines name each machine that has failed, "
			"and why; the exit code is then 1. Ports, keys and jump hosts come from your ssh configuration.",
		.options = OPTIONS({0, "package", "FILE", "that .deb or .rpm (default: the deb that is installed here)"}),
		.examples = EXAMPLES({"godwit enrol m2 m3 m4", "a cluster of four"},
			{"godwit enrol --package godwit.rpm root@m5", "a machine with Fedora"}),
		.run = verb_enrol, .min_args = 1, .max_args = -1,
	}, {
		.name = "init", .args = "", .summary = "make this node the first one of a new cluster",
		.text = "Makes the keys of the cluster and of this node. Then make a token for the further nodes with godwit token. When the machine gets another "
			"address later, the others hear of it by themselves.",
		.options = OPTIONS({0, "name", "NAME", "how the node is called: letters, digits and ._-, but not home or best (default: the host name)"},
			{0, "address", "ADDRESS", "where the others reach it: an address or a name (default: the machine's first address)"},
			{0, "port", "PORT", "TCP port (default: 7117)"}, OPT_JSON),
		.examples = EXAMPLES({"sudo godwit init", "a cluster of one"}),
		.run = verb_init,
	}, {
		.name = "token", .args = "[-]", .summary = "make a token with which other nodes may join",
		.text = "Prints one line. It serves one node, once, within three hours, unless the options say otherwise. It is a secret: who holds it can become a node.",
		.options = OPTIONS({0, "uses", "N", "it serves so many nodes (default: 1)"},
			{0, "for", "TIME", "it serves for so long, as 30m or 2d (default: 3h; at most 30d)"},
			{0, "withdraw", nullptr, "end all tokens that this node has made; with -, the one on standard input"}, OPT_JSON),
		.examples = EXAMPLES({"sudo godwit token | ssh root@other godwit join -", "without showing it to anybody"},
			{"sudo godwit token --uses 4 --for 2h", "the same line for four machines"},
			{"sudo godwit token --withdraw", "when all have joined, or somebody may have seen it"}),
		.run = verb_token, .max_args = 1,
	}, {
		.name = "join", .args = "[-|TOKEN]", .summary = "join the cluster that made the token",
		.text = "Asks for the token, or reads it from standard input. As an argument, it would show in the shell's history, in the log of sudo, and in ps.",
		.options = OPTIONS({0, "name", "NAME", "how this node is called, as for init (default: the host name)"},
			{0, "address", "ADDRESS", "where the others reach it: an address or a name (default: that by which it reaches the cluster)"},
			{0, "port", "PORT", "TCP port (default: 7117)"}, OPT_JSON),
		.examples = EXAMPLES({"sudo godwit join -", "paste the token, and become a node"}, {"sudo godwit join - < token", "the same from a file"}),
		.run = verb_join, .max_args = 1,
	}, {
		.name = "client", .args = "add|list|remove [CLIENT]", .summary = "let machines outside of the cluster execute commands",
		.text = "add prints one line, a secret, with which godwit-client on another machine has commands executed through this node, always "
			"as the user of --user. list shows who has one. remove revokes it: it is refused from then on, and what it runs is "
			"ended. Only root may. See docs/remote-execution.md.",
		.options = OPTIONS({0, "user", "USER", "add: as whom the commands are executed"},
			{0, "expires", "TIME", "add: refuse it after that time, as 12h or 30d (default: never)"},
			{0, "name", "TEXT", "add: a name for list"}, OPT_JSON),
		.examples = EXAMPLES({"sudo godwit client add --user anna --expires 30d >key", "a key for Anna's laptop"},
			{"sudo godwit client remove 1f0c3a5be2d47c88", "that one no more"}),
		.run = verb_client, .min_args = 1, .max_args = 2,
	}, {
		.name = "leave", .args = "", .summary = "leave the cluster and forget its keys",
		.text = "Brings home what is away and sends home the guests first. Refused while something could not be brought home; may be repeated.",
		.options = nullptr, .examples = EXAMPLES({"sudo godwit leave", "a machine on its own again"}),
		.run = verb_leave,
	}, {
		.name = "sandbox", .group = "Trying it out", .args = "VERB", .summary = "a whole cluster on this one machine",
		.text = "For trying, teaching and testing. Needs root, but no configuration and no other machine.",
		.options = nullptr, .examples = EXAMPLES({"sudo godwit sandbox up 4", "four nodes in a few seconds"},
			{"sudo godwit sandbox on n1 godwit nodes", "look at them"}, {"sudo godwit sandbox down", "nothing is left"}),
		.sub = sandbox_verbs,
	}, {
		.name = "sandbox-init", .args = "", .summary = "the first process of a node of the sandbox", .text = "Started by godwit sandbox up only.",
		.options = OPTIONS({0, "node", "NODE", "name"}, {0, "dir", "DIR", "directory of the node"},
			{0, "programs", "DIR", "where godwitd is"}, {0, "cpus", "F", "processors, where the kernel sets no limit"},
			{0, "bytes", "SIZE", "memory, where the kernel sets no limit"}),
		.run = verb_sandbox_init, .hidden = true,
	}, {
		.name = "sim", .args = "FILE", .summary = "simulate a cluster: thousands of nodes in virtual time",
		.text = "Each simulated node decides by the same code as the daemon. FILE says what the cluster is like and what work arrives "
			"(docs/simulator.md tells how; docs/scenarios has examples). Prints a table with a column for each strategy; the "
			"same file and seed give the same table.",
		.options = OPTIONS({0, "strategy", "NAMES", "strategies with commas between them: none, round-robin, least-loaded, policy-place, policy-move, policy, economic, one-machine (default: all)"},
			{0, "seed", "N", "of all luck (default: as the file says)"},
			{0, "set", "SETTINGS", "change keys of the file, e.g. policy.window=32,network.loss_percent=5"},
			{0, "compare", nullptr, "all strategies on many scenarios drawn from the ranges in FILE"},
			{0, "scenarios", "N", "how many scenarios --compare draws (default: as the file says)"},
			{0, "replay", nullptr, "FILE is a recording of godwitd --record: see that the policy decides the same again"},
			{0, "rewrite", "PATH", "instead of comparing: write there the recorded events with what this version decides"},
			{0, "csv", "PATH", "write the results there, too, a line for each strategy"},
			{0, "plot", "PATH", "draw two plots there, as SVG"}, OPT_JSON),
		.examples = EXAMPLES({"godwit sim burst.sim", "what the policy makes of that work, and what others would"},
			{"godwit sim --strategy policy --seed 7 --set policy.residence_ms=10000 burst.sim", "with another parameter"},
			{"godwit sim --compare compare.sim --scenarios 300", "on many random clusters"},
			{"godwit sim --replay /tmp/n1.rec", "would this version have decided the same?"}),
		.run = verb_sim, .min_args = 1, .max_args = 1,
	}, {
		.name = "help", .group = "Help", .args = "[VERB...]", .summary = "explain a verb, or list all",
		.text = "godwit VERB --help shows the same.",
		.options = nullptr, .examples = EXAMPLES({"godwit help migrate", "the help of migrate"}, {"godwit help sandbox net", "of a verb of the second level"}),
		.run = verb_help, .max_args = 2,
	}, {
		.name = "complete", .args = "SHELL WORD...", .summary = "what may be typed next",
		.text = "The completions of the shells ask this.",
		.run = verb_complete, .min_args = 2, .max_args = -1, .command = true, .foreign = true, .hidden = true,
	}, {
		.name = "version", .args = "", .summary = "print the version",
		.text = "godwit --version does the same.",
		.options = nullptr, .examples = EXAMPLES({"godwit version", "one line"}),
		.run = verb_version,
	},
	{ .name = nullptr },
};
/* clang-format on */
