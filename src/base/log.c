/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Log lines on standard error; see log.h. */
#include "log.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <syslog.h>
#include <time.h>

#include "clock.h"
#include "text.h"

static const char *const level_names[] = {"error", "warning", "info", "debug"};

static const int priorities[] = {LOG_ERR, LOG_WARNING, LOG_INFO, LOG_DEBUG}; /* syslog(3) */

static struct {
	const char *name;
	enum log_level level;
	bool journal; /* it keeps time and priority of each line */
	bool known; /* and this process by its name and number */
} state = {"godwit", LOG_INFO_, false, false};

/* Is standard error still what systemd has connected with its journal? systemd.exec(5), JOURNAL_STREAM */
static bool to_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	uint64_t dev, ino;
	struct stat st;

	return stream && sscanf(stream, "%" SCNu64 ":%" SCNu64, &dev, &ino) == 2 && fstat(STDERR_FILENO, &st) == 0 &&
	       st.st_dev == dev && st.st_ino == ino;
}

void log_open(const char *name, enum log_level level)
{
	const char *wanted = getenv("GODWIT_LOG"), *unit = getenv("SYSTEMD_EXEC_PID");

	state.journal = to_journal();
	state.known = unit && strtol(unit, nullptr, 10) == getpid(); /* helpers write to the stream of their unit */
	state.name = name;
	state.level = level;
	for (unsigned i = 0; wanted && i < ARRAY_SIZE(level_names); i++) {
		if (strncmp(level_names[i], wanted, 4) == 0)
			state.level = (enum log_level)i;
	}
}

/* What stands before the text: as much as whoever keeps the line does not know. */
static size_t begin_line(char *line, size_t cap, enum log_level level)
{
	struct timespec ts;
	struct tm tm;
	size_t n;

	if (state.journal && state.known)
		return (size_t)snprintf(line, cap, "<%d>", priorities[level]);
	if (state.journal)
		return (size_t)snprintf(line, cap, "<%d>%s[%d]: ", priorities[level], state.name, getpid());
	(void)clock_gettime(CLOCK_REALTIME, &ts);
	(void)gmtime_r(&ts.tv_sec, &tm);
	n = strftime(line, cap, "%Y-%m-%dT%H:%M:%S", &tm);
	return n + (size_t)snprintf(line + n, cap - n, ".%03ldZ %s[%d] %s: ", ts.tv_nsec / 1000000, state.name,
				    getpid(), level_names[level]);
}

void log_line(enum log_level level, const char *fmt, ...)
{
	char line[1024];
	size_t n;
	va_list ap;

	if (level > state.level)
		return;
	n = begin_line(line, sizeof(line), level);
	va_start(ap, fmt);
	n += (size_t)vsnprintf(line + n, sizeof(line) - n - 1, fmt, ap);
	va_end(ap);
	if (n > sizeof(line) - 2)
		n = sizeof(line) - 2;
	/* A text that came from elsewhere must not be able to forge a line, or command a terminal. */
	line[n] = '\0';
	text_defuse(line);
	line[n++] = '\n';
	(void)!write(STDERR_FILENO, line, n);
}

bool log_place_may(struct log_place *p)
{
	uint64_t now = clock_mono_ns();

	if (now >= p->until_ns) {
		if (p->left_out)
			log_line(LOG_WARN_, "%u lines like the next one were left out", p->left_out);
		*p = (struct log_place){.until_ns = now + LOG_SOME_NS};
	}
	if (p->lines == LOG_SOME_LINES) {
		p->left_out++;
		return false;
	}
	p->lines++;
	return true;
}
