/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What an agent or a shepherd reads of a process's own code, stack and files. Input: a letter, two bytes that point
 * into the rest, and the rest, which is: A an instruction that uses shared memory, D code around a system call, E an
 * ELF file, V a vDSO, T an instruction that has trapped, F a stack with a signal's frame, B a stack on which glibc
 * binds a function. Must hold: nothing outside of it is read or patched.
 */
#include <errno.h>
#include <signal.h>
#include "image/elf_file.h"
#include "image/x86_64/access.h"
#include "image/x86_64/binding.h"
#include "image/x86_64/detour.h"
#include "image/x86_64/cpuid_trap.h"
#include "image/x86_64/vdso_places.h"
#include "input.h"

#define BASE 0x400000ULL

static uint8_t *memory;
static size_t size;
static struct cpu_layout here;

static bool is_inside(uint64_t addr, size_t n)
{
	return addr >= BASE && addr - BASE <= size && n <= size - (addr - BASE);
}

static int read_memory(void *ctx, uint64_t addr, void *p, size_t n)
{
	return is_inside(addr, n) ? (memcpy(p, memory + (addr - BASE), n), 0) : -EFAULT;
}

static int write_memory(void *ctx, uint64_t addr, const void *p, size_t n)
{
	return is_inside(addr, n) ? (memcpy(memory + (addr - BASE), p, n), 0) : -EFAULT;
}

static const struct sigframe_memory stack = {read_memory, write_memory};

static void shared_access(struct regs *regs)
{
	uint8_t code[ACCESS_CODE_BYTES];
	struct user_fpregs_struct vectors = {0};
	struct access x;

	if (read_memory(nullptr, BASE, code, sizeof(code)) < 0 || !access_decode(code, regs, &x))
		return;
	must(x.length && x.length <= sizeof(code) && x.bytes && x.bytes <= 8 && x.op < ACCESS_OP__MAX &&
	     x.target < 16 && x.vector < 16);
	if (x.vector >= 0) {
		access_take_vector(&x, &vectors);
		access_load_vector(&x, regs->rip, &vectors);
	}
	access_complete(&x, regs->rip, regs);
}

static void must_patch_inside(const struct patch *p)
{
	must(!p->n || (is_inside(p->at, p->n) && !memcmp(p->was, memory + (p->at - BASE), p->n)));
}

static void around_call(struct regs *regs)
{
	struct detour d = {.call = regs->rip, .trampoline.at = BASE + 0x10000};

	if (!is_inside(d.call, 2) || !detour_plan(&d, memory, BASE, size, 0x7f0000000000, 0))
		return;
	must_patch_inside(&d.site);
	for (size_t i = 0; i < DETOUR_HOPS; i++)
		must_patch_inside(&d.hop[i]);
	detour_hide(&d, regs);
}

static bool read_file(const struct elf_file *f, uint64_t offset, void *ret, size_t n)
{
	return offset <= size && read_memory(nullptr, BASE + offset, ret, n) == 0;
}

static void elf_file(struct regs *regs)
{
	(void)elf_has_section(&(struct elf_file){read_file}, "__rseq_cs");
	(void)elf_code_ends_before(&(struct elf_file){read_file}, regs->rip - BASE);
}

static void vdso(struct regs *regs)
{
	struct vdso_copy copy = {.at = BASE, .stub = BASE - VDSO_STUB_SIZE};
	struct err e = {0};

	must(vdso_patch(memory, size, &copy, &e) >= 0 || e.text[0]);
}

static bool read_byte(void *arg, uint64_t addr, uint8_t *ret)
{
	return read_memory(nullptr, addr, ret, 1) == 0;
}

static void trap(struct regs *regs)
{
	static const struct {
		int signo, code;
		uint64_t trapno;
	} traps[] = {{SIGSEGV, SI_KERNEL, 13},
		     {SIGILL, ILL_ILLOPN, 6},
		     {SIGTRAP, SI_KERNEL, 3},
		     {SIGTRAP, TRAP_BRKPT, 1},
		     {SIGBUS, SI_KERNEL, 12}};
	const struct trap_code code = {read_byte, nullptr, regs->rip};

	for (size_t i = 0; i < ARRAY_SIZE(traps); i++) {
		const siginfo_t info = {.si_signo = traps[i].signo, .si_code = traps[i].code};

		(void)trap_is_portable(&info, &(struct sigframe_trap){.trapno = traps[i].trapno}, &code);
		must(trap_size_behind(&info, 0, &code) <= ACCESS_CODE_BYTES);
	}
}

static void signal_frame(struct regs *regs)
{
	static struct sigframe_context c;
	struct sigframe_stack alternate;
	struct sigframe_trap t;
	uint64_t mask;

	c.xstate_len = cpu_layout_size(&here);
	(void)!sigframe_trap(&t, regs->rsp, &stack);
	if (sigframe_pop(&c, regs->rsp, &mask, &alternate, &stack) == 0)
		must(c.xstate_len <= sizeof(c.xstate));
}

static void binding(struct regs *regs)
{
	(void)!binding_narrow(regs, &(struct cpu_layout){0}, &stack);
	(void)!binding_drop_mpx(regs, &here, &stack);
}

static const struct {
	char letter;
	void (*read)(struct regs *regs);
} kinds[] = {{'A', shared_access}, {'D', around_call},  {'E', elf_file}, {'V', vdso},
	     {'T', trap},          {'F', signal_frame}, {'B', binding}};

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct regs regs = {0};

	if (n < 4)
		return 0;
	if (!here.count)
		cpu_layout_here(&here);
	regs.rip = regs.rsp = regs.rbx = BASE + (p[1] | p[2] << 8);
	size = n - 3;
	memory = malloc(size);
	must(memory);
	memcpy(memory, p + 3, size);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (kinds[i].letter == *p)
			kinds[i].read(&regs);
	free(memory);
	return 0;
}
