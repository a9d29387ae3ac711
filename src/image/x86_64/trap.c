/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exceptions of the processor; see ../trap.h. */
#include "cpuid_trap.h"

#include <string.h>
#include <sys/mman.h>

#define VSYSCALL_PAGE 0xffffffffff600000ULL
#define ERR_WRITE 2U /* of a page fault */
#define ERR_FETCH 16U
#define CANONICAL_SHIFT 16 /* of four levels of page tables */
#define INSTRUCTION_MAX 15
#define OP_INT 0xcd
#define OP_CPUID 0x0fa2
#define FLAG_RESUME 0x10000U

/* Intel SDM 3, 6.15. */
enum { DIVIDE, DEBUG, BREAKPOINT = 3, OVERFLOW, INVALID = 6, STACK = 12, PROTECTION, PAGE, X87 = 16, VECTOR = 19 };

/* What the instruction does, without its prefixes; two bytes are 0x0fXX. -1: not known. */
static int read_opcode_and_end(const struct trap_code *code, uint64_t *ret_end)
{
	static const uint8_t prefixes[] = {0x26, 0x2e, 0x36, 0x3e, 0x64, 0x65, 0x66, 0x67, 0xf0, 0xf2, 0xf3};

	for (uint64_t at = code->ip; at < code->ip + INSTRUCTION_MAX; at++) {
		uint8_t c, second;

		if (!code->read(code->arg, at, &c))
			break;
		if (memchr(prefixes, c, sizeof(prefixes)) || (c & 0xf0) == 0x40)
			continue;
		*ret_end = at + (c == 0x0f ? 2 : 1);
		if (c != 0x0f)
			return c;
		return code->read(code->arg, at + 1, &second) ? 0x0f00 | second : -1;
	}
	return -1;
}

static int read_opcode(const struct trap_code *code)
{
	uint64_t end;

	return read_opcode_and_end(code, &end);
}

/* ud0, ud1, ud2 are there to fail; others home's kernel may know. */
static bool is_undefined(const struct trap_code *code)
{
	int op = read_opcode(code);

	return op == 0x0fff || op == 0x0fb9 || op == 0x0f0b;
}

/* in, out, cli, sti, rdpmc: a process may have been given them. */
static bool may_be_granted(const struct trap_code *code)
{
	int op = read_opcode(code);

	return op < 0 || (op >= 0x6c && op <= 0x6f) || (op >= 0xe4 && op <= 0xe7) || (op >= 0xec && op <= 0xef) ||
	       op == 0xfa || op == 0xfb || op == 0x0f33;
}

static bool page_fault(const siginfo_t *info, const struct sigframe_trap *t)
{
	uint64_t addr = (uintptr_t)info->si_addr;

	/* Of another signal: the end of a file, or of the host's memory. Another code: keys of protection. An address
	 * that is none with home's page tables is told otherwise there. */
	return info->si_signo == SIGSEGV && (info->si_code == SEGV_MAPERR || info->si_code == SEGV_ACCERR) &&
	       t->cr2 == addr && (uint64_t)((int64_t)(addr << CANONICAL_SHIFT) >> CANONICAL_SHIFT) == addr;
}

bool trap_is_portable(const siginfo_t *info, const struct sigframe_trap *t, const struct trap_code *instruction)
{
	int sig = info->si_signo, code = info->si_code;

	switch (t->trapno) {
	case DIVIDE:
	case X87:
	case VECTOR:
		return sig == SIGFPE;
	case DEBUG:
		return sig == SIGTRAP && (code == TRAP_TRACE || code == TRAP_BRKPT);
	case BREAKPOINT:
		return sig == SIGTRAP && code == SI_KERNEL;
	case OVERFLOW:
		return sig == SIGSEGV && code == SI_KERNEL;
	case STACK:
		return sig == SIGBUS && code == SI_KERNEL;
	case INVALID:
		return sig == SIGILL && is_undefined(instruction);
	case PROTECTION:
		return sig == SIGSEGV && code == SI_KERNEL && !may_be_granted(instruction);
	case PAGE:
		return page_fault(info, t);
	default:
		return false;
	}
}

bool trap_is_in_kernels_page(uint64_t addr)
{
	return (addr & ~0xfffULL) == VSYSCALL_PAGE;
}

uint32_t trap_page_access(const struct sigframe_trap *t)
{
	if (t->trapno != PAGE)
		return 0;
	return t->err & ERR_FETCH ? PROT_EXEC : t->err & ERR_WRITE ? PROT_WRITE : PROT_READ;
}

/* `int $N`, just before code->ip. */
static bool follows_int(const struct trap_code *code, uint8_t n)
{
	uint8_t op, vector;

	return code->read(code->arg, code->ip - 1, &vector) && vector == n &&
	       code->read(code->arg, code->ip - 2, &op) && op == OP_INT;
}

unsigned trap_size_behind(const siginfo_t *info, uint64_t flags, const struct trap_code *code)
{
	if (info->si_signo == SIGTRAP && info->si_code == SI_KERNEL)
		return follows_int(code, BREAKPOINT) ? 2 : 1;
	/* A protection fault has the same siginfo, and may follow such bytes by chance. But the processor saves the
	 * resume flag as set for each fault, and not for `int` (Intel SDM 3, "Instruction-Breakpoint Exception"). */
	if (info->si_signo == SIGSEGV && info->si_code == SI_KERNEL && !(flags & FLAG_RESUME))
		return follows_int(code, OVERFLOW) ? 2 : 0;
	return 0;
}

bool trap_answer_cpuid(const siginfo_t *info, const struct trap_code *code, const struct cpu_features *shown,
		       struct regs *regs)
{
	uint32_t answer[4];
	uint64_t end = 0;

	if (info->si_signo != SIGSEGV || info->si_code != SI_KERNEL || trap_size_behind(info, regs->eflags, code) ||
	    read_opcode_and_end(code, &end) != OP_CPUID)
		return false;
	cpu_features_answer(shown, (uint32_t)regs->rax, (uint32_t)regs->rcx, answer);
	regs->rax = answer[0];
	regs->rbx = answer[1];
	regs->rcx = answer[2];
	regs->rdx = answer[3];
	regs->rip = end;
	regs->eflags &= ~(uint64_t)FLAG_RESUME;
	return true;
}
