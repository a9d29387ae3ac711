/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Page scanning by PAGEMAP_SCAN or /proc/PID/pagemap: Documentation/admin-guide/mm/pagemap.rst of the kernel. */
#include "pages.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "../base/file.h"

/* The headers of Debian 12 are older than the call; the names carry an underscore for the day they are not. */
struct pm_scan_arg_ {
	uint64_t size, flags, start, end, walk_end, vec, vec_len, max_pages;
	uint64_t category_inverted, category_mask, category_anyof_mask, return_mask;
};
struct page_region_ {
	uint64_t start, end, categories;
};
#define PAGEMAP_SCAN_ _IOWR('f', 16, struct pm_scan_arg_)
#define WP_MATCHING_ (1 << 0)
#define CHECK_WPASYNC_ (1 << 1)
#define PAGE_IS_WRITTEN_ (1 << 1)
#define PAGE_IS_FILE_ (1 << 2)
#define PAGE_IS_PRESENT_ (1 << 3)
#define PAGE_IS_SWAPPED_ (1 << 4)
#define PAGE_IS_PFNZERO_ (1 << 5)
#define PAGE_IS_GUARD_ (1 << 8)

#define PM_PRESENT (1ULL << 63)
#define PM_SWAPPED (1ULL << 62)
#define PM_FILE (1ULL << 61)
#define PM_EXCLUSIVE (1ULL << 56)

#define REGIONS 512
#define AT_ONCE 65536 /* pages that are looked at by one call of pages_next(), where that needs reading */

static struct pm_scan_arg_ scan_for(uint64_t start, uint64_t end)
{
	return (struct pm_scan_arg_){
	    .size = sizeof(struct pm_scan_arg_),
	    .start = start,
	    .end = end,
	    .category_inverted = PAGE_IS_FILE_ | PAGE_IS_PFNZERO_ | PAGE_IS_GUARD_,
	    .category_mask = PAGE_IS_FILE_ | PAGE_IS_PFNZERO_ | PAGE_IS_GUARD_,
	    .category_anyof_mask = PAGE_IS_PRESENT_ | PAGE_IS_SWAPPED_,
	    .return_mask = PAGE_IS_PRESENT_,
	};
}

/* To tell a file's page from others the kernel looks at each page itself, which takes most of a scan's time. */
static struct pm_scan_arg_ scan_anonymous(uint64_t start, uint64_t end)
{
	struct pm_scan_arg_ arg = scan_for(start, end);

	arg.category_inverted &= ~(uint64_t)PAGE_IS_FILE_;
	arg.category_mask &= ~(uint64_t)PAGE_IS_FILE_;
	return arg;
}

/* Linux before 6.15 does not know of guards, and refuses the word. Those of 6.13 and 6.14 then look swapped. */
static int scan(int fd, struct pm_scan_arg_ *arg)
{
	static bool knows_no_guards;
	int n = knows_no_guards ? -1 : ioctl(fd, PAGEMAP_SCAN_, arg);

	if (n >= 0 || (!knows_no_guards && errno != EINVAL))
		return n;
	arg->category_inverted &= ~(uint64_t)PAGE_IS_GUARD_;
	arg->category_mask &= ~(uint64_t)PAGE_IS_GUARD_;
	n = ioctl(fd, PAGEMAP_SCAN_, arg);
	knows_no_guards = knows_no_guards || n >= 0;
	return n;
}

/* fn or sort is called for each run. */
static int scan_ioctl(int fd, struct pm_scan_arg_ arg, pages_fn fn, pages_sort_fn sort, void *ctx)
{
	struct page_region_ regions[REGIONS];

	arg.vec = (uintptr_t)regions;
	arg.vec_len = REGIONS;
	while (arg.start < arg.end) {
		int n = scan(fd, &arg);

		if (n < 0)
			return -errno;
		for (int i = 0; i < n; i++) {
			uint64_t pages = (regions[i].end - regions[i].start) / IMAGE_PAGE;
			int r = fn ? fn(ctx, regions[i].start, pages)
				   : sort(ctx, regions[i].start, pages, regions[i].categories & PAGE_IS_WRITTEN_);

			if (r < 0)
				return r;
		}
		if (arg.walk_end <= arg.start)
			return -EIO;
		arg.start = arg.walk_end;
	}
	return 0;
}

/* See pages_next(). */
static int first_run(int fd, struct pm_scan_arg_ arg, uint64_t max, uint64_t *ret_at, uint64_t *ret_pages)
{
	struct page_region_ region;
	int n;

	arg.vec = (uintptr_t)&region;
	arg.vec_len = 1;
	arg.max_pages = max;
	n = scan(fd, &arg);
	if (n < 0)
		return -errno;
	*ret_at = n ? region.start : arg.end;
	*ret_pages = n ? (region.end - region.start) / IMAGE_PAGE : 0;
	return 0;
}

/* of_file: PM_FILE or 0. */
static int scan_entries(int fd, uint64_t start, uint64_t end, uint64_t of_file, pages_fn fn, void *ctx)
{
	uint64_t entries[512], run = 0, a = start;

	while (a < end) {
		size_t want = (end - a) / IMAGE_PAGE;
		ssize_t n = pread(fd, entries, (want < 512 ? want : 512) * 8, (off_t)(a / IMAGE_PAGE * 8));

		if (n <= 0)
			return n < 0 ? -errno : -EIO;
		for (ssize_t i = 0; i < n / 8; i++, a += IMAGE_PAGE) {
			if ((entries[i] & (PM_PRESENT | PM_SWAPPED)) && (entries[i] & PM_FILE) == of_file) {
				run++;
				continue;
			}
			if (run) {
				int r = fn(ctx, a - run * IMAGE_PAGE, run);

				if (r < 0)
					return r;
			}
			run = 0;
		}
	}
	return run ? fn(ctx, end - run * IMAGE_PAGE, run) : 0;
}

static int scan_file(int fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx)
{
	return scan_entries(fd, start, end, 0, fn, ctx);
}

int pages_clean(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx)
{
	return scan_entries(pagemap_fd, start, end, PM_FILE, fn, ctx);
}

int pages_open(pid_t pid)
{
	return proc_open(pid, "pagemap");
}

bool pages_can_skip(int pagemap_fd)
{
	struct pm_scan_arg_ nothing = {.size = sizeof(nothing)};

	return ioctl(pagemap_fd, PAGEMAP_SCAN_, &nothing) >= 0 || errno != ENOTTY;
}

int pages_scan(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx)
{
	int r = scan_ioctl(pagemap_fd, scan_for(start, end), fn, nullptr, ctx);

	return r == -ENOTTY || r == -EINVAL ? scan_file(pagemap_fd, start, end, fn, ctx) : r;
}

int pages_changed(int pagemap_fd, uint64_t start, uint64_t end, bool written_only, pages_fn fn, void *ctx)
{
	struct pm_scan_arg_ arg = scan_for(start, end);
	int r;

	arg.category_inverted &= ~(uint64_t)PAGE_IS_PFNZERO_;
	arg.category_mask &= ~(uint64_t)PAGE_IS_PFNZERO_;
	if (written_only)
		arg.category_mask |= PAGE_IS_WRITTEN_;
	r = scan_ioctl(pagemap_fd, arg, fn, nullptr, ctx);
	if (r == -ENOTTY || r == -EINVAL)
		return written_only ? r : scan_file(pagemap_fd, start, end, fn, ctx);
	return r;
}

int pages_each(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx)
{
	int r = scan_ioctl(pagemap_fd, scan_anonymous(start, end), fn, nullptr, ctx);

	return r == -ENOTTY || r == -EINVAL ? scan_file(pagemap_fd, start, end, fn, ctx) : r;
}

int pages_written(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx)
{
	struct pm_scan_arg_ arg = scan_anonymous(start, end);

	arg.category_mask |= PAGE_IS_WRITTEN_;
	return scan_ioctl(pagemap_fd, arg, fn, nullptr, ctx);
}

struct next {
	uint64_t at, pages, max;
};

/* The first run only. */
static int note_next(void *ctx, uint64_t addr, uint64_t pages)
{
	struct next *n = ctx;

	n->at = addr;
	n->pages = pages < n->max ? pages : n->max;
	return -ECANCELED;
}

int pages_next(int pagemap_fd, uint64_t start, uint64_t end, uint64_t max, uint64_t *ret_at, uint64_t *ret_pages)
{
	uint64_t part = end - start < AT_ONCE * IMAGE_PAGE ? end : start + AT_ONCE * IMAGE_PAGE;
	struct next found = {.at = part, .max = max};
	int r = first_run(pagemap_fd, scan_anonymous(start, end), max, ret_at, ret_pages);

	if (r != -ENOTTY && r != -EINVAL)
		return r;
	r = scan_file(pagemap_fd, start, part, note_next, &found);
	*ret_at = found.at;
	*ret_pages = found.pages;
	return r == -ECANCELED ? 0 : r;
}

int pages_take(int pagemap_fd, uint64_t start, uint64_t end, uint64_t max, bool all, uint64_t *ret_at,
	       uint64_t *ret_pages)
{
	struct pm_scan_arg_ arg = scan_anonymous(start, end);
	uint64_t at, pages;
	int r;

	if (!all)
		arg.category_mask |= PAGE_IS_WRITTEN_;
	r = first_run(pagemap_fd, arg, max, ret_at, ret_pages);
	if (r < 0 || !*ret_pages)
		return r;
	/* A call that also protects them may do so and fail later in the range, and nobody would know. What is not
	 * tracked here fails, too, and goes on counting as written. Without room for a result, the kernel would also
	 * protect a page that has been dropped meanwhile, which would then seem to be there. */
	arg = scan_anonymous(*ret_at, *ret_at + *ret_pages * IMAGE_PAGE);
	arg.flags = WP_MATCHING_;
	(void)!first_run(pagemap_fd, arg, *ret_pages, &at, &pages);
	return 0;
}

int pages_sort(int pagemap_fd, uint64_t start, uint64_t end, pages_sort_fn fn, void *ctx)
{
	struct pm_scan_arg_ arg = scan_anonymous(start, end);

	arg.flags = CHECK_WPASYNC_;
	arg.return_mask = PAGE_IS_WRITTEN_;
	return scan_ioctl(pagemap_fd, arg, nullptr, fn, ctx);
}

/* Of these categories and no other condition. */
static int scan_of(int fd, uint64_t start, uint64_t end, uint64_t categories, pages_fn fn, void *ctx)
{
	struct pm_scan_arg_ arg = {.size = sizeof(arg), .start = start, .end = end, .category_anyof_mask = categories};

	arg.return_mask = categories;
	return scan_ioctl(fd, arg, fn, nullptr, ctx);
}

int pages_guards(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx)
{
	int r = scan_of(pagemap_fd, start, end, PAGE_IS_GUARD_, fn, ctx);

	return r == -EINVAL ? -EOPNOTSUPP : r;
}

int pages_swapped(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx)
{
	return scan_of(pagemap_fd, start, end, PAGE_IS_SWAPPED_, fn, ctx);
}

static int entry_has(int pagemap_fd, uint64_t addr, uint64_t bits)
{
	uint64_t entry;

	if (pread(pagemap_fd, &entry, sizeof(entry), (off_t)(addr / IMAGE_PAGE * 8)) != sizeof(entry))
		return errno ? -errno : -EIO;
	return (entry & bits) != 0;
}

int pages_present(int pagemap_fd, uint64_t addr)
{
	return entry_has(pagemap_fd, addr, PM_PRESENT | PM_SWAPPED);
}

int pages_resident(int pagemap_fd, uint64_t addr)
{
	return entry_has(pagemap_fd, addr, PM_PRESENT);
}

bool pages_any_shared(int pagemap_fd, uint64_t addr, uint64_t pages)
{
	uint64_t entries[PAGES_HUGE];

	while (pages) {
		size_t want = pages < ARRAY_SIZE(entries) ? pages : ARRAY_SIZE(entries);

		if (pread(pagemap_fd, entries, want * 8, (off_t)(addr / IMAGE_PAGE * 8)) != (ssize_t)want * 8)
			return false;
		for (size_t i = 0; i < want; i++) {
			if ((entries[i] & (PM_PRESENT | PM_FILE | PM_EXCLUSIVE)) == PM_PRESENT)
				return true;
		}
		addr += want * IMAGE_PAGE;
		pages -= want;
	}
	return false;
}

unsigned pages_own(int pagemap_fd, uint64_t addr)
{
	uint64_t entries[PAGES_HUGE];
	unsigned n = 0;

	if (pread(pagemap_fd, entries, sizeof(entries), (off_t)(addr / IMAGE_PAGE * 8)) != sizeof(entries))
		return 0;
	for (size_t i = 0; i < PAGES_HUGE; i++) {
		if (entries[i] & PM_SWAPPED)
			return 0;
		n += (entries[i] & (PM_PRESENT | PM_FILE | PM_EXCLUSIVE)) == (PM_PRESENT | PM_EXCLUSIVE);
	}
	return n;
}
